import type { NodeId, Time } from '@synod/kernel';
import type { Backoff } from './backoff.js';
import type { Step } from './step.js';

/** How much of an incomplete message has arrived, and the tick that first saw that much. */
interface PartialMessage {
  readonly bytes: number;
  readonly since: Time;
}

/**
 * Notices the peers from which a long message is arriving. A link delivers in order, so on a slow one a large block holds up
 * every heartbeat and answer behind it. Its sender must not be taken for silent meanwhile. Only timeouts depend on this.
 */
export class Arrivals {
  readonly #context: Step;
  readonly #backoff: Backoff;
  readonly #partials = new Map<NodeId, PartialMessage>();

  constructor(context: Step, backoff: Backoff) {
    this.#context = context;
    this.#backoff = backoff;
  }

  /** Returns the peers that have sent a further part of an incomplete message since the last tick. */
  tick(): NodeId[] {
    const sending: NodeId[] = [];
    for (const peer of this.#context.linked) {
      const bytes = this.#context.options.partialBytesFrom?.(peer) ?? 0;
      if (bytes === 0) this.#partials.delete(peer);
      else if (bytes !== this.#partials.get(peer)?.bytes) {
        this.#notePart(peer, bytes);
        sending.push(peer);
      }
    }
    return sending;
  }

  linkDown(peer: NodeId): void {
    this.#partials.delete(peer);
  }

  #notePart(peer: NodeId, bytes: number): void {
    const { now, peers } = this.#context;
    const before = this.#partials.get(peer);
    this.#partials.set(peer, { bytes, since: now });
    // Nothing is heard from the peer between two parts, so the election timeout must allow for that time.
    if (before) this.#backoff.measure(before.since);
    const known = peers.get(peer);
    if (known) known.arrivingAt = now;
  }
}
