import { invariant } from '@synod/kernel';
import { compareBallots, noBallot, sameBallot, showBallot, type Ballot } from '../ballot.js';
import type { Block } from '../block.js';
import type { Accept, Prepare } from '../messages.js';
import type { PaxosEffects } from '../options.js';
import { paxosKeys } from '../encoding/records.js';
import { assertNoFork } from '../fork.js';

/**
 * The acceptor of *Paxos Made Simple*, section 2.2. It votes only at the open height, which is the committed height
 * plus one. A promise also binds it at all later heights, but the accepted block is forgotten once its height is
 * committed.
 */
export class Acceptor<T> {
  #promised: Ballot = noBallot;
  #promisedFor = 0;
  #accepted: { readonly ballot: Ballot; readonly block: Block<T> } | undefined;

  recoverPromise(ballot: Ballot, height: number): void {
    this.#promised = ballot;
    this.#promisedFor = height;
  }

  recoverAccepted(ballot: Ballot, block: Block<T>): void {
    this.#accepted = { ballot, block };
  }

  get promised(): Ballot {
    return this.#promised;
  }

  /** The height for which `promised` was promised. */
  get promisedFor(): number {
    return this.#promisedFor;
  }

  get accepted(): { readonly ballot: Ballot; readonly block: Block<T> } | undefined {
    return this.#accepted;
  }

  /** Phase 1b: promises only a ballot greater than any promised before. A Prepare sent again is promised again. */
  prepare({ ballot, height }: Prepare, effects: PaxosEffects<T>): boolean {
    if (sameBallot(ballot, this.#promised) && height === this.#promisedFor) return true;
    if (compareBallots(ballot, this.#promised) <= 0) return false;
    this.#promise(ballot, height, effects);
    return true;
  }

  /**
   * Phase 2b, which is requirement P1a: accepts unless a greater ballot was promised. It raises the promise in the same durable
   * write, or else a late Accept with a lower ballot could replace this vote.
   */
  accept({ ballot, height, block }: Accept<T>, effects: PaxosEffects<T>): boolean {
    if (compareBallots(ballot, this.#promised) < 0) return false;
    if (this.#accepted !== undefined && sameBallot(ballot, this.#accepted.ballot)) {
      assertNoFork(block.hash === this.#accepted.block.hash, () => `two blocks under ballot ${showBallot(ballot)}`);
      return true;
    }
    this.#promise(ballot, height, effects);
    this.#accepted = { ballot, block };
    effects.put(paxosKeys.accepted, { kind: 'accepted', ballot, block });
    return true;
  }

  /**
   * Drops the accepted block, because its height is committed and this server never votes there again. The promise
   * stays.
   */
  forget(effects: PaxosEffects<T>): void {
    if (this.#accepted === undefined) return;
    this.#accepted = undefined;
    effects.put(paxosKeys.accepted, undefined);
  }

  #promise(ballot: Ballot, height: number, effects: PaxosEffects<T>): void {
    if (sameBallot(ballot, this.#promised) && height === this.#promisedFor) return;
    invariant(compareBallots(ballot, this.#promised) >= 0, 'a promise never falls');
    this.#promised = ballot;
    this.#promisedFor = height;
    effects.put(paxosKeys.promised, { kind: 'promised', ballot, height });
  }
}
