import type { NodeId, Time } from '@synod/kernel';
import { longestPartMs } from '@synod/kernel/internal/slow-link-figures';

type PartialBytesFrom = ((peer: NodeId) => number) | undefined;

/** Tells whether a long message from a peer is arriving, so that no timeout takes that peer for silent. */
export class LongMessages {
  readonly #partialBytesFrom: PartialBytesFrom;
  /** How much of each peer's incomplete message had arrived at the last look, and when that much was first seen. */
  readonly #seen = new Map<NodeId, { readonly bytes: number; readonly since: Time }>();

  constructor(partialBytesFrom: PartialBytesFrom) {
    this.#partialBytesFrom = partialBytesFrom;
  }

  /** Whether the links report incomplete messages at all. */
  get areReported(): boolean {
    return this.#partialBytesFrom !== undefined;
  }

  /** False once the message has stopped growing, because its sender may be frozen. */
  isArrivingFrom(peer: NodeId, now: Time): boolean {
    const bytes = this.#partialBytesFrom?.(peer) ?? 0;
    const seen = this.#seen.get(peer);
    const since = bytes === seen?.bytes ? seen.since : now;
    this.#seen.set(peer, { bytes, since });
    return bytes > 0 && now - since < longestPartMs;
  }
}
