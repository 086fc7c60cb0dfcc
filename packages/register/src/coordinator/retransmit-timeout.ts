import type { Time } from '@synod/kernel';
import { ExpiringValue } from '@synod/kernel/internal/expiring-value';
import { transferMs } from '@synod/kernel/internal/slow-link-figures';
import type { Timing } from '../options.js';

/**
 * How long a phase waits before it resends. A loaded link answers late, and every resend makes that worse. So the
 * timeout doubles when it expires, up to a limit, and is measured again only from requests that have not timed out.
 * (Karn and Partridge, *Improving Round-Trip Time Estimates in Reliable Transport Protocols*, 1987.)
 * A raised timeout expires while no request is answered or resent, so that an idle node does not keep it.
 */
export class RetransmitTimeout {
  readonly #least: number;
  readonly #most: number;
  readonly #ms: ExpiringValue;

  constructor({ resendMs, noQuorumMs }: Timing) {
    this.#least = resendMs;
    this.#most = Math.max(resendMs, noQuorumMs / 2);
    this.#ms = new ExpiringValue(resendMs);
  }

  ms(now: Time): number {
    return this.#ms.get(now);
  }

  /**
   * The timeout of a phase that carries a value of this size. It is capped at half of `noQuorumMs`, to leave time for a
   * resend, unless `resendMs` is longer.
   */
  msFor(valueBytes: number, now: Time): number {
    return Math.min(this.ms(now) + transferMs(valueBytes), this.#most);
  }

  /** Raises the timeout after a request has gone unanswered for `waitedMs`. */
  exceeded(waitedMs: number, now: Time): void {
    const doubledMs = Math.min(2 * waitedMs, this.#most);
    this.#ms.set(Math.max(this.ms(now), doubledMs), now);
  }

  /**
   * Sets the timeout to twice the measured round trip, within its bounds. Call this only for a request that has not
   * timed out, because the reply to a resent one may answer either transmission.
   */
  answered(waitedMs: number, now: Time): void {
    this.#ms.set(Math.min(Math.max(this.#least, 2 * waitedMs), this.#most), now);
  }
}
