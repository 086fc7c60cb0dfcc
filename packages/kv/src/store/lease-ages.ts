// The time that `age` commands add to the leases.
//
// Each such command reports the interval since the one before, and concerns every lease. So the store keeps only the sum of the
// intervals, and a lease derives its age from that sum. The interval in which a lease was renewed does not count for it, because
// the log does not say when in that interval the renewal came.

/**
 * The leases that were granted or renewed between the same two `age` commands. Their age counts from the second
 * command.
 */
export interface Cohort {
  readonly ages: LeaseAges;
  /**
   * The total reported time at the end of the interval in which these leases were renewed. Undefined while that
   * interval lasts.
   */
  startMs: number | undefined;
}

export class LeaseAges {
  #totalMs = 0;
  #current: Cohort = { ages: this, startMs: undefined };
  #previous: Cohort = { ages: this, startMs: 0 };

  /** The cohort for a lease that was renewed in the current interval. */
  get current(): Cohort {
    return this.#current;
  }

  /** The cohort of the interval that has ended last. Its age is still 0, but the next `age` command adds to it. */
  get previous(): Cohort {
    return this.#previous;
  }

  /** Ends the current interval, which has lasted for `ms` milliseconds, and begins the next. */
  endInterval(ms: number): void {
    this.#totalMs += ms;
    this.#current.startMs = this.#totalMs;
    this.#previous = this.#current;
    this.#current = { ages: this, startMs: undefined };
  }

  ageOf({ startMs }: Cohort): number {
    return startMs === undefined ? 0 : this.#totalMs - startMs;
  }
}
