import type { NodeId, Time } from '@synod/kernel';
import { ExpiringValue } from '@synod/kernel/internal/expiring-value';
import { transferMs } from '@synod/kernel/internal/slow-link-figures';
import type { LongMessages } from '../long-messages.js';

/** How long a server waits for a page of blocks, at least, before it asks another peer. */
export const fetchTimeoutMs = 1000;
/** Pages are smaller than this, unless a single block is larger. */
const largePageBytes = 4 << 20;
const mostSilenceMs = 120_000;
/** How much later than its interval a peer's status may arrive. */
const statusLateMs = 100;

/**
 * Decides when a request for a page of blocks counts as lost. The size of a page is not known in advance, but a large one
 * shows on the link: it arrives in parts, and holds up the status that every peer sends regularly. So a peer that is
 * still heard has lost the request, while one that has fallen silent may be sending the page, and gets more time.
 */
export class PageTimeout {
  readonly #statusMs: number;
  readonly #longMessages: LongMessages;
  /** If the links report no parts, a silent peer must get the time for a large page. */
  readonly #leastSilenceMs: number;
  readonly #heardAt = new Map<NodeId, Time>();
  readonly #lastPageMs = new ExpiringValue(0);

  constructor(statusMs: number, longMessages: LongMessages) {
    this.#statusMs = statusMs;
    this.#longMessages = longMessages;
    this.#leastSilenceMs = fetchTimeoutMs + (longMessages.areReported ? 0 : transferMs(largePageBytes));
  }

  /** Notes a complete message from a peer. */
  heard(peer: NodeId, now: Time): void {
    this.#heardAt.set(peer, now);
  }

  /** Notes how long a page has taken. A silent peer gets twice that time for the next one, if that is requested soon. */
  arrived(tookMs: number, now: Time): void {
    this.#lastPageMs.set(tookMs, now);
  }

  /** Whether to give up the request that was sent to `peer` at `askedAt`. */
  hasExpired(peer: NodeId, askedAt: Time, now: Time): boolean {
    const waitedMs = now - askedAt;
    if (waitedMs < fetchTimeoutMs || this.#longMessages.isArrivingFrom(peer, now)) return false;
    const isHeard = now - (this.#heardAt.get(peer) ?? -Infinity) <= this.#statusMs + statusLateMs;
    // Take the value from when the request was sent, so that it does not expire while the page is in flight.
    const lastPageMs = this.#lastPageMs.get(askedAt);
    const silenceMs = Math.min(Math.max(this.#leastSilenceMs, 2 * lastPageMs), mostSilenceMs);
    return isHeard || waitedMs >= silenceMs;
  }
}
