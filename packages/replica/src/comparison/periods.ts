// The heights at which servers take their digests.
//
// Digests can be compared only if they are of the same height, and a digest may be costly, so there should be about one in each
// second. The log is therefore divided into periods, by the times of its blocks, which all servers see alike. Only blocks with
// commands count, because no other changes the state.
import type { Time } from '@synod/kernel';
import type { Block } from '@synod/paxos/multi';
import type { LastChange } from '../encoding/saved-library-state.js';
import type { Ports } from '../ports/ports.js';

/** A period ends with each second of the blocks' times, and in case those stand still, after so many blocks. */
const period = { ms: 1_000, blocks: 8_192 };

export class Periods {
  /** The last block with commands. A digest of the present state is named by its height. */
  lastChange: LastChange;
  readonly #clock: Ports['clock'];
  /** When this server applied that block. */
  #changedAt: Time = -Infinity;

  constructor(clock: Ports['clock'], lastChange: LastChange = { height: 0, time: 0 }) {
    this.#clock = clock;
    this.lastChange = lastChange;
  }

  /** Whether no command has come for a whole period. Idle servers have the same state, so they need no agreed height. */
  get isIdle(): boolean {
    return this.#clock.now() - this.#changedAt >= period.ms;
  }

  /** Whether the state just before this block is one that all servers compare. */
  beginsPeriod(block: Block): boolean {
    const { height, time } = block;
    const last = this.lastChange;
    const isLaterSecond = Math.floor(time / period.ms) > Math.floor(last.time / period.ms);
    const isLaterRun = Math.floor(height / period.blocks) > Math.floor(last.height / period.blocks);
    return (isLaterSecond || isLaterRun) && hasCommandsIn(block);
  }

  /** Takes the next block, once it is applied. */
  add(block: Block): void {
    if (!hasCommandsIn(block)) return;
    this.lastChange = { height: block.height, time: block.time };
    this.#changedAt = this.#clock.now();
  }

  /** Goes on after a snapshot. `lastChange` is undefined if an earlier release took it. */
  skipTo(lastChange: LastChange = { height: 0, time: 0 }): void {
    this.lastChange = lastChange;
  }
}

export function hasCommandsIn({ batches }: Block): boolean {
  return batches.some(({ count }) => count > 0);
}
