import type { KvClock } from '../common/clock.js';
import type { RetryLimits } from './record-store.js';

/** The `timeoutMs` of one call of `runOnce` or `Job.run`. Without one, it never runs out. */
export class TimeLimit {
  readonly #clock: KvClock;
  readonly #timeoutMs: number;
  #deadline: number;

  constructor(clock: KvClock, timeoutMs: number = Infinity) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#deadline = clock.now() + timeoutMs;
  }

  get leftMs(): number {
    return Math.max(0, Math.ceil(this.#deadline - this.#clock.now()));
  }

  /** With a limit of 0, each request is tried once, under the client's own time limit. */
  get isImmediate(): boolean {
    return this.#timeoutMs === 0;
  }

  restart(): void {
    this.#deadline = this.#clock.now() + this.#timeoutMs;
  }

  /**
   * Marks the time as used up. The deadline's timer calls this, because it may fire slightly before `leftMs` reaches 0.
   */
  expire(): void {
    this.#deadline = -Infinity;
  }

  /** Returns the settings with which `throughOutages` retries a request for as long as this limit allows. */
  retryLimitsFor(wait: Pick<RetryLimits, 'kind' | 'key' | 'signal'>): RetryLimits {
    return { ...wait, leftMs: () => this.leftMs, isImmediate: this.isImmediate };
  }
}
