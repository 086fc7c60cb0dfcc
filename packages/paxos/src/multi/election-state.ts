// The states of a server in the election of a leader, what it knows in each, and which state may follow which. `Election` makes
// the transitions.
import type { NodeId, Time } from '@synod/kernel';
import type { Ballot } from '../ballot.js';
import type { Leader } from './leader.js';
import type { Config } from './model.js';
import type { Message } from './protocol.js';

/** The leader, as far as a server knows. */
export interface Route {
  readonly ballot: Ballot;
  /** Where requests go: to the leader, or to a peer that hears it while this server does not. */
  readonly via: NodeId;
}

/**
 * A pre-vote: the server asks its peers again and again whether they would vote for it. Their answers do not bind them.
 */
export interface PreVote {
  /** An answer to a probe from before this time is out of date. */
  readonly since: Time;
  /** When each peer last said that it would vote for this server. */
  readonly willing: Map<NodeId, Time>;
}

/** Phase 1 of Paxos, from the prepare until a majority has promised. */
export interface Candidacy {
  readonly ballot: Ballot;
  /** The membership whose majority must promise. */
  readonly config: Config;
  /** When the prepare was first sent. */
  readonly at: Time;
  readonly promises: Map<NodeId, Message<'promise'>>;
}

/**
 * - `awaitingWinner`: it has no leader, but expects one, because an election has begun. A server also starts in this state,
 *   and leaves it at its first tick.
 * - `following`: it hears the leader.
 * - `probing`: it neither has a leader nor expects one, and holds a pre-vote.
 * - `relayed`: it does not hear the leader, but a peer does, and passes its requests on. The pre-vote goes on, and its answers
 *   show whether that peer still can.
 * - `candidate`: it has prepared a ballot, and collects promises.
 * - `leading`: a majority has promised, so it proposes blocks.
 * - `contested`: it leads, but a peer has promised a higher ballot and refuses its blocks. It holds a pre-vote, so that it can
 *   take a still higher ballot if the majority stays with it.
 */
export type ElectionState =
  | { readonly name: 'awaitingWinner' }
  | { readonly name: 'following'; readonly route: Route }
  | { readonly name: 'probing'; readonly preVote: PreVote }
  | { readonly name: 'relayed'; readonly route: Route; readonly preVote: PreVote }
  | { readonly name: 'candidate'; readonly candidacy: Candidacy }
  | { readonly name: 'leading'; readonly route: Route; readonly leader: Leader }
  | { readonly name: 'contested'; readonly route: Route; readonly leader: Leader; readonly preVote: PreVote };

type Name = ElectionState['name'];

/**
 * The states that may follow any state, with the main reasons for which a server enters each:
 *
 * - `awaitingWinner`: it promises a higher ballot to another server, its own candidacy is refused, or it hands over.
 * - `following`: it hears a leader whose ballot is not outdated.
 * - `probing`: its wait has run out, the link that it depends on has closed, or it leads and has lost its majority.
 * - `candidate`: it has won a pre-vote, the leader has handed over to it, or the members have changed under its own ballot.
 */
const fromAnyState: readonly Name[] = ['awaitingWinner', 'following', 'probing', 'candidate'];

/** The states that may follow each one. Above all, a server comes to lead only as a candidate. */
export const successors: Readonly<Record<Name, readonly Name[]>> = {
  awaitingWinner: fromAnyState,
  following: fromAnyState,
  probing: [...fromAnyState, 'relayed'],
  relayed: [...fromAnyState, 'relayed'],
  candidate: [...fromAnyState, 'leading'],
  leading: [...fromAnyState, 'contested'],
  contested: fromAnyState,
};
