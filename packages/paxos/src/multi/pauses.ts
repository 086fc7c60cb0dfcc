import type { Time } from '@synod/kernel';
import type { Step } from './step.js';

/** A tick that is later than this shows that the event loop was blocked. */
const lateMs = 20;
/**
 * A pause of this process, unless it exceeds `outageMs`, counts as silence of its peers for at most this share of the
 * election timeout. A busy process thus gets several chances to read their messages before it suspects them.
 */
const countedShare = 1 / 4;
/**
 * A pause longer than this counts in full as silence of the peers, because they may have closed their links and gone on
 * without this server.
 */
const outageMs = 5_000;

/** Notices when this server's own process did not run, so that neither its peers nor its disk are blamed for that time. */
export class Pauses {
  /** When the process last ran again after it had missed a tick. */
  resumedAt: Time = -Infinity;
  readonly #step: Step;
  #steppedAt: Time;

  constructor(step: Step) {
    this.#step = step;
    this.#steppedAt = step.now;
  }

  /** Whether the process has missed a tick within the last `electionMs`. */
  get isBusy(): boolean {
    return this.#step.now - this.resumedAt < this.#step.tuning.electionMs;
  }

  /**
   * Begins a step. Returns how much of the time since the last step must not count as silence of the peers. `tickAt` is
   * the time for which the pending tick is scheduled.
   */
  notice(tickAt: Time): number {
    const { now, timeoutMs } = this.#step;
    const gapMs = now - this.#steppedAt;
    this.#steppedAt = now;
    if (now - tickAt <= lateMs) return 0;
    this.resumedAt = now;
    if (gapMs > outageMs) return 0;
    return Math.max(0, gapMs - countedShare * timeoutMs);
  }
}
