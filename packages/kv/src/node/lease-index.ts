import { endsWithKey } from '../protocol/key-leases.js';
import type { Lease } from '../store/lease.js';
import { DeadlineQueue } from './deadline-queue.js';

/** Finds the leases that end next, and the shortest TTL, without visiting the other leases. No deadline may become earlier. */
export class LeaseIndex {
  readonly #deadlineOf: (lease: Lease) => number;
  /**
   * The leases of keys that were written with a `ttl`. Synod's clients do not renew these, with one exception (see
   * `isTtlLease`), so they are kept apart from the leases that `forEachRenewable` has to examine.
   */
  readonly #ofTtlKeys: DeadlineQueue;
  /** All other leases. That of a run's record is among them, because it is added before it has the key that shows it. */
  readonly #others: DeadlineQueue;
  readonly #countByTtl: Uint32Array;

  /** `longTtl` is the cap on `shortestTtl`, in seconds. Leases with that TTL or a longer one need not be counted. */
  constructor(deadlineOf: (lease: Lease) => number, longTtl: number) {
    this.#deadlineOf = deadlineOf;
    this.#ofTtlKeys = new DeadlineQueue(deadlineOf);
    this.#others = new DeadlineQueue(deadlineOf);
    this.#countByTtl = new Uint32Array(longTtl);
  }

  /** The shortest TTL of any lease, in seconds, capped at `longTtl`. */
  get shortestTtl(): number {
    const ttl = this.#countByTtl.findIndex((count) => count > 0);
    return ttl < 0 ? this.#countByTtl.length : ttl;
  }

  /** Adds a lease unless the index has it. */
  add(lease: Lease): void {
    const queue = this.#queueFor(lease);
    if (queue.has(lease)) return;
    queue.add(lease);
    this.#count(lease, 1);
  }

  remove(lease: Lease): void {
    const queue = this.#queueFor(lease);
    if (!queue.has(lease)) return;
    queue.remove(lease);
    this.#count(lease, -1);
  }

  /** The first `limit` leases whose deadline is at or before a time, in order. */
  firstDueBy(time: number, limit: number): Lease[] {
    const due = [...this.#ofTtlKeys.firstDueBy(time, limit), ...this.#others.firstDueBy(time, limit)];
    due.sort((a, b) => this.#deadlineOf(a) - this.#deadlineOf(b) || a.renewal - b.renewal);
    return due.slice(0, limit);
  }

  /**
   * Visits the leases that expire by `time`, except those that end with their key. May also visit some whose deadline
   * has since moved beyond `time`.
   */
  forEachRenewable(time: number, visit: (lease: Lease) => void): void {
    this.#others.forEachFiledBy(time, (lease) => {
      if (isRenewable(lease)) visit(lease);
    });
  }

  #queueFor({ id }: Lease): DeadlineQueue {
    return endsWithKey(id) ? this.#ofTtlKeys : this.#others;
  }

  #count({ ttl }: Lease, change: number): void {
    if (ttl < this.#countByTtl.length) this.#countByTtl[ttl]! += change;
  }
}

function isRenewable({ id, isBound, keys }: Lease): boolean {
  if (isBound) return false;
  // A record's lease is not bound if that command has failed, or if release 0.11.0 has imported the record.
  const [key] = keys;
  return !endsWithKey(id, key);
}
