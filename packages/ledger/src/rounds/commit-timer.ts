import type { Time } from '@synod/kernel';

/**
 * The timer of the option `commitIntervalMs`, which makes a server commit its local log even if no account is short of
 * money. The timer runs only while the log has entries, so an idle cluster runs no rounds.
 */
export class CommitTimer {
  readonly #intervalMs: number;
  #dueAt: Time = Number.POSITIVE_INFINITY;

  /** Without `intervalMs` no round is ever due. */
  constructor(intervalMs = Number.POSITIVE_INFINITY) {
    this.#intervalMs = intervalMs;
  }

  get isOn(): boolean {
    return this.#intervalMs !== Number.POSITIVE_INFINITY;
  }

  /** The time at which the next round is due, or infinity if the timer is not running. */
  get dueAt(): Time {
    return this.#dueAt;
  }

  /** Starts or stops the timer, and returns whether a round is due. If so, the next interval begins. */
  update(hasEntries: boolean, now: Time): boolean {
    const isDue = hasEntries && now >= this.#dueAt;
    if (!hasEntries) this.#dueAt = Number.POSITIVE_INFINITY;
    else if (isDue || this.#dueAt === Number.POSITIVE_INFINITY) this.#dueAt = now + this.#intervalMs;
    return isDue;
  }
}
