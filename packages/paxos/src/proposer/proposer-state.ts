// The states of the bank's proposer, what it knows in each, and which state may follow which. `Proposer` makes the transitions.
import type { Time } from '@synod/kernel';
import type { Attempt } from './attempt.js';

/**
 * - `idle`: it leads no round. A request starts one at once, unless the server may not vote yet or must wait for a
 *   rival.
 * - `backingOff`: it puts off its next attempt, usually to leave the open height to a rival. Requests wait, and the
 *   rival's round may cover them.
 * - `preparing`: phase 1. It has sent Prepare, and collects promises.
 * - `accepting`: phase 2. It has sent Accept, and collects votes.
 * - `chosen`: a majority has accepted its block. It has sent Commit to all servers, and waits for its own copy, on which the
 *   learner appends the block.
 * - `preparingNext`: as `chosen`, but more requests wait, so it has sent the Prepare for the next height with the Commit. It
 *   collects promises, but cannot propose before the chosen block is appended.
 *
 * The requests are no part of the state, because they can arrive in any. `RoundRequests` keeps them.
 */
export type ProposerState<T> =
  | { readonly name: 'idle' }
  | { readonly name: 'backingOff'; readonly until: Time }
  | { readonly name: 'preparing'; readonly attempt: Attempt<T> }
  | { readonly name: 'accepting'; readonly attempt: Attempt<T> }
  | { readonly name: 'chosen'; readonly chosen: Attempt<T> }
  | { readonly name: 'preparingNext'; readonly chosen: Attempt<T>; readonly attempt: Attempt<T> };

type Name = ProposerState<unknown>['name'];

/**
 * The states that may follow any state, because a proposer may abandon a proposal at any time:
 *
 * - `idle`: a block is appended, there is nothing to propose, the requests have timed out, or a backoff is over.
 * - `backingOff`: a rival leads a round, an acceptor has refused the ballot, or the chosen block must come from a peer.
 */
const fromAnyState: readonly Name[] = ['idle', 'backingOff'];

/** The states that may follow each one. Above all, phase 2 follows only phase 1. */
export const successors: Readonly<Record<Name, readonly Name[]>> = {
  idle: [...fromAnyState, 'preparing'],
  backingOff: fromAnyState,
  preparing: [...fromAnyState, 'accepting'],
  accepting: [...fromAnyState, 'chosen'],
  chosen: [...fromAnyState, 'preparingNext'],
  // The proposer goes on to `preparing` once the chosen block is appended, and back to `chosen` if its new ballot is
  // refused as too low while no rival's round is open.
  preparingNext: [...fromAnyState, 'preparing', 'chosen'],
};
