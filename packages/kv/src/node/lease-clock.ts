import type { Clock } from '@synod/kernel';
import type { Lease } from '../store/state.js';

/**
 * When the leases run out, by this server's monotonic clock. A TTL counts from the moment at which this server applied
 * the renewal. That is after the holder sent it, so no server's deadline is earlier than the holder's own.
 */
export class LeaseClock {
  readonly #clock: Clock;
  readonly #renewedAt = new WeakMap<Lease, number>();
  #restartedAt: number;
  /** No lease runs out before this. */
  #next = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#restartedAt = clock.now();
  }

  renewed(lease: Lease): void {
    this.#renewedAt.set(lease, this.#clock.now());
    this.#next = Math.min(this.#next, this.#deadlineOf(lease));
  }

  /** Gives every lease its whole TTL again. */
  restart(): void {
    this.#restartedAt = this.#clock.now();
    this.#next = 0;
  }

  remainingMs(lease: Lease): number {
    return Math.max(0, this.#deadlineOf(lease) - this.#clock.now());
  }

  /** The leases that have run out, oldest deadline first. */
  overdue(leases: Iterable<Lease>): Lease[] {
    const now = this.#clock.now();
    if (now < this.#next) return [];
    const overdue: Lease[] = [];
    this.#next = Infinity;
    for (const lease of leases) {
      const deadline = this.#deadlineOf(lease);
      this.#next = Math.min(this.#next, deadline);
      if (deadline <= now) overdue.push(lease);
    }
    return overdue.sort((a, b) => this.#deadlineOf(a) - this.#deadlineOf(b));
  }

  #deadlineOf(lease: Lease): number {
    return Math.max(this.#renewedAt.get(lease) ?? 0, this.#restartedAt) + lease.ttl * 1000;
  }
}
