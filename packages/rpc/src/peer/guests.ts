import { status } from '@grpc/grpc-js';
import type { NodeId } from '@synod/kernel';
import type { PeerLink } from './peer-link.js';

/**
 * The links to nodes that are not listed as peers, such as one that asks to join or one that was removed. A guest is forgotten
 * when its stream ends, or when it cannot be dialled back in time.
 */
export class Guests {
  readonly #self: NodeId;
  readonly #timeoutMs: number;
  readonly #forget: (link: PeerLink) => void;
  /** Each guest, with its time limit while its link is down. */
  readonly #links = new Map<PeerLink, NodeJS.Timeout | undefined>();

  constructor(self: NodeId, timeoutMs: number, forget: (link: PeerLink) => void) {
    this.#self = self;
    this.#timeoutMs = timeoutMs;
    this.#forget = forget;
  }

  get size(): number {
    return this.#links.size;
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
    } else if (link.up) {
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
    link.dismiss(status.FAILED_PRECONDITION, `${this.#self} cannot reach ${peer} at ${address}: ${failure}`);
  }
}
