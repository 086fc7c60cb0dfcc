import type { NodeId, Time } from '@synod/kernel';
import type { Ballot } from '../ballot.js';
import type { Chain } from '../log/chain.js';
import type { History } from '../messages.js';
import type { PageLimits, PaxosEffects, Timing } from '../options.js';
import { fetchTimeoutMs, type PageTimeout } from './page-timeout.js';

/**
 * Fetches the blocks that this server has skipped with a snapshot, so that its whole chain can be read again. It works
 * from the highest block downwards, asks one peer for one page at a time, and pauses between pages. Each page is
 * stored, so a restart continues where it left off.
 */
export class Backfill<T> {
  readonly #chain: Chain<T>;
  readonly #pauseMs: number;
  readonly #limits: PageLimits;
  readonly #timeout: PageTimeout;
  #asked: { readonly from: NodeId; readonly at: Time } | undefined;
  /** When the pending page was first requested, from any peer. */
  #firstAskedAt: Time | undefined;
  /** When to request the next page, or to look at the pending request again. */
  #at: Time = 0;
  /** The peer that delivered the last page, or that will be asked next. */
  #source: NodeId | undefined;

  constructor(chain: Chain<T>, timeout: PageTimeout, timing: Pick<Timing, 'backfillMs'>, limits: PageLimits) {
    this.#chain = chain;
    this.#timeout = timeout;
    this.#pauseMs = timing.backfillMs;
    this.#limits = limits;
  }

  /** When the next page is due; undefined while none is missing. */
  get wakeAt(): Time | undefined {
    return this.#chain.missing && this.#at;
  }

  /** Asks one of `peers` for the next page, unless this server holds the next block already. */
  wake(peers: ReadonlySet<NodeId>, ballot: Ballot, effects: PaxosEffects<T>, now: Time): void {
    const { missing } = this.#chain;
    if (!missing || now < this.#at) return;
    this.#at = now + fetchTimeoutMs;
    const asked = this.#asked;
    if (asked && peers.has(asked.from) && !this.#timeout.hasExpired(asked.from, asked.at, now)) return;
    if (asked) this.#turnFrom(asked.from, peers);
    const own = this.#chain.fill(this.#chain.pageDown(missing.to, this.#limits), effects);
    if (own > 0) return this.#pause(now);
    const from = this.#source !== undefined && peers.has(this.#source) ? this.#source : [...peers][0];
    if (from === undefined) return;
    this.#asked = { from, at: now };
    this.#firstAskedAt ??= now;
    effects.to(from, { type: 'backfill', ballot, height: missing.to });
  }

  /**
   * Stores a page from any peer, also from one that was given up as too slow, because the hashes prove the page right.
   * If it fills in no block, the request is left to time out, and then another peer is asked.
   */
  received(from: NodeId, { blocks }: History<T>, effects: PaxosEffects<T>, now: Time): void {
    if (this.#chain.fill(blocks, effects) === 0) return;
    this.#timeout.arrived(now - (this.#firstAskedAt ?? now), now);
    this.#source = from;
    this.#asked = undefined;
    this.#pause(now);
  }

  #pause(now: Time): void {
    this.#firstAskedAt = undefined;
    this.#at = now + this.#pauseMs;
  }

  #turnFrom(last: NodeId, peers: ReadonlySet<NodeId>): void {
    const all = [...peers];
    this.#source = all[(all.indexOf(last) + 1) % all.length];
    this.#asked = undefined;
  }
}
