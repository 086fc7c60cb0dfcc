import { quorumSize, type NodeId, type Random } from '@synod/kernel';
import { seededRandom } from '@synod/simulator';
import { pause } from '../record/pause.js';
import { settleAll } from '../settle-all.js';
import { shuffled } from './draw-fault.js';
import type { ArmedFailpoints } from './armed-failpoints.js';

export interface FailpointHuntOptions {
  readonly failpoints: ArmedFailpoints;
  readonly servers: readonly NodeId[];
  /** Failpoints that servers reach while they work. */
  readonly names: readonly string[];
  /** Determines the order in which failpoints are tried. */
  readonly seed: number;
  /** No failpoint is armed after it aborts. */
  readonly signal: AbortSignal;
}

/** How long a server may take to reach a failpoint before another one is tried, ms. */
const timeoutMs = 4000;
/** The pause between two failpoints. It is longer once all of them have been hit. */
const betweenMs = 200;
const betweenLaterMs = 3000;

/**
 * Kills servers at one failpoint after another, preferring those not yet hit. A majority of the servers is armed or
 * restarting at any time, because some failpoints are reached only while other servers are down.
 */
export class FailpointHunt {
  readonly #options: FailpointHuntOptions;
  readonly #random: Random;
  /** The next one first. */
  readonly #queue: string[];

  constructor(options: FailpointHuntOptions) {
    this.#options = options;
    this.#random = seededRandom(options.seed, 'failpoints');
    this.#queue = shuffled(this.#random, options.names);
  }

  /** Resolves after the signal, when all servers that were killed run again. */
  async run(): Promise<void> {
    const { servers, names } = this.#options;
    const atOnce = names.length === 0 ? 0 : quorumSize(servers.length);
    await settleAll(Array.from({ length: atOnce }, () => this.#hunt()));
  }

  async #hunt(): Promise<void> {
    const { failpoints, servers, signal } = this.#options;
    for (;;) {
      await pause(this.#queue.some((name) => !failpoints.hits.has(name)) ? betweenMs : betweenLaterMs, signal);
      if (signal.aborted) return;
      const server = shuffled(this.#random, servers).find((candidate) => failpoints.isFree(candidate));
      if (server !== undefined) await failpoints.set(server, this.#next(), timeoutMs, signal);
    }
  }

  /** Picks the next failpoint. The last ones without a hit get armed on several servers, because they are rare. */
  #next(): string {
    const open = this.#queue.findIndex((name) => !this.#options.failpoints.hits.has(name));
    const [name] = this.#queue.splice(Math.max(open, 0), 1);
    this.#queue.push(name!);
    return name!;
  }
}
