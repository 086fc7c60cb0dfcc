// Notices the peers from which a long message is arriving, for the bank and for Multi-Paxos.
//
// A link delivers in order, so on a slow one a large block holds up every heartbeat and answer behind it. Its sender must
// not be taken for silent meanwhile. But a sender can also freeze in the middle of a message, so only a further part is a
// sign of life. Only timeouts depend on this.
import type { NodeId, Time } from '@synod/kernel';
import { longestPartMs } from '@synod/kernel/internal/slow-link-figures';

type PartialBytesFrom = ((peer: NodeId) => number) | undefined;

/** A part of a long message that has arrived since the last look. */
export interface NewPart {
  /** When the part before it was first seen. Undefined if no incomplete message was seen at the last look. */
  readonly previousAt: Time | undefined;
}

/**
 * Multi-Paxos looks for a new part at every tick, and restarts its own timeouts with each. The bank looks only when a
 * timeout ends, and so asks whether the last part is recent.
 */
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

  /** Whether only a part of a message has arrived from a peer, however long ago. */
  isIncompleteFrom(peer: NodeId): boolean {
    return this.#bytesFrom(peer) > 0;
  }

  /** Looks at the link from a peer. Returns undefined unless an incomplete message has grown since the last look. */
  takeNewPart(peer: NodeId, now: Time): NewPart | undefined {
    const bytes = this.#bytesFrom(peer);
    if (bytes === 0) {
      this.#seen.delete(peer);
      return undefined;
    }
    const before = this.#seen.get(peer);
    if (bytes === before?.bytes) return undefined;
    this.#seen.set(peer, { bytes, since: now });
    return { previousAt: before?.since };
  }

  /** Looks at the link from a peer. False once the message has stopped growing, because its sender may be frozen. */
  isArrivingFrom(peer: NodeId, now: Time): boolean {
    this.takeNewPart(peer, now);
    const seen = this.#seen.get(peer);
    return seen !== undefined && now - seen.since < longestPartMs;
  }

  /** Forgets the incomplete message of a peer, because it is lost with the link. */
  linkDown(peer: NodeId): void {
    this.#seen.delete(peer);
  }

  #bytesFrom(peer: NodeId): number {
    return this.#partialBytesFrom?.(peer) ?? 0;
  }
}
