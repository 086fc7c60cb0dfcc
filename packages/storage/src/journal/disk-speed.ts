// Judges from the times of a store's syncs whether the next one may block the event loop.

/**
 * The weight of the latest write in the exponential moving average of sync times. It is so small that one write below
 * `stallFactor` does not make the average of a quick disk slow.
 */
const share = 0.05;
/**
 * A single write that takes this many times `quickMs` marks the disk as slow, whatever the average is. Even a quick disk
 * has shorter stalls, as during the store's own checkpoints, and a thread takes longer than those to start.
 */
const stallFactor = 15;
/**
 * After a slow write, syncs return to the event loop once enough writes in a row show no slowness.
 *
 * - `writesPerMs`: a single slow write may be chance, such as a pause of the process. It costs this many writes for each
 *   of its milliseconds: 80 writes for a stall of 40 ms.
 * - `mostWrites`: the limit of that cost. A second slow write within this many writes shows a slow disk, and costs all
 *   of them.
 */
const probation = { writesPerMs: 2, mostWrites: 250 };

/**
 * Limits for an event loop whose turns are long. Such a loop notices the end of a sync on another thread only a whole
 * turn later, so blocking can be better even on a slow disk.
 *
 * - `syncShare`: a sync may block if it is expected to take less than this share of a turn.
 * - `restFactor`: after a long sync, later ones are expected to take as long. That estimate expires after this many
 *   times the sync's duration, counted from its start: after 200 ms for a sync of 20 ms.
 */
const busyLoop = { syncShare: 1 / 2, restFactor: 10 };

export class DiskSpeed {
  /** The moving average of the time that a synced write takes, in milliseconds. */
  #mean = 0;
  /** How many more syncs run off the event loop because the disk was slow, unless `busyLoop` lets them block. */
  #probation = 0;
  #writesSinceSlow = Infinity;
  /** The duration of the longest recent sync. Until `restsUntil`, further syncs are expected to take as long. */
  #longSync = { tookMs: 0, restsUntil: -Infinity };

  /** Whether a sync that begins at `now` may block an event loop whose turns take `busyMs`. */
  mayBlock(now: number, busyMs: number): boolean {
    const expectedMs = Math.max(this.#mean, now < this.#longSync.restsUntil ? this.#longSync.tookMs : 0);
    return this.#probation === 0 || expectedMs < busyLoop.syncShare * busyMs;
  }

  /** Updates the estimates with one synced write. A disk whose average reaches `quickMs` is slow. */
  record(start: number, tookMs: number, quickMs: number): void {
    this.#mean += share * (tookMs - this.#mean);
    // A stall keeps the average high for some writes. Those that are quick themselves are no new sign of slowness.
    const isSlow = Math.min(this.#mean, tookMs) >= quickMs || tookMs >= stallFactor * quickMs;
    if (isSlow) {
      const isRepeated = this.#writesSinceSlow < probation.mostWrites;
      const forOneWrite = Math.min(Math.ceil(probation.writesPerMs * tookMs), probation.mostWrites);
      this.#probation = isRepeated ? probation.mostWrites : forOneWrite;
      this.#writesSinceSlow = 0;
    } else {
      this.#probation = Math.max(0, this.#probation - 1);
      this.#writesSinceSlow++;
    }
    const restsUntil = start + busyLoop.restFactor * tookMs;
    const isLongest = tookMs > this.#longSync.tookMs || start >= this.#longSync.restsUntil;
    if (isLongest) this.#longSync = { tookMs, restsUntil };
  }
}
