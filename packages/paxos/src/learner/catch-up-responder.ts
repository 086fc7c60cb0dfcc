import type { NodeId, Time } from '@synod/kernel';
import { answerToFetch } from './answer-to-fetch.js';
import { compareBallots } from '../ballot.js';
import type { CatchUp } from './catch-up.js';
import type { Fetch, Status } from '../messages.js';
import type { ConsensusOptions, Limits, PaxosEffects } from '../options.js';
import type { DurableState } from '../encoding/recovery.js';
import type { Transits } from '../transits.js';
import { assertNoFork } from '../fork.js';

/** The state that the responder serves, and the `CatchUp` that fetches what this server lacks. */
interface CatchUpResponderContext<T> extends DurableState<T> {
  readonly options: Pick<ConsensusOptions<T>, 'application'>;
  readonly limits: Limits;
  readonly catchUp: CatchUp<T>;
  readonly transits: Transits<T>;
}

/** Serves this server's status and blocks to peers, and notices when a peer is ahead or behind. */
export class CatchUpResponder<T> {
  readonly #context: CatchUpResponderContext<T>;

  constructor(context: CatchUpResponderContext<T>) {
    this.#context = context;
  }

  status(): Status {
    const { chain, acceptor, proposer } = this.#context;
    const seen = proposer.ballots.highestSeen;
    const { promised } = acceptor;
    const ballot = compareBallots(seen, promised) > 0 ? seen : promised;
    return { type: 'status', ballot, height: chain.height, hash: chain.hash };
  }

  compare(from: NodeId, { ballot, height, hash }: Status, effects: PaxosEffects<T>, now: Time): void {
    const { chain, catchUp } = this.#context;
    if (height > chain.height) return catchUp.fetch(from, height, ballot, effects, now);
    if (height < chain.height) return effects.to(from, this.status());
    assertNoFork(
      hash === chain.hash,
      () => `${from} holds another block at height ${height}: ${hash}, ours ${chain.hash}`,
    );
  }

  answer(from: NodeId, fetch: Fetch, effects: PaxosEffects<T>, now: Time): void {
    const { chain, membership, limits, options, acceptor, transits } = this.#context;
    const { application } = options;
    const answer = answerToFetch(fetch, { chain, membership, limits, application }, acceptor.promised);
    transits.send([from], answer, effects, now);
  }

  /** Sends old blocks to a peer that skipped them. */
  recall(to: NodeId, height: number, effects: PaxosEffects<T>, now: Time): void {
    const { chain, limits, acceptor, transits } = this.#context;
    const blocks = chain.pageDown(height, limits);
    transits.send([to], { type: 'history', ballot: acceptor.promised, height, blocks }, effects, now);
  }
}
