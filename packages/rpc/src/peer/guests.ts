import type { NodeId } from '@synod/kernel';
import { status } from '../grpc/status.js';
import type { PeerLink } from './peer-link.js';

/**
 * The links to guests. A guest is a node that is not listed as a peer, such as one that asks to join or one that was
 * removed. It is forgotten when its stream ends, or when it cannot be dialled back within `timeoutMs`. A guest that is
 * no longer admitted keeps its link for `timeoutMs`, so that it can learn of its removal.
 */
export class Guests {
  readonly #self: NodeId;
  readonly #timeoutMs: number;
  readonly #forget: (link: PeerLink) => void;
  readonly #admits: (peer: NodeId) => boolean;
  /**
   * Each guest's link, with the timer that dismisses it. The timer runs while the link is down or the guest is not
   * admitted.
   */
  readonly #links = new Map<PeerLink, NodeJS.Timeout | undefined>();

  constructor(
    self: NodeId,
    timeoutMs: number,
    forget: (link: PeerLink) => void,
    admits: (peer: NodeId) => boolean = () => true,
  ) {
    this.#self = self;
    this.#timeoutMs = timeoutMs;
    this.#forget = forget;
    this.#admits = admits;
  }

  get size(): number {
    return this.#links.size;
  }

  /** Whether a node of this name may be a guest. */
  admits(peer: NodeId): boolean {
    return peer !== this.#self && peer !== '' && this.#admits(peer);
  }

  has(link: PeerLink): boolean {
    return this.#links.has(link);
  }

  add(link: PeerLink): void {
    if (!this.has(link)) this.#links.set(link, undefined);
    this.review(link);
  }

  delete(link: PeerLink): void {
    clearTimeout(this.#links.get(link));
    this.#links.delete(link);
  }

  /** Called whenever one of a link's streams has begun or ended. */
  review(link: PeerLink): void {
    if (!this.has(link)) return;
    const timer = this.#links.get(link);
    if (!link.receives) {
      this.delete(link);
      this.#forget(link);
    } else if (link.up && this.#admits(link.peer)) {
      clearTimeout(timer);
      this.#links.set(link, undefined);
    } else if (timer === undefined) {
      this.#links.set(
        link,
        setTimeout(() => this.#dismiss(link), this.#timeoutMs),
      );
    }
  }

  #dismiss(link: PeerLink): void {
    const { peer, address, failure = 'timed out' } = link;
    const reason = this.#admits(peer)
      ? `${this.#self} cannot reach ${peer} at ${address}: ${failure}`
      : `${peer} is no longer a server of this cluster`;
    link.dismiss(status.FAILED_PRECONDITION, reason);
  }
}
