import { quorumSize, type NodeId } from '@synod/kernel';
import { maxConsultKeys } from '@synod/transport/client';
import type { Hedging } from '../calls/hedging.js';
import { QuorumReadBatch, type Asked, type QuorumReader } from './quorum-read-batch.js';
import type { Servers } from '../routing/servers.js';
import type { TimerWheel } from '../calls/timer-wheel.js';

/** Gathers into batches the reads that start at the same moment and may ask the same replicas. */
export class QuorumReadBatches {
  readonly #servers: Servers;
  readonly #wheel: TimerWheel;
  readonly #hedging: Hedging;
  /** The batches that are not sent yet, by the list of the replicas that their reads may ask. */
  readonly #gathered = new Map<readonly NodeId[], QuorumReadBatch>();

  constructor(servers: Servers, wheel: TimerWheel, hedging: Hedging) {
    this.#servers = servers;
    this.#wheel = wheel;
    this.#hedging = hedging;
  }

  /**
   * Adds a read to a batch that asks a majority of `nodes`. A new batch chooses healthy replicas from the index `first`
   * on. Returns the batch, or undefined if the healthy replicas do not form a majority.
   */
  add(quorumReader: QuorumReader, nodes: readonly NodeId[], first: number, now: number): QuorumReadBatch | undefined {
    let batch = this.#gathered.get(nodes);
    if (!batch || batch.size === maxConsultKeys) {
      const quorum = this.#quorum(quorumReader.key, nodes, first, now);
      if (!quorum) return undefined;
      batch = this.#begin(nodes, quorum);
    }
    batch.add(quorumReader, now);
    return batch;
  }

  #begin(nodes: readonly NodeId[], quorum: readonly Asked[]): QuorumReadBatch {
    const batch = new QuorumReadBatch(quorum, this.#wheel, this.#hedging);
    this.#gathered.set(nodes, batch);
    queueMicrotask(() => {
      if (this.#gathered.get(nodes) === batch) this.#gathered.delete(nodes);
      batch.send();
    });
    return batch;
  }

  #quorum(key: string, nodes: readonly NodeId[], first: number, now: number): Asked[] | undefined {
    const size = quorumSize(nodes.length);
    const quorum: Asked[] = [];
    for (let i = 0; i < nodes.length && quorum.length < size; i++) {
      const node = nodes[(first + i) % nodes.length]!;
      const link = this.#servers.at(node);
      if (link?.health.isGood) {
        quorum.push({ node, link, timestampOnly: quorum.length > 0, submission: undefined, answered: false });
      } else {
        link?.registers.probe({ type: 'read', key }, now);
      }
    }
    return quorum.length === size ? quorum : undefined;
  }
}
