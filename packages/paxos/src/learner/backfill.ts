import type { NodeId, Time } from '@synod/kernel';
import type { Ballot } from '../ballot.js';
import { fetchTimeoutMs } from './catch-up.js';
import type { Chain } from '../log/chain.js';
import type { History } from '../messages.js';
import type { PageLimits, PaxosEffects, Timing } from '../options.js';

/**
 * Fetches the blocks that this server has skipped with a snapshot, so that its whole chain can be read again. It works
 * from the highest block downwards, asks one peer for one page at a time, and pauses between pages. Each page is
 * stored, so a restart continues where it left off.
 */
export class Backfill<T> {
  readonly #chain: Chain<T>;
  readonly #pauseMs: number;
  readonly #limits: PageLimits;
  #asked: { readonly from: NodeId; readonly height: number } | undefined;
  /** When to request the next page, or to give up on the pending request. */
  #at: Time = 0;
  /** The peer that delivered the last page, or that will be asked next. */
  #source: NodeId | undefined;

  constructor(chain: Chain<T>, timing: Pick<Timing, 'backfillMs'>, limits: PageLimits) {
    this.#chain = chain;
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
    if (this.#asked) this.#turnFrom(this.#asked.from, peers);
    const own = this.#chain.fill(this.#chain.pageDown(missing.to, this.#limits), effects);
    if (own > 0) return this.#pause(now);
    const from = this.#source !== undefined && peers.has(this.#source) ? this.#source : [...peers][0];
    this.#at = now + fetchTimeoutMs;
    if (from === undefined) return;
    this.#asked = { from, height: missing.to };
    effects.to(from, { type: 'backfill', ballot, height: missing.to });
  }

  /**
   * Stores the requested page. If the page fills in no block, the request is left to time out, and then another peer is
   * asked.
   */
  received(from: NodeId, { height, blocks }: History<T>, effects: PaxosEffects<T>, now: Time): void {
    if (this.#asked?.from !== from || this.#asked.height !== height) return;
    if (this.#chain.fill(blocks, effects) === 0) return;
    this.#source = from;
    this.#asked = undefined;
    this.#pause(now);
  }

  #pause(now: Time): void {
    this.#at = now + this.#pauseMs;
  }

  #turnFrom(last: NodeId, peers: ReadonlySet<NodeId>): void {
    const all = [...peers];
    this.#source = all[(all.indexOf(last) + 1) % all.length];
    this.#asked = undefined;
  }
}
