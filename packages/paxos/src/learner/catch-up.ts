import type { NodeId, Time } from '@synod/kernel';
import type { Ballot } from '../ballot.js';
import type { Chain } from '../log/chain.js';
import type { Blocks } from '../messages.js';
import type { PaxosEffects } from '../options.js';
import { fetchTimeoutMs, type PageTimeout } from './page-timeout.js';

/** A request for the page of blocks that begins at `height`. */
interface Request {
  readonly from: NodeId;
  readonly height: number;
  readonly at: Time;
  /** When this page was first requested, from any peer. */
  readonly firstAt: Time;
}

/** Fetches the blocks this server is missing, a page at a time, from one server at a time. */
export class CatchUp<T> {
  readonly #chain: Chain<T>;
  readonly #needsAll: () => boolean;
  readonly #timeout: PageTimeout;
  #fetching: Request | undefined;
  /**
   * The peers whose links have gone down. An earlier message from one may still be delivered, but a request to it would
   * be lost.
   */
  readonly #unreachable = new Set<NodeId>();
  /** The highest committed height of a peer that was passed to `fetch`. */
  #known = 0;

  /**
   * `needsAll` is called for each request. It returns true if this server needs every block, and so cannot use a
   * snapshot.
   */
  constructor(chain: Chain<T>, timeout: PageTimeout, needsAll: () => boolean) {
    this.#chain = chain;
    this.#timeout = timeout;
    this.#needsAll = needsAll;
  }

  /** Whether a peer has reported committed blocks that this server does not hold yet. */
  get running(): boolean {
    return this.#chain.height < this.#known;
  }

  /**
   * Notes that the peer `from` has committed up to the height `theirs`, and asks it for the missing blocks unless a
   * request is pending or its link is down.
   */
  fetch(from: NodeId, theirs: number, ballot: Ballot, effects: PaxosEffects<T>, now: Time): void {
    this.#known = Math.max(this.#known, theirs);
    if (this.#unreachable.has(from)) return;
    const pending = this.#fetching;
    if (pending && !this.#timeout.hasExpired(pending.from, pending.at, now)) return;
    // If this peer has left the last request unanswered, its link may work in one direction only. So give the other
    // peers one more timeout in which to offer the blocks, before asking it again.
    if (pending?.from === from && now < pending.at + 2 * fetchTimeoutMs) return;
    const height = this.#chain.height + 1;
    const firstAt = pending?.height === height ? pending.firstAt : now;
    this.#fetching = { from, height, at: now, firstAt };
    effects.to(from, { type: 'fetch', ballot, height, entries: this.#chain.entries, whole: this.#needsAll() });
  }

  /**
   * Called after a page of blocks was applied. Requests the next page only if this one is the pending page, so that a
   * duplicate does not start a second series of requests. The page may come from a peer that was given up as too slow.
   */
  received(from: NodeId, page: Blocks<T>, ballot: Ballot, effects: PaxosEffects<T>, now: Time): void {
    if (!this.#fetching || page.blocks[0]?.height !== this.#fetching.height) return;
    this.#timeout.arrived(now - this.#fetching.firstAt, now);
    this.#fetching = undefined;
    if (page.height > this.#chain.height) this.fetch(from, page.height, ballot, effects, now);
  }

  /**
   * Ends the pending request to a peer that has sent a snapshot. The blocks above the snapshot are fetched when a peer
   * reports a greater height.
   */
  skipped(from: NodeId): void {
    if (this.#fetching?.from === from) this.#fetching = undefined;
  }

  linkUp(peer: NodeId): void {
    this.#unreachable.delete(peer);
  }

  linkDown(peer: NodeId): void {
    this.#unreachable.add(peer);
    if (this.#fetching?.from === peer) this.#fetching = undefined;
  }
}
