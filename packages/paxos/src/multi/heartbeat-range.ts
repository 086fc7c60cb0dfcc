// The numbers with which a disk counts its heartbeats, so that a leader takes no answer to another disk for its own.
//
// A new disk does not know the ballots of its predecessors, and may take one again. An `ack` names only a ballot and a
// number. Say that S1 leads with the ballot (1, S1), and S2 answers its heartbeat 7. S1 loses its disk, the new disk
// leads with (1, S1) too, and then the answer arrives. If the new disk also counted from 1, the answer would confirm
// its reads up to heartbeat 7, although S2 may have promised a higher ballot since, and helped to commit newer blocks.
//
// So the numbers have two ranges. Followers only echo a number, and all releases carry 53 bits of it.
//
// - The range of founders is from 1 to 2^48. A server has only one disk that was a member from the beginning.
// - The range of later disks is above 2^48. Each starts where 48 random bits of its identity say, so the chance that two
//   of them use the same number is negligible. Up to 0.12.0, later disks counted in the range of founders.
import type { Identity } from './identity.js';

const endOfFoundersRange = 2 ** 48;
const hexDigitsOfStart = 12;

/** The heartbeats of one leadership are numbered consecutively from `base` + 1. */
export class HeartbeatRange {
  readonly base: number;
  readonly #isFounder: boolean;

  constructor({ disk, since }: Pick<Identity, 'disk' | 'since'>) {
    this.#isFounder = since === 0;
    this.base = this.#isFounder ? 0 : endOfFoundersRange + Number.parseInt(disk.slice(0, hexDigitsOfStart), 16);
  }

  /** Whether `heartbeat` is not another disk's number. A later disk can claim only those up to the `last` that it has sent. */
  includes(heartbeat: number, last: number): boolean {
    const end = this.#isFounder ? endOfFoundersRange : last;
    return heartbeat > this.base && heartbeat <= end;
  }
}
