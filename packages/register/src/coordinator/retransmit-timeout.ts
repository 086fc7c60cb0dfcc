import type { Timing } from '../options.js';

/**
 * How long a phase waits before it asks again. A link that carries much answers late, and every question that is repeated
 * there makes the answers later still: so patience doubles whenever it was too short, and is found anew by the answers to
 * questions that were asked once. (Karn and Partridge, *Improving Round-Trip Time Estimates in Reliable Transport
 * Protocols*, 1987.)
 */
export class RetransmitTimeout {
  readonly #least: number;
  readonly #most: number;
  #ms: number;

  constructor({ resendMs, noQuorumMs }: Timing) {
    this.#least = resendMs;
    this.#most = Math.max(resendMs, noQuorumMs / 2);
    this.#ms = resendMs;
  }

  get ms(): number {
    return this.#ms;
  }

  /** Nobody may have heard a question that has waited for so long. */
  exceeded(waitedMs: number): void {
    this.#ms = Math.max(this.#ms, Math.min(2 * waitedMs, this.#most));
  }

  /** A quorum answered a question that was asked once. */
  answered(waitedMs: number): void {
    this.#ms = Math.min(Math.max(this.#least, 2 * waitedMs), this.#most);
  }
}
