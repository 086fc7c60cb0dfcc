import type { Effects } from '@synod/kernel';
import type { RegisterProtocol } from '../protocol.js';
import { registerKeys } from '../replica/records.js';
import type { Layout } from './layout.js';

/** What one disk has said in the Paxos instance that chooses the next layout. Ballots compare as text. */
export interface VoteState {
  /** Empty before the first promise. */
  readonly promised: string;
  readonly accepted: { readonly ballot: string; readonly layout: Layout } | undefined;
  /** A former disk of this node may have voted in this instance. This one then counts only if all nodes agree. */
  readonly mayHaveForgotten: boolean;
}

/** The acceptor for layouts. It remembers only the instance after the node's own layout. */
export class Vote {
  #number = -1;
  #state: VoteState | undefined;

  recover(number: number, state: VoteState): void {
    [this.#number, this.#state] = [number, state];
  }

  /** The state in the instance after this layout. */
  after(number: number): VoteState {
    return (number === this.#number && this.#state) || { promised: '', accepted: undefined, mayHaveForgotten: false };
  }

  /** Promises a ballot, or accepts a proposal. Only a disk that has itself promised a ballot accepts under it. */
  cast(number: number, ballot: string, proposal: Layout | undefined, effects: Effects<RegisterProtocol>): void {
    const state = this.after(number);
    if (!proposal && ballot > state.promised) this.#save(number, { ...state, promised: ballot }, effects);
    if (proposal && ballot === state.promised) {
      this.#save(number, { ...state, accepted: { ballot, layout: proposal } }, effects);
    }
  }

  /** Whether a new disk that copies from this one must assume that the instance has begun. */
  hasBegun(number: number): boolean {
    const { promised, mayHaveForgotten } = this.after(number);
    return promised !== '' || mayHaveForgotten;
  }

  forget(number: number, effects: Effects<RegisterProtocol>): void {
    this.#save(number, { ...this.after(number), mayHaveForgotten: true }, effects);
  }

  #save(number: number, state: VoteState, effects: Effects<RegisterProtocol>): void {
    this.recover(number, state);
    effects.put(registerKeys.vote, { kind: 'vote', number, state });
  }
}
