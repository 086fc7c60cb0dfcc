import { invariant, type NodeId } from '@synod/kernel';
import { compareBallots, noBallot, type Ballot } from '../ballot.js';
import type { PaxosEffects } from '../options.js';
import { paxosKeys } from '../encoding/records.js';

/**
 * Round numbers are reserved durably in batches of this size, so that few attempts wait for a write before they start.
 * A restart skips the unused ones.
 */
const roundsAhead = 100;

/**
 * Issues the ballots of one server. Each is higher than all that were passed to `saw`. Each is also higher than all
 * that the server has issued, even before a restart. A reused ballot could propose two different blocks for one height.
 */
export class Ballots<T> {
  readonly #self: NodeId;
  /**
   * The round of this server's last ballot, or just after a restart the highest reserved one. New ballots have higher
   * rounds.
   */
  #issued = 0;
  /**
   * The highest round that is reserved on disk. A ballot is sent only once its round is reserved, and a restart
   * continues above this number.
   */
  #reserved = 0;
  #highestSeen: Ballot = noBallot;

  constructor(self: NodeId) {
    this.#self = self;
  }

  recover(round: number): void {
    this.#issued = round;
    this.#reserved = round;
  }

  /** Every ballot that this server has made, in this incarnation or before, has at most this round. */
  get issued(): number {
    return this.#issued;
  }

  get highestSeen(): Ballot {
    return this.#highestSeen;
  }

  saw(ballot: Ballot): void {
    if (compareBallots(ballot, this.#highestSeen) > 0) this.#highestSeen = ballot;
  }

  /** `ahead` is the number of rounds to skip, because rivals may have used them meanwhile. */
  next(effects: PaxosEffects<T>, ahead = 0): Ballot {
    this.#issued = Math.max(this.#issued, this.#highestSeen.round) + 1 + ahead;
    const ballot = { round: this.#issued, server: this.#self };
    this.saw(ballot);
    if (this.#issued > this.#reserved) {
      this.#reserved = this.#issued + roundsAhead - 1;
      effects.put(paxosKeys.round, { kind: 'round', round: this.#reserved });
    }
    invariant(ballot.round <= this.#reserved, 'a ballot is used only once its round is reserved on disk');
    return ballot;
  }
}
