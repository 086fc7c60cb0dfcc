import { SynodError, type NodeId, type Random } from '@synod/kernel';
import { drawFrom, seededRandom } from '@synod/simulator';
import { drawOne } from '../../nemesis/draw-fault.js';
import { pause } from '../../record/pause.js';
import type { Subject } from '../../record/workload.js';
import type { WriteOutcome } from './audit.js';
import { callHost } from './host-protocol.js';
import type { Write } from './key-value-store.js';
import type { LocalReplicas } from './local-replicas.js';

/** Attempts of a write that has an id. */
const maxAttempts = 4;
/** Acknowledged ids that may be repeated later: many snapshots' worth, and far fewer than a replica remembers. */
const repeatWindow = 2000;
const repeatEveryMs = 100;

/** The clients of the key-value store, and everything that they were told about their writes. */
export class ReplicaClients {
  /** By value. */
  readonly writes = new Map<string, WriteOutcome>();
  repeats = 0;
  readonly #local: LocalReplicas;
  readonly #seed: number;
  readonly #repeatable: Write[] = [];

  constructor(local: LocalReplicas, seed: number) {
    this.#local = local;
    this.#seed = seed;
  }

  /**
   * A client that changes its server after a failure, and now and then without one. Half of its writes have an id. A
   * few of its calls have a time limit so short that it passes while the command is in flight.
   */
  subject(name: string): Subject {
    const random = seededRandom(this.#seed, `replica client ${name}`);
    let server: NodeId | undefined;
    const call = <T>(work: (port: number, timeoutMs?: number) => Promise<T>): Promise<T> => {
      if (server === undefined || random() < 0.05) server = this.#otherThan(server, random);
      const timeoutMs = random() < 0.03 ? Math.round(drawFrom(random, [1, 5])) : undefined;
      return work(this.#local.portOf(server), timeoutMs).catch((error: unknown) => {
        server = this.#otherThan(server, random);
        throw error;
      });
    };
    return {
      read: async (key) => {
        const { values } = await call((port, timeoutMs) => callHost(port, 'read', { timeoutMs }));
        return { value: values[key] ?? null };
      },
      write: async (key, value) => {
        const write = { key, value };
        const id = random() < 0.5 ? value : undefined;
        const outcome: WriteOutcome = { receipts: [] };
        this.writes.set(value, outcome);
        for (let attempt = 1; outcome.receipts.length === 0; attempt++) {
          try {
            outcome.receipts.push(await call((port, timeoutMs) => callHost(port, 'write', { write, id, timeoutMs })));
            if (attempt > 1) this.repeats++;
          } catch (error) {
            if (!(error instanceof SynodError)) throw error;
            // The refusal of a retry says nothing about the attempts before it.
            const definite = error.definite && attempt === 1;
            if (definite) outcome.refusal = `${error.code}: ${error.message}`;
            if (definite || id === undefined || attempt === maxAttempts) {
              throw new SynodError(error.code, error.message, { definite });
            }
          }
        }
        if (id !== undefined && this.#repeatable.push(write) > repeatWindow) this.#repeatable.shift();
        return {};
      },
    };
  }

  /** Submits acknowledged writes again, with their ids and to any server, until the signal. */
  async repeat(signal: AbortSignal): Promise<void> {
    const random = seededRandom(this.#seed, 'repeats');
    for (; !signal.aborted; await pause(repeatEveryMs, signal)) {
      if (this.#repeatable.length === 0) continue;
      const write = drawOne(random, this.#repeatable);
      const port = this.#local.portOf(drawOne(random, this.#local.servers));
      try {
        const receipt = await callHost(port, 'write', { write, id: write.value });
        this.writes.get(write.value)!.receipts.push(receipt);
        this.repeats++;
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
      }
    }
  }

  #otherThan(server: NodeId | undefined, random: Random): NodeId {
    const others = this.#local.servers.filter((other) => other !== server);
    return others.length === 0 ? server! : drawOne(random, others);
  }
}
