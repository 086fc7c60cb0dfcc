import type { ServerHealth } from '../routing/server-health.js';

/** A read that one server has not answered after this time goes to another one, hedged or not. */
const tryMs = 3_000;
/** The limit on extra tries in flight. If servers are slow rather than silent, more would only add to the load. */
const maxInFlight = 100;

/**
 * Whether a server that was asked at `askedAt` counts as silent. Reads that wait for it then move on, whatever the
 * hedging limit.
 */
export function isSilent(server: ServerHealth, askedAt: number, now: number): boolean {
  return now - askedAt >= tryMs && server.neglects(askedAt, now, tryMs);
}

/**
 * Decides when a read is sent to a second server although the first may still answer. (Dean and Barroso, *The Tail at
 * Scale*: hedged requests.)
 */
export class Hedging {
  /** How long a server may take before the read is also sent to another. `Infinity` turns hedging off. */
  readonly delayMs: number;
  /** How long a read waits at one server before the client checks whether to ask another. */
  readonly waitLimitMs: number;
  /** Counts the tries in flight that were sent while another try of the same read was still unanswered. */
  inFlight = 0;

  constructor(delayMs: number) {
    this.delayMs = delayMs;
    this.waitLimitMs = Math.min(delayMs, tryMs);
  }

  /**
   * Whether a read that has waited at the server `from` since `askedAt` may also be sent to `to`. It may not if `from`
   * is only busy with earlier work, because the read would run twice. It always may if `from` is silent and `to` is
   * healthy. In all other cases, `maxInFlight` is the limit.
   */
  allows(from: ServerHealth, askedAt: number, to: ServerHealth, now: number): boolean {
    if (!from.neglects(askedAt, now, this.delayMs)) return false;
    return (from.quietMs(now) >= this.delayMs && to.isGood) || this.inFlight < maxInFlight;
  }
}
