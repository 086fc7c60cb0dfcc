import type { Random, Time } from '@synod/kernel';

/** The backoff between rounds for pending transfers starts at `firstRetryMs`, and doubles up to `lastRetryMs`. */
const firstRetryMs = 1000;
const lastRetryMs = 10_000;
/** The shortest time between two scheduled rounds, so that a burst of newly queued transfers shares a round. */
const closestMs = 50;

/**
 * Schedules the rounds that a server starts for its pending transfers: when a transfer joins others in a queue, when a
 * link comes up and a majority is connected, and periodically with backoff. Without these rounds, a transfer at S1
 * could wait for ever for money that was already paid to its account, but is only in the local log of S2.
 * If `automatic` is false, no round is scheduled.
 */
export class QueueRounds {
  readonly #automatic: boolean;
  readonly #random: Random;
  #dueAt: Time | undefined;
  #lastAt: Time = Number.NEGATIVE_INFINITY;
  #retryMs = firstRetryMs;

  constructor(automatic: boolean, random: Random) {
    this.#automatic = automatic;
    this.#random = random;
  }

  get dueAt(): Time | undefined {
    return this.#dueAt;
  }

  /**
   * Schedules a round as soon as allowed, and resets the backoff. Called when a transfer is queued on arrival, behind
   * others, or when a new link may bring in money.
   */
  hurry(now: Time): void {
    if (!this.#automatic) return;
    this.#retryMs = firstRetryMs;
    this.#dueAt = Math.max(now, this.#lastAt + closestMs);
  }

  /** Schedules a round after the next backoff, unless one is scheduled already. Called while transfers are pending. */
  keep(now: Time): void {
    if (!this.#automatic || this.#dueAt !== undefined) return;
    this.#dueAt = now + this.#retryMs * (0.5 + this.#random() / 2);
    this.#retryMs = Math.min(this.#retryMs * 2, lastRetryMs);
  }

  /** Cancels the scheduled round, and resets the backoff. Called when no transfer is pending. */
  rest(): void {
    this.#dueAt = undefined;
    this.#retryMs = firstRetryMs;
  }

  /** Returns whether a round is due. If so, the timer is cleared, and the caller must start the round. */
  take(now: Time): boolean {
    if (this.#dueAt === undefined || now < this.#dueAt) return false;
    this.#dueAt = undefined;
    this.#lastAt = now;
    return true;
  }
}
