// The heights at which servers take their digests.
//
// Digests can be compared only if they are of the same height, and a digest may be costly, so there should be about one in each
// second. The log is therefore divided into periods, by the times of its blocks, which all servers see alike. Only blocks with
// commands count, because no other changes the state.
//
// Those times never go back. So after a leader whose clock was ahead, they stand still until the other clocks have reached them,
// which may take years. Periods then end at heights that are multiples of a power of two. Each server picks that power by its own
// rate of blocks, and even if two servers pick different ones, they share all multiples of the larger.
import type { Time } from '@synod/kernel';
import type { Block } from '@synod/paxos/multi';
import type { LastChange } from '../encoding/saved-library-state.js';
import type { Ports } from '../ports/ports.js';

const periodMs = 1_000;

export class Periods {
  /** The last block with commands. A digest of the present state is named by its height. */
  lastChange: LastChange;
  readonly #clock: Ports['clock'];
  /** When this server applied that block. */
  #changedAt: Time = -Infinity;
  /** The first block of the present period that this process has applied, and when. */
  #beginning: { readonly height: number; readonly at: Time } | undefined;

  constructor(clock: Ports['clock'], lastChange: LastChange = { height: 0, time: 0 }) {
    this.#clock = clock;
    this.lastChange = lastChange;
  }

  /** Whether no command has come for a whole period. Idle servers have the same state, so they need no agreed height. */
  get isIdle(): boolean {
    return this.#clock.now() - this.#changedAt >= periodMs;
  }

  /** Takes the next block, before it is applied. Returns whether it begins a period, so that the present state is compared. */
  approach(block: Block): boolean {
    if (!hasCommandsIn(block)) return false;
    const { height, time } = block;
    const isLaterSecond = Math.floor(time / periodMs) > Math.floor(this.lastChange.time / periodMs);
    const beginsPeriod = isLaterSecond || this.#isOverdueAt(height);
    if (beginsPeriod || !this.#beginning) this.#beginning = { height, at: this.#clock.now() };
    return beginsPeriod;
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
    this.#beginning = undefined;
  }

  /** Whether the period has lasted too long by this server's own clock, and may end at this height. */
  #isOverdueAt(height: number): boolean {
    const beginning = this.#beginning;
    if (!beginning) return false;
    const periods = (this.#clock.now() - beginning.at) / periodMs;
    if (periods < 1) return false;
    // A stride takes at least two periods, so its end never falls within the first one, where this server would miss it.
    const leastStride = (2 * (height - beginning.height)) / periods;
    const stride = 2 ** Math.max(0, Math.ceil(Math.log2(leastStride)));
    return Math.floor(height / stride) > Math.floor(this.lastChange.height / stride);
  }
}

export function hasCommandsIn({ batches }: Block): boolean {
  return batches.some(({ count }) => count > 0);
}
