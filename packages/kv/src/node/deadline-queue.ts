// Leases in the order of their deadlines, as a binary heap.
//
// A lease is filed under the deadline that it had when it was added. Its real deadline may become later without notice, but never
// earlier. The queue reinserts such a lease when the old deadline has come, so a renewal needs no work here.
import type { Lease } from '../store/lease.js';

export class DeadlineQueue {
  readonly #deadlineOf: (lease: Lease) => number;
  /** The binary heap. The children of index `n` are at `2n + 1` and `2n + 2`, and neither sorts before its parent. */
  readonly #leases: Lease[] = [];
  /** The deadline under which each lease is filed. An array of numbers takes less memory than a field of each lease. */
  readonly #deadlines: number[] = [];

  constructor(deadlineOf: (lease: Lease) => number) {
    this.#deadlineOf = deadlineOf;
  }

  has(lease: Lease): boolean {
    return lease.queuePlace !== undefined && this.#leases[lease.queuePlace] === lease;
  }

  add(lease: Lease): void {
    this.#settle(this.#leases.length, lease, this.#deadlineOf(lease));
  }

  /** The lease must be in the queue. */
  remove(lease: Lease): void {
    const last = this.#leases.pop()!;
    const deadline = this.#deadlines.pop()!;
    if (last !== lease) this.#settle(lease.queuePlace!, last, deadline);
  }

  /** The first `limit` leases whose deadline is at or before a time, in order. They stay in the queue. */
  firstDueBy(time: number, limit: number): Lease[] {
    const due: Lease[] = [];
    while (due.length < limit && this.#isFiledBy(0, time)) {
      const first = this.#leases[0]!;
      const deadline = this.#deadlineOf(first);
      const isPostponed = deadline > this.#deadlines[0]!;
      if (isPostponed) {
        this.#settle(0, first, deadline);
      } else {
        this.remove(first);
        due.push(first);
      }
    }
    for (const lease of due) this.add(lease);
    return due;
  }

  /** Visits all leases that are due by a time, in any order, and some that were postponed beyond it. */
  forEachFiledBy(time: number, visit: (lease: Lease) => void): void {
    const descend = (place: number): void => {
      if (!this.#isFiledBy(place, time)) return;
      visit(this.#leases[place]!);
      descend(2 * place + 1);
      descend(2 * place + 2);
    };
    descend(0);
  }

  #isFiledBy(place: number, time: number): boolean {
    return place < this.#deadlines.length && this.#deadlines[place]! <= time;
  }

  /** Puts a lease into a free place, and moves it up or down until the heap is in order. */
  #settle(freePlace: number, lease: Lease, deadline: number): void {
    let place = freePlace;
    while (place > 0) {
      const parent = (place - 1) >>> 1;
      if (this.#precedes(parent, lease, deadline)) break;
      this.#put(place, this.#leases[parent]!, this.#deadlines[parent]!);
      place = parent;
    }
    while (2 * place + 1 < this.#leases.length) {
      const child = this.#earlierChildOf(place);
      if (!this.#precedes(child, lease, deadline)) break;
      this.#put(place, this.#leases[child]!, this.#deadlines[child]!);
      place = child;
    }
    this.#put(place, lease, deadline);
  }

  #earlierChildOf(place: number): number {
    const left = 2 * place + 1;
    const right = left + 1;
    if (right === this.#leases.length) return left;
    return this.#precedes(left, this.#leases[right]!, this.#deadlines[right]!) ? left : right;
  }

  /**
   * Whether the lease at the heap index `place` may come before `other`. Equal deadlines, which are common after a
   * restart, are ordered by the log index of the last renewal.
   */
  #precedes(place: number, other: Lease, otherDeadline: number): boolean {
    const deadline = this.#deadlines[place]!;
    if (deadline !== otherDeadline) return deadline < otherDeadline;
    return this.#leases[place]!.renewal <= other.renewal;
  }

  #put(place: number, lease: Lease, deadline: number): void {
    this.#leases[place] = lease;
    this.#deadlines[place] = deadline;
    lease.queuePlace = place;
  }
}
