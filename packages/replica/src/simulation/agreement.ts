import { invariant } from '@synod/kernel';
import { sameBallot, type Ballot } from '@synod/paxos';
import type { Head } from '@synod/paxos/multi';

/** Checks that all servers commit the same block at each height. */
export class Agreement {
  readonly #chosen = new Map<number, Ballot>();

  /**
   * Records a commit, and throws if another block was committed at that height. Blocks are compared by their ballots.
   */
  committed({ height, ballot }: Pick<Head, 'height' | 'ballot'>): void {
    const chosen = this.#chosen.get(height);
    if (!chosen) this.#chosen.set(height, ballot);
    else invariant(sameBallot(chosen, ballot), () => `one block is committed at height ${height}`);
  }
}
