import { invariant } from '@synod/kernel';
import type { Layout } from './layout.js';

/**
 * One disk's state as an acceptor in the Paxos instance (one run of consensus) that chooses the next layout. Ballots
 * compare as text.
 */
export interface VoteState {
  /** The highest ballot that this disk has promised. Empty before the first promise. */
  readonly promised: string;
  readonly accepted: { readonly ballot: string; readonly layout: Layout } | undefined;
  /**
   * Whether a former disk of this node may have cast a vote in this instance that this disk does not know. That comes
   * about when a disk is recovered by or from a release up to 0.9.0, whose pages do not carry the vote. This disk's vote
   * then counts only when all nodes agree (see `isQuorum` in `change-layout.ts`).
   */
  readonly mayHaveForgotten: boolean;
}

/** The acceptor's state in the Paxos instance that chooses the successor of layout `number`. */
export interface StoredVote {
  readonly number: number;
  readonly state: VoteState;
}

/**
 * The Paxos acceptor for layouts. Each layout has its own Paxos instance, which chooses its successor. The acceptor
 * remembers only the latest instance in which its state has changed.
 */
export class Vote {
  /** The acceptor's durable state. The caller must persist it with `Membership.save` after each change. */
  stored: StoredVote | undefined;

  /** The acceptor's state in the instance that chooses the successor of layout `number`. */
  after(number: number): VoteState {
    return this.stored?.number === number
      ? this.stored.state
      : { promised: '', accepted: undefined, mayHaveForgotten: false };
  }

  /**
   * Without a proposal, promises the ballot if it is the highest so far. A proposal is accepted only under the ballot
   * that this disk has promised last.
   */
  cast(number: number, ballot: string, proposal: Layout | undefined): void {
    const { promised } = this.after(number);
    if (!proposal && ballot > promised) this.#change(number, { promised: ballot });
    if (proposal && ballot === promised) this.#change(number, { accepted: { ballot, layout: proposal } });
  }

  /** Whether this disk has anything to pass on about the vote on the successor of layout `number`. */
  hasBegun(number: number): boolean {
    const { promised, mayHaveForgotten } = this.after(number);
    return promised !== '' || mayHaveForgotten;
  }

  /**
   * Merges the state of a peer from which this disk has copied. The suppliers of a complete copy overlap every quorum
   * that the former disk was part of, so together they hold every promise and accepted layout that such a quorum has
   * relied on. If one of them may have forgotten a vote, so may this disk.
   */
  inherit(number: number, theirs: VoteState): void {
    const own = this.after(number);
    const hasLaterProposal = (theirs.accepted?.ballot ?? '') > (own.accepted?.ballot ?? '');
    this.#change(number, {
      promised: theirs.promised > own.promised ? theirs.promised : own.promised,
      accepted: hasLaterProposal ? theirs.accepted : own.accepted,
      mayHaveForgotten: own.mayHaveForgotten || theirs.mayHaveForgotten,
    });
  }

  #change(number: number, change: Partial<VoteState>): void {
    const before = this.after(number);
    const state = { ...before, ...change };
    invariant(number >= (this.stored?.number ?? 0), 'a node never returns to the vote on an earlier layout');
    invariant(state.promised >= before.promised, 'the promise for a layout never falls');
    this.stored = { number, state };
  }
}
