import type { Clock } from '@synod/kernel';
import type { Lease } from '../store/state.js';

/** The leader logs the age of the leases after a share of the shortest TTL, within these bounds. */
const ageing = { leastMs: 1_000, mostMs: 60_000, shareOfTtl: 1 / 5, shareOfLead: 1 / 8 };

/** The longest time after a stall that the holders of leases get to renew them. */
const reprieveMs = 2_000;

/**
 * When the leases run out, by this server's monotonic clock. A TTL counts from the moment at which this server applied
 * the renewal. That is after the holder sent it, so no server's deadline is earlier than the holder's own. A server that
 * has restarted or lagged goes on from the age that the log holds, which is a lower bound too.
 */
export class LeaseClock {
  readonly #clock: Clock;
  readonly #renewedAt = new WeakMap<Lease, number>();
  /** The later deadlines that stalls have given. */
  readonly #reprievedUntil = new WeakMap<Lease, number>();
  /** The time that does not count, and since when it has been growing. */
  #pausedMs = 0;
  #pausedAt: number | undefined;
  #restoredAt: number;
  /** When this server learned the leases' ages. */
  #agedAt: number;
  /** No lease runs out before this. */
  #next = 0;
  #shortestTtl = Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#restoredAt = this.#agedAt = this.#now;
  }

  /** Time counts only while this server has a majority, because nobody can renew a lease without one. */
  setRunning(isRunning: boolean): void {
    const now = this.#clock.now();
    this.#pausedMs += now - (this.#pausedAt ?? now);
    this.#pausedAt = isRunning ? undefined : now;
  }

  /** The last `ms` milliseconds do not count, because this server could not take a renewal in them. */
  stalled(ms: number): void {
    if (this.#pausedAt === undefined) this.#pausedMs += ms;
  }

  /** This server was stalled for the last `ms` milliseconds. They do not count for this lease until a moment from now. */
  reprieve(lease: Lease, ms: number): void {
    this.#reprievedUntil.set(lease, Math.min(this.#deadlineOf(lease) + ms, this.#now + reprieveMs));
  }

  renewed(lease: Lease): void {
    this.#renewedAt.set(lease, this.#now);
    this.#next = Math.min(this.#next, this.#deadlineOf(lease));
    this.#shortestTtl = Math.min(this.#shortestTtl, lease.ttl);
  }

  /** The ages of the leases have been logged. */
  aged(): void {
    this.#agedAt = this.#now;
    this.#next = 0;
  }

  /** A snapshot or a replay has brought the leases. */
  restored(): void {
    this.#restoredAt = this.#now;
    this.aged();
  }

  remainingMs(lease: Lease): number {
    return Math.max(0, this.#deadlineOf(lease) - this.#now);
  }

  /** The time to log as the leases' further age, or 0 if that is not due. A new leader may be restarted soon. */
  dueAgeMs(leadMs: number): number {
    const ms = Math.floor(this.#now - this.#agedAt);
    const everyMs = Math.min(this.#shortestTtl * 1000 * ageing.shareOfTtl, leadMs * ageing.shareOfLead, ageing.mostMs);
    return ms >= Math.max(everyMs, ageing.leastMs) ? ms : 0;
  }

  /** The leases that have run out, oldest deadline first. */
  overdue(leases: Iterable<Lease>): Lease[] {
    const now = this.#now;
    if (now < this.#next) return [];
    const overdue: Lease[] = [];
    this.#next = this.#shortestTtl = Infinity;
    for (const lease of leases) {
      const deadline = this.#deadlineOf(lease);
      this.#next = Math.min(this.#next, deadline);
      this.#shortestTtl = Math.min(this.#shortestTtl, lease.ttl);
      if (deadline <= now) overdue.push(lease);
    }
    return overdue.sort((a, b) => this.#deadlineOf(a) - this.#deadlineOf(b));
  }

  get #now(): number {
    return (this.#pausedAt ?? this.#clock.now()) - this.#pausedMs;
  }

  #deadlineOf(lease: Lease): number {
    const byLog = lease.ageMs ? this.#agedAt - lease.ageMs : Infinity;
    const deadline = Math.min(this.#renewedAt.get(lease) ?? this.#restoredAt, byLog) + lease.ttl * 1000;
    return Math.max(deadline, this.#reprievedUntil.get(lease) ?? -Infinity);
  }
}
