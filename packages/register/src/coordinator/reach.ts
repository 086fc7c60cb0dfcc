import type { NodeId } from '@synod/kernel';

/**
 * Tracks which peers are connected, and which are lagging. A peer lags if it was slow to answer a read phase that asked
 * only a quorum, and has neither replied nor reconnected since. This only guides the choice of replicas to ask first,
 * so safety does not depend on it.
 */
export class Reach {
  readonly #linked = new Set<NodeId>();
  readonly #laggards = new Set<NodeId>();
  #responsive: readonly NodeId[] | undefined;

  /**
   * The connected peers that are not lagging. The array is cached between changes, so callers can compare it by
   * identity.
   */
  get responsive(): readonly NodeId[] {
    this.#responsive ??= [...this.#linked].filter((peer) => !this.#laggards.has(peer));
    return this.#responsive;
  }

  link(peer: NodeId, up: boolean): void {
    this.#responsive = undefined;
    if (!up) return void this.#linked.delete(peer);
    this.#linked.add(peer);
    this.#laggards.delete(peer);
  }

  /**
   * Marks a peer as responsive again. Call this only for replies: other messages do not show that the link works in
   * both directions.
   */
  heard(peer: NodeId): void {
    if (this.#laggards.size > 0 && this.#laggards.delete(peer)) this.#responsive = undefined;
  }

  lagged(peer: NodeId): void {
    this.#laggards.add(peer);
    this.#responsive = undefined;
  }
}
