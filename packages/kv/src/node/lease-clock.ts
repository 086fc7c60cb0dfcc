import type { Clock } from '@synod/kernel';
import type { Lease } from '../store/state.js';
import { LeaseIndex } from './lease-index.js';

/** The leader logs the age of the leases after a share of the shortest TTL, within these bounds. */
const ageing = { leastMs: 1_000, mostMs: 60_000, shareOfTtl: 1 / 5, shareOfLead: 1 / 8 };
/** A TTL of so many seconds or more does not make the leader log the age sooner. */
const longTtl = Math.ceil(ageing.mostMs / 1000 / ageing.shareOfTtl);

/** The longest time after a stall that the holders of leases get to renew them. */
const reprieveMs = 2_000;

/**
 * When the leases run out, by this server's monotonic clock. A TTL counts from the moment at which this server applied
 * the renewal. That is after the holder sent it, so no server's deadline is earlier than the holder's own. A server that
 * has restarted or lagged goes on from the age that the log holds, which is a lower bound too.
 */
export class LeaseClock {
  readonly #clock: Clock;
  readonly #leases: () => Iterable<Lease>;
  /** The later deadlines that stalls have given. */
  readonly #reprievedUntil = new WeakMap<Lease, number>();
  /** The time that does not count, and since when it has been growing. */
  #pausedMs = 0;
  #pausedAt: number | undefined;
  #restoredAt: number;
  /** When this server learned the leases' ages. */
  #agedAt: number;
  /** Only a leader needs the index. It is built at its first use, and then follows the grants and the ends of leases. */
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
   * This server was stalled for the last `ms` milliseconds. Until a moment from now, they do not count for the leases that
   * other processes renew. A lease that lasts beyond that moment gains nothing.
   */
  reprieve(ms: number, isRenewedElsewhere: (lease: Lease) => boolean): void {
    const latest = this.#now + reprieveMs;
    this.#ensureIndex().forEachRenewable(latest, (lease) => {
      if (isRenewedElsewhere(lease)) this.#reprievedUntil.set(lease, Math.min(this.#deadlineOf(lease) + ms, latest));
    });
  }

  /** The lease has been granted or renewed. */
  renewed(lease: Lease): void {
    lease.renewedAt = this.#now;
    this.#index?.add(lease);
  }

  ended(lease: Lease): void {
    this.#index?.remove(lease);
  }

  /** The log has added `ms` milliseconds to the ages of the leases. */
  aged(ms: number): void {
    const now = this.#now;
    // Deadlines become earlier only if the log reports more time than this server has counted. Its own reports never do.
    if (ms > now - this.#agedAt) this.dropIndex();
    this.#agedAt = now;
  }

  /** A snapshot or a replay has brought the leases. */
  restored(): void {
    this.#restoredAt = this.#now;
    this.#agedAt = this.#restoredAt;
    this.dropIndex();
  }

  /** Lets go of all leases until their order is next needed. */
  dropIndex(): void {
    this.#index = undefined;
  }

  remainingMs(lease: Lease): number {
    return Math.max(0, this.#deadlineOf(lease) - this.#now);
  }

  /** The time to log as the leases' further age, or 0 if that is not due. A new leader may be restarted soon. */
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
