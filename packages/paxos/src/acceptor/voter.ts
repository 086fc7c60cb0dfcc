// Answers the Prepare and Accept messages of proposers. `Acceptor` applies the rules for ballots, and this file adds
// the rule for heights: a server votes only at its *open height*, which is its committed height plus one.
//
// Safety depends on that rule, because an acceptor forgets its vote once the height is committed. Say that S1 has
// committed block 5, and S2, which missed it, prepares height 5. A promise from S1 would report no accepted block, so
// S2 could get a different block 5 chosen. S1 therefore refuses, and sends the committed block instead. The latest
// request above the open height is kept while this server catches up.
import { invariant, type NodeId, type Time } from '@synod/kernel';
import type { CatchUp } from '../learner/catch-up.js';
import type { Accept, Nack, Prepare } from '../messages.js';
import type { ConsensusOptions, Limits, PaxosEffects } from '../options.js';
import type { DurableState } from '../encoding/recovery.js';
import type { Transits } from '../transits.js';
import { assertNoFork } from '../fork.js';

interface VoterContext<T> extends DurableState<T> {
  readonly options: Pick<ConsensusOptions<T>, 'self' | 'application'>;
  readonly limits: Limits;
  readonly catchUp: CatchUp<T>;
  readonly transits: Transits<T>;
}

/** How long to wait for a Commit that the next round's request has overtaken, before fetching the committed block. */
const commitLateMs = 20;

/**
 * Passes requests for the open height to the acceptor, and sends its answers. It adds the local log to a promise that
 * carries no accepted block.
 */
export class Voter<T> {
  readonly #context: VoterContext<T>;
  /**
   * The last request for a height above the open one. It is answered if its height becomes the open one. `at` is when
   * the wait for the missing Commit began, or infinity if the missing blocks are left to `CatchUp`.
   */
  #early: { readonly from: NodeId; readonly message: Prepare | Accept<T>; readonly at: Time } | undefined;

  constructor(context: VoterContext<T>) {
    this.#context = context;
  }

  prepare(from: NodeId, message: Prepare, effects: PaxosEffects<T>, now: Time): void {
    const { options, limits, log: own, acceptor, proposer, transits } = this.#context;
    const { ballot, height } = message;
    if (!this.#isOpen(from, message, effects, now)) return;
    if (!acceptor.prepare(message, effects)) return this.#refuse(from, message, effects, now);
    proposer.yieldTo(ballot, height, now);
    const { accepted } = acceptor;
    invariant(
      !accepted || accepted.block.height === height,
      'a server holds an accepted block only for the open height',
    );
    if (!accepted) options.application.promising?.(effects);
    const { log, more } = accepted ? { log: [], more: false } : own.page(limits);
    const time = options.application.timeOfDay?.();
    const rest = { ...proposer.shared.promising(), ...(time !== undefined && { time }) };
    transits.send([from], { type: 'promise', ballot, height, accepted, log, more, ...rest }, effects, now);
  }

  accept(from: NodeId, message: Accept<T>, effects: PaxosEffects<T>, now: Time): void {
    const { chain, acceptor, proposer } = this.#context;
    const { ballot, height } = message;
    if (!this.#isOpen(from, message, effects, now)) return;
    assertNoFork(chain.fits(message.block), () => `${from} proposes a block that does not continue our chain`);
    if (!acceptor.accept(message, effects)) return this.#refuse(from, message, effects, now);
    proposer.yieldTo(ballot, height, now);
    effects.to(from, { type: 'accepted', ballot, height, ...proposer.shared.accepting() });
  }

  /**
   * Called when the chain has grown. Answers the request that came too early, if its height is open now, so that its
   * proposer need not wait until it resends the request.
   */
  opened(effects: PaxosEffects<T>, now: Time): void {
    const early = this.#early;
    if (!early || early.message.height > this.#context.chain.height + 1) return;
    this.#early = undefined;
    if (early.message.height <= this.#context.chain.height) return; // that height is decided, too
    const { from, message } = early;
    if (message.type === 'prepare') this.prepare(from, message, effects, now);
    else this.accept(from, message, effects, now);
  }

  /** Drops the early request of a peer whose link is down, because the peer can neither be answered nor asked for blocks. */
  linkDown(peer: NodeId): void {
    if (this.#early?.from === peer) this.#early = undefined;
  }

  /**
   * If an early request has waited in vain for the Commit of the preceding block, fetches that block from the request's
   * sender, which knows that it is chosen.
   */
  wake(effects: PaxosEffects<T>, now: Time): void {
    if (!this.#early || now < this.wakeAt!) return;
    const { from, message } = this.#early;
    this.#early = { from, message, at: Number.POSITIVE_INFINITY };
    this.#context.catchUp.fetch(from, message.height - 1, message.ballot, effects, now);
  }

  get wakeAt(): Time | undefined {
    return this.#early && this.#early.at + commitLateMs;
  }

  /**
   * Whether the request is for the open height (the committed height + 1), the only one at which this server votes. A
   * request for a lower height is refused with the committed blocks. One for a higher height is kept while this server
   * catches up.
   */
  #isOpen(from: NodeId, message: Prepare | Accept<T>, effects: PaxosEffects<T>, now: Time): boolean {
    const { acceptor, chain, catchUp, proposer } = this.#context;
    const { ballot, height } = message;
    if (height > chain.height + 1) {
      // If S1's Commit names S2 to lead next, S2's Prepare can arrive here before that Commit. A server that has
      // accepted a block probably lacks only the Commit, and waits briefly for it. Any other server must fetch blocks.
      const isNext = height === chain.height + 2 && acceptor.accepted !== undefined;
      if (!isNext) catchUp.fetch(from, height - 1, ballot, effects, now);
      // Give way to the sender's round already. Otherwise the arrival of the missing blocks could make this server
      // start a round of its own, whose higher ballot would abort the sender's.
      proposer.yieldTo(ballot, height, now);
      this.#early = { from, message, at: isNext ? now : Number.POSITIVE_INFINITY };
      return false;
    }
    if (height <= chain.height) {
      this.#refuse(from, message, effects, now);
      return false;
    }
    return true;
  }

  #refuse(to: NodeId, request: Prepare | Accept<T>, effects: PaxosEffects<T>, now: Time): void {
    const { acceptor, chain, limits, transits } = this.#context;
    const { ballot, height } = request;
    const blocks = chain.page(height, limits);
    const nack: Nack<T> = {
      type: 'nack',
      ballot,
      height,
      promised: acceptor.promised,
      promisedFor: acceptor.promisedFor,
      committed: chain.height,
      blocks,
    };
    transits.send([to], nack, effects, now);
  }
}
