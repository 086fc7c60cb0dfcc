import { ChurnMap, type Effects, type NodeId } from '@synod/kernel';
import type { ConfigId } from '../membership/configuration.js';
import type { Incarnation } from '../membership/incarnation.js';
import { Lists } from '../lists.js';
import type { Item, WriteItem } from '../messages.js';
import type { Limits } from '../options.js';
import type { RegisterProtocol } from '../protocol.js';
import type { Transfers } from '../transfers.js';

/**
 * The recipients of a request. Requests are batched by the identity of this array, so callers reuse it for the same
 * nodes.
 */
type Asked = readonly NodeId[];

/**
 * Batches one turn's requests to peers, because each message costs a step at both ends whatever its size. Requests of
 * the same kind to the same array of recipients share a message, as far as the size limits allow.
 */
export class Questions {
  readonly #self: NodeId;
  readonly #incarnation: Incarnation;
  readonly #limits: Limits;
  readonly #transfers: Transfers;
  readonly #reads = new ChurnMap<Asked, Lists<Item>>();
  /** The reads that need only timestamps. */
  readonly #timestamps = new ChurnMap<Asked, Lists<Item>>();
  readonly #writes = new ChurnMap<Asked, Lists<WriteItem>>();
  readonly #groups = new Map<string, Asked>();

  constructor(self: NodeId, incarnation: Incarnation, limits: Limits, transfers: Transfers) {
    this.#self = self;
    this.#incarnation = incarnation;
    this.#limits = limits;
    this.#transfers = transfers;
  }

  get isEmpty(): boolean {
    return this.#reads.size === 0 && this.#timestamps.size === 0 && this.#writes.size === 0;
  }

  read(asked: Asked, item: Item, timestampOnly: boolean): void {
    this.#listsOf(timestampOnly ? this.#timestamps : this.#reads, asked).add(item, 0);
  }

  write(asked: Asked, item: WriteItem): void {
    this.#listsOf(this.#writes, asked).add(item, item.cell.value?.length ?? 0);
  }

  /**
   * Sends the batches under the current configuration id. Phases that began under an earlier one have been restarted.
   * Nothing is sent to this node, because a coordinator counts its own cell directly.
   */
  ask(mark: ConfigId, effects: Effects<RegisterProtocol>): void {
    const incarnation = this.#incarnation;
    this.#askReads(this.#reads, mark, effects);
    this.#askReads(this.#timestamps, mark, effects);
    for (const [asked, lists] of this.#writes)
      for (const items of lists.all)
        this.#transfers.write(this.#others(asked), { type: 'write', incarnation, mark, items }, effects);
    this.#writes.clear();
  }

  /**
   * Returns one shared array for each distinct list of nodes, so that requests to the same nodes go into the same
   * batch.
   */
  group(nodes: readonly NodeId[]): Asked {
    const name = nodes.join('\n');
    const group = this.#groups.get(name) ?? nodes;
    this.#groups.set(name, group);
    return group;
  }

  #askReads(reads: ChurnMap<Asked, Lists<Item>>, mark: ConfigId, effects: Effects<RegisterProtocol>): void {
    if (reads.size === 0) return;
    const incarnation = this.#incarnation;
    const timestampOnly = reads === this.#timestamps;
    for (const [asked, lists] of reads)
      for (const items of lists.all)
        effects.toAll(this.#others(asked), { type: 'read', incarnation, mark, timestampOnly, items });
    reads.clear();
  }

  #others(asked: Asked): Asked {
    return asked.filter((node) => node !== this.#self);
  }

  #listsOf<I>(gathered: ChurnMap<Asked, Lists<I>>, asked: Asked): Lists<I> {
    let lists = gathered.get(asked);
    if (!lists) gathered.set(asked, (lists = new Lists(this.#limits)));
    return lists;
  }
}
