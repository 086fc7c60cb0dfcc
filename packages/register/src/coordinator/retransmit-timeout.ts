import { transferMs } from '@synod/kernel/internal/slow-link-figures';
import type { Timing } from '../options.js';

/**
 * How long a phase waits before it resends. A loaded link answers late, and every resend makes that worse. So the
 * timeout doubles when it expires, up to a limit, and is measured again only from requests that have not timed out.
 * (Karn and Partridge, *Improving Round-Trip Time Estimates in Reliable Transport Protocols*, 1987.)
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

  /**
   * The timeout of a phase that carries a value of this size. It is capped at half of `noQuorumMs`, to leave time for a
   * resend, unless `resendMs` is longer.
   */
  msFor(valueBytes: number): number {
    return Math.min(this.#ms + transferMs(valueBytes), this.#most);
  }

  /** Raises the timeout after a request has gone unanswered for `waitedMs`. */
  exceeded(waitedMs: number): void {
    this.#ms = Math.max(this.#ms, Math.min(2 * waitedMs, this.#most));
  }

  /**
   * Sets the timeout to twice the measured round trip, within its bounds. Call this only for a request that has not
   * timed out, because the reply to a resent one may answer either transmission.
   */
  answered(waitedMs: number): void {
    this.#ms = Math.min(Math.max(this.#least, 2 * waitedMs), this.#most);
  }
}
