import type { NodeId } from '@synod/kernel';
import type { Step } from './step.js';

/**
 * Notices the peers from which a long message is arriving. A link delivers in order, so on a slow one a large block holds up
 * every heartbeat and answer behind it. Its sender must not be taken for silent meanwhile. Only timeouts depend on this.
 */
export class Arrivals {
  readonly #context: Step;
  /** The bytes of each peer's incomplete message at the last tick. */
  readonly #partialBytes = new Map<NodeId, number>();

  constructor(context: Step) {
    this.#context = context;
  }

  /** Returns the peers that have sent a further part of an incomplete message since the last tick. */
  tick(): NodeId[] {
    const { linked, options } = this.#context;
    const sending: NodeId[] = [];
    for (const peer of linked) {
      const bytes = options.partialBytesFrom?.(peer) ?? 0;
      if (bytes > 0 && bytes !== this.#partialBytes.get(peer)) sending.push(peer);
      this.#partialBytes.set(peer, bytes);
    }
    return sending;
  }

  linkDown(peer: NodeId): void {
    this.#partialBytes.delete(peer);
  }
}
