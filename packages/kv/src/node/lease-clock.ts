import type { Clock } from '@synod/kernel';
import type { Lease } from '../store/state.js';
import { LeaseIndex } from './lease-index.js';

/**
 * How often the leader logs an `age` command, which records the time that has passed for the leases: after a fraction
 * of the shortest TTL or of its time as leader, whichever is less, but within `leastMs` and `mostMs`.
 */
const ageing = { leastMs: 1_000, mostMs: 60_000, shareOfTtl: 1 / 5, shareOfLead: 1 / 8 };
/** The TTL, in seconds, from which the interval between `age` commands is limited by `mostMs` and not by the TTL. */
const longTtl = Math.ceil(ageing.mostMs / 1000 / ageing.shareOfTtl);

/** The longest time after a stall that the holders of leases get to renew them. */
const reprieveMs = 2_000;

/**
 * Tracks when the leases expire, by this server's monotonic clock. A lease must never expire here while its holder
 * still believes that it is valid.
 *
 * A TTL counts from the moment at which this server applied the renewal. That is after the holder sent it, so no
 * server's deadline is earlier than the holder's own. A server that has restarted or lagged continues from the lease's
 * age as recorded in the log, which never exceeds the real age.
 */
export class LeaseClock {
  readonly #clock: Clock;
  readonly #leases: () => Iterable<Lease>;
  /** The extended deadlines that `reprieve` has given to leases after this process was blocked. */
  readonly #reprievedUntil = new WeakMap<Lease, number>();
  /**
   * The time that does not count against leases: past pauses, in which this server had no majority, and the time passed
   * to `stalled`. `#pausedAt` is the start of the current pause, if there is one.
   */
  #pausedMs = 0;
  #pausedAt: number | undefined;
  #restoredAt: number;
  /** When this server last learned the ages of the leases, from the log or from a snapshot. */
  #agedAt: number;
  /**
   * The leases ordered by deadline. Only a leader needs this index, so it is built at its first use, and then kept up
   * to date.
   */
  #index: LeaseIndex | undefined;

  constructor(clock: Clock, leases: () => Iterable<Lease>) {
    this.#clock = clock;
    this.#leases = leases;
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

  /**
   * Gives other processes time to renew their leases after this server was blocked for `ms` milliseconds. Extends each
   * lease that satisfies `isRenewedElsewhere` by `ms`, but to at most `reprieveMs` from now. A lease that lasts longer
   * anyway is unchanged.
   */
  reprieve(ms: number, isRenewedElsewhere: (lease: Lease) => boolean): void {
    const latest = this.#now + reprieveMs;
    this.#ensureIndex().forEachRenewable(latest, (lease) => {
      if (isRenewedElsewhere(lease)) this.#reprievedUntil.set(lease, Math.min(this.#deadlineOf(lease) + ms, latest));
    });
  }

  /** Restarts the TTL of a lease that has just been granted or renewed. */
  renewed(lease: Lease): void {
    lease.renewedAt = this.#now;
    this.#index?.add(lease);
  }

  ended(lease: Lease): void {
    this.#index?.remove(lease);
  }

  /** Called when a command of the log has added `ms` milliseconds to the ages of the leases. */
  aged(ms: number): void {
    const now = this.#now;
    // If the log reports more time than this server has counted, deadlines may move earlier. The index cannot handle
    // that, so it must be rebuilt. This server's own reports normally do not cause that.
    if (ms > now - this.#agedAt) this.dropIndex();
    this.#agedAt = now;
  }

  /**
   * Called when the leases have been loaded from a snapshot, an import or a replay. Their remaining time counts from
   * now.
   */
  restored(): void {
    this.#restoredAt = this.#now;
    this.#agedAt = this.#restoredAt;
    this.dropIndex();
  }

  /**
   * Discards the index of deadlines, and with it the references to the leases. The index is rebuilt at its next use.
   */
  dropIndex(): void {
    this.#index = undefined;
  }

  remainingMs(lease: Lease): number {
    return Math.max(0, this.#deadlineOf(lease) - this.#now);
  }

  /**
   * Returns the milliseconds to report in an `age` command, or 0 if none is due. `leadMs` is how long this server has
   * led. A new leader reports more often, because a restart loses the unreported time, and restarts may come in quick
   * succession.
   */
  dueAgeMs(leadMs: number): number {
    const ms = Math.floor(this.#now - this.#agedAt);
    const { shortestTtl } = this.#ensureIndex();
    const everyMs = Math.min(shortestTtl * 1000 * ageing.shareOfTtl, leadMs * ageing.shareOfLead, ageing.mostMs);
    return ms >= Math.max(everyMs, ageing.leastMs) ? ms : 0;
  }

  /** At most `limit` of the leases that have run out, oldest deadline first. */
  overdue(limit: number): Lease[] {
    return this.#ensureIndex().firstDueBy(this.#now, limit);
  }

  #ensureIndex(): LeaseIndex {
    if (this.#index) return this.#index;
    this.#index = new LeaseIndex((lease) => this.#deadlineOf(lease), longTtl);
    for (const lease of this.#leases()) this.#index.add(lease);
    return this.#index;
  }

  get #now(): number {
    return (this.#pausedAt ?? this.#clock.now()) - this.#pausedMs;
  }

  #deadlineOf(lease: Lease): number {
    const byLog = lease.ageMs ? this.#agedAt - lease.ageMs : Infinity;
    const deadline = Math.min(lease.renewedAt ?? this.#restoredAt, byLog) + lease.ttl * 1000;
    return Math.max(deadline, this.#reprievedUntil.get(lease) ?? -Infinity);
  }
}
