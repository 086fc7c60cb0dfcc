import { isTtlLease } from '../protocol/protocol.js';
import type { Lease } from '../store/lease.js';
import { DeadlineQueue } from './deadline-queue.js';

/** Finds the leases that end next, and the shortest TTL, without visiting the other leases. No deadline may become earlier. */
export class LeaseIndex {
  readonly #deadlineOf: (lease: Lease) => number;
  /** Nobody renews the lease of a key with a `ttl`. Those have their own queue, so that a reprieve need not visit them. */
  readonly #ofTtlKeys: DeadlineQueue;
  readonly #renewable: DeadlineQueue;
  readonly #countByTtl: Uint32Array;

  /** `longTtl`: the seconds from which a TTL does not matter for `shortestTtl`. */
  constructor(deadlineOf: (lease: Lease) => number, longTtl: number) {
    this.#deadlineOf = deadlineOf;
    this.#ofTtlKeys = new DeadlineQueue(deadlineOf);
    this.#renewable = new DeadlineQueue(deadlineOf);
    this.#countByTtl = new Uint32Array(longTtl);
  }

  /** In seconds, and at most `longTtl`. */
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
    const due = [...this.#ofTtlKeys.firstDueBy(time, limit), ...this.#renewable.firstDueBy(time, limit)];
    due.sort((a, b) => this.#deadlineOf(a) - this.#deadlineOf(b) || a.renewal - b.renewal);
    return due.slice(0, limit);
  }

  /** Visits the leases that have a holder and are due by a time, and some that were postponed beyond it. */
  forEachRenewable(time: number, visit: (lease: Lease) => void): void {
    this.#renewable.forEachFiledBy(time, visit);
  }

  #queueFor({ id }: Lease): DeadlineQueue {
    return isTtlLease(id) ? this.#ofTtlKeys : this.#renewable;
  }

  #count({ ttl }: Lease, change: number): void {
    if (ttl < this.#countByTtl.length) this.#countByTtl[ttl]! += change;
  }
}
