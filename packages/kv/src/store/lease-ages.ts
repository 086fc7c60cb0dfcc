// The time that `age` commands add to the leases.
//
// Each such command reports the interval since the one before, and concerns every lease. So the store keeps only the sum of the
// intervals, and a lease derives its age from that sum. The interval in which a lease was renewed does not count for it, because
// the log does not say when in that interval the renewal came.

/** The leases that were granted or renewed in the same interval. They age together from its end. */
export interface Cohort {
  readonly ages: LeaseAges;
  /** The sum of the intervals when the cohort's own one ended. Undefined until then. */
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

  /** The cohort that has no age yet, but for which the current interval counts. */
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
