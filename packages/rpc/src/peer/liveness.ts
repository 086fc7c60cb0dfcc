import type { Heartbeat } from '../gen/synod/peer/v1/peer.js';

/** A peer is silent once this many heartbeat intervals have passed without anything from it. */
const silentAfter = 5;

/**
 * Tracks the heartbeats of one link, which show whether the peer responds and how far its clock differs from this
 * node's. To detect silence it counts heartbeat intervals instead of reading a clock, so that a pause of this process
 * is not blamed on the peer.
 */
export class Liveness {
  #missed = 0;
  #last: Heartbeat | undefined;
  #leadMs: number | undefined;

  /** Something has arrived from the peer recently. */
  get isHeard(): boolean {
    return this.#missed < silentAfter;
  }

  /** Why the peer cannot be counted towards a majority; undefined if it can. */
  get problem(): string | undefined {
    if (!this.isHeard) return 'it is connected, but silent';
    if (!this.#last) return 'connecting';
    if (!this.#last.hears) return 'it does not hear this server';
    return this.#last.serving ? undefined : 'it is not ready';
  }

  /** The peer's clock is at least this far ahead of this node's. A heartbeat that is delayed can only lower the figure. */
  get leadMs(): number | undefined {
    return this.#leadMs;
  }

  /** How far this node's clock is certainly ahead of the peer's, or behind it if negative. Undefined if that is unknown. */
  get ownClockErrorMs(): number | undefined {
    const ownLeadMs = this.#last?.leadMs;
    if (!this.isHeard || this.#leadMs === undefined || ownLeadMs === undefined) return undefined;
    if (this.#leadMs > 0) return -this.#leadMs;
    return Math.max(0, ownLeadMs);
  }

  /** The peer has opened a new stream. */
  reset(): void {
    this.#missed = 0;
    this.#last = undefined;
    this.#leadMs = undefined;
  }

  /**
   * Records a sign of life. Anything that arrives from the peer counts, because its heartbeat may be queued behind much
   * other data.
   */
  heard(heartbeat?: Heartbeat): void {
    this.#missed = 0;
    if (!heartbeat) return;
    this.#last = heartbeat;
    this.#leadMs = heartbeat.time === undefined ? undefined : heartbeat.time - Date.now();
  }

  /** One interval has passed. */
  tick(): void {
    this.#missed++;
  }
}
