import type { ServerHealth } from '../routing/server-health.js';

/** A read that one server has not answered after this time goes to another one, hedged or not. */
const tryMs = 3_000;
/** Where servers are slow rather than silent, more second tries than this would only add to the load. */
const maxInFlight = 100;

/**
 * Whether a server that was asked at `askedAt` counts as silent. Reads that wait for it then move on, whatever the
 * hedging limit.
 */
export function isSilent(server: ServerHealth, askedAt: number, now: number): boolean {
  return now - askedAt >= tryMs && server.neglects(askedAt, now, tryMs);
}

/**
 * When a read is sent to a second server although the first may still answer. (Dean and Barroso, *The Tail at Scale*:
 * hedged requests.)
 */
export class Hedging {
  /** How long a server may take before; Infinity: never. */
  readonly delayMs: number;
  /** After which a read that waits at one server is looked at. */
  readonly waitLimitMs: number;
  /** Tries beside the first one of their read. */
  inFlight = 0;

  constructor(delayMs: number) {
    this.delayMs = delayMs;
    this.waitLimitMs = Math.min(delayMs, tryMs);
  }

  /**
   * Whether a read that has waited at one server since `askedAt` may also be sent to another. There is no limit from a
   * silent server to a healthy one. From a server that is busy with earlier work it may not, because the read would run
   * twice.
   */
  allows(from: ServerHealth, askedAt: number, to: ServerHealth, now: number): boolean {
    if (!from.neglects(askedAt, now, this.delayMs)) return false;
    return (from.quietMs(now) >= this.delayMs && to.isGood) || this.inFlight < maxInFlight;
  }
}
