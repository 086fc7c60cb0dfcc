// The heights at which servers take their digests.
//
// Digests can be compared only if they are of the same height, and a digest may be costly, so there should be about one in each
// second. The log is therefore divided into periods, by the times of its blocks, which all servers see alike. Only blocks with
// commands count, because no other changes the state.
//
// The times of blocks never go back. So after a leader whose clock was ahead, they stand still until the other clocks
// have reached them, which may take years. Periods then end at heights that are multiples of a power of two. Each
// server picks that power by its own rate of blocks, and even if two servers pick different ones, they share all
// multiples of the larger.
import type { Time } from '@synod/kernel';
import type { Block } from '@synod/paxos/multi';
import type { LastChange } from '../encoding/saved-library-state.js';
import type { Ports } from '../ports/ports.js';

const periodMs = 1_000;

export class Periods {
  /** The last block with commands. A digest of the present state is named by its height. */
  lastChange: LastChange;
  readonly #clock: Ports['clock'];
  /** When `add` last received a block with commands, by this server's own clock. */
  #changedAt: Time = -Infinity;
  /** The first block of the present period that this process has applied, and when. */
  #beginning: { readonly height: number; readonly at: Time } | undefined;

  constructor(clock: Ports['clock'], lastChange: LastChange = { height: 0, time: 0 }) {
    this.#clock = clock;
    this.lastChange = lastChange;
  }

  /**
   * Whether no command has been applied for a whole period. A digest can then be taken without waiting for the next
   * period to begin, because all idle servers rest at the same last command.
   */
  get isIdle(): boolean {
    return this.#clock.now() - this.#changedAt >= periodMs;
  }

  /**
   * Call this before a block is applied. Returns whether the block begins a new period, in which case a digest of the
   * state before it is due.
   */
  approach(block: Block): boolean {
    if (!hasCommandsIn(block)) return false;
    const { height, time } = block;
    const isLaterSecond = Math.floor(time / periodMs) > Math.floor(this.lastChange.time / periodMs);
    const beginsPeriod = isLaterSecond || this.#isOverdueAt(height);
    if (beginsPeriod || !this.#beginning) this.#beginning = { height, at: this.#clock.now() };
    return beginsPeriod;
  }

  /** Call this after a block is applied. A block with commands becomes the new `lastChange`. */
  add(block: Block): void {
    if (!hasCommandsIn(block)) return;
    this.lastChange = { height: block.height, time: block.time };
    this.#changedAt = this.#clock.now();
  }

  /** Continues from a snapshot. `lastChange` is undefined if the snapshot holds no `SavedLibraryState`. */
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
    // The period ends at the next multiple of `stride`, a power of two that covers at least two periods' worth of
    // blocks at the present rate. So one multiple never follows another within `periodMs`, during which the check above
    // would make this server miss it.
    const leastStride = (2 * (height - beginning.height)) / periods;
    const stride = 2 ** Math.max(0, Math.ceil(Math.log2(leastStride)));
    return Math.floor(height / stride) > Math.floor(this.lastChange.height / stride);
  }
}

export function hasCommandsIn({ batches }: Block): boolean {
  return batches.some(({ count }) => count > 0);
}
