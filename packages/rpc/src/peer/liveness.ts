import type { Heartbeat } from '../gen/synod/peer/v1/peer.js';

/** A peer is silent once this many heartbeat intervals have passed without anything from it. */
const silentAfter = 5;

/**
 * Whether the peer of one link responds. It counts intervals instead of reading a clock, so that a pause of this process
 * is not blamed on the peer.
 */
export class Liveness {
  #missed = 0;
  #last: Heartbeat | undefined;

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

  /** The peer has opened a new stream. */
  reset(): void {
    this.#missed = 0;
    this.#last = undefined;
  }

  /** Anything that arrives counts, because a heartbeat may be queued behind much else. */
  heard(heartbeat?: Heartbeat): void {
    this.#missed = 0;
    if (heartbeat) this.#last = heartbeat;
  }

  /** One interval has passed. */
  tick(): void {
    this.#missed++;
  }
}
