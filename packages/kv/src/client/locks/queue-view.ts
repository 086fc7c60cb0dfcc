// Decides who holds a lock, from one read of its queue and the watch events after it. Mutual exclusion rests on this
// decision. The file does no IO.
import { EventType, type Event, type KeyValue } from '../../protocol/protocol.js';
import { formerLeaseOf, isQueued, permitsOf } from './queue.js';

/** A contender's place in the queue of a lock. */
export interface Place {
  readonly key: string;
  /** The create revision of the key. */
  readonly token: number;
  readonly permits: number;
}

/**
 * Whether a contender holds the lock or waits. `gone`: its key was deleted, or written without its lease. `unknown`:
 * the view has too little of the queue to tell.
 */
export type QueueStanding = 'holds' | 'waits' | 'gone' | 'unknown';

/** The oldest keys below the name of a lock, at one revision and in the order of their creation. */
export interface QueueListing {
  readonly kvs: readonly KeyValue[];
  readonly revision: number;
  /** Whether the listing has the whole queue. */
  readonly isWhole: boolean;
  /**
   * Whether the values were read, which hold the permits. Without them every contender counts as exclusive, which gives
   * the right answer only for an exclusive waiter.
   */
  readonly hasValues: boolean;
}

/**
 * The front of a lock's queue, built from one read and the gapless events after it. A contender's `permits` is the most
 * holders that it allows, itself included. It holds the lock once the number of older contenders is below both its own
 * `permits` and the smallest of theirs. No older key can appear, so a holder need not be checked again, and an event
 * needs no search through the queue.
 */
export class QueueView {
  readonly isWhole: boolean;
  readonly hasValues: boolean;
  /**
   * The contenders' keys that somebody has rewritten without their lease, each with that lease. They still block
   * others, because their tasks may run until the lease ends.
   */
  readonly offLease = new Map<string, bigint>();
  readonly #name: string;
  /** The contenders that hold the lock, by key and oldest first. `#waiters` has the others in the same form. */
  readonly #holders = new Map<string, Place>();
  readonly #waiters = new Map<string, Place>();
  /** For each value of `permits`, the number of current holders that have it. */
  readonly #holdersByPermits = new Map<number, number>();
  #revision: number;
  /** The view knows all keys up to this create revision. */
  #horizon: number;

  /**
   * `lastToken` is the token of a contender whose key was put before the read. If a whole listing lacks that key, it is
   * gone.
   */
  constructor(name: string, listing: QueueListing, lastToken: number) {
    const { kvs, revision, isWhole } = listing;
    this.isWhole = isWhole;
    this.hasValues = listing.hasValues;
    this.#name = name;
    this.#revision = revision;
    this.#horizon = isWhole ? Math.max(revision, lastToken) : Number(kvs.at(-1)!.createRevision);
    for (const kv of kvs) this.#append(kv);
    this.#promote();
  }

  get revision(): number {
    return this.#revision;
  }

  /** The number of contenders in the view. */
  get size(): number {
    return this.#holders.size + this.#waiters.size;
  }

  covers({ token }: Place): boolean {
    return token <= this.#horizon;
  }

  standingOf(place: Place): QueueStanding {
    if (!this.covers(place)) {
      // The view has the whole queue, but from before this key was put. The contenders in it may have left since.
      if (this.isWhole) return 'unknown';
      return this.#waiters.size === 0 && this.#hasRoomFor(place) ? 'unknown' : 'waits';
    }
    if (this.#find(place.key)?.token !== place.token || this.offLease.has(place.key)) return 'gone';
    return this.#holders.has(place.key) ? 'holds' : 'waits';
  }

  /** The known contenders before a place whose keys are under their leases, oldest first. */
  ahead({ token }: Place): Place[] {
    const older: Place[] = [];
    for (const group of [this.#holders, this.#waiters]) {
      for (const place of group.values()) {
        if (place.token >= token) return older;
        if (!this.offLease.has(place.key)) older.push(place);
      }
    }
    return older;
  }

  /**
   * Applies watch events, which must be whole revisions. Returns `outdated` if a write may have changed the role of an
   * existing key in the queue, for example by detaching a contender's lease. The queue must then be read again.
   */
  apply(events: readonly Event[]): 'current' | 'outdated' {
    const known = this.#revision;
    for (const event of events) {
      const kv = event.kv!;
      if (kv.modRevision <= known) continue;
      this.#revision = Number(kv.modRevision);
      if (this.isWhole) this.#horizon = Math.max(this.#horizon, this.#revision);
      if (event.type === EventType.DELETE) this.remove(kv.key.toString());
      else if (kv.createRevision > this.#horizon) continue;
      else if (kv.createRevision === kv.modRevision) this.#append(kv);
      else if (!this.#keepsItsRole(kv)) return 'outdated';
    }
    this.#promote();
    return 'current';
  }

  remove(key: string): void {
    const holder = this.#holders.get(key);
    if (holder) this.#countHolder(holder, -1);
    this.#holders.delete(key);
    this.#waiters.delete(key);
    this.offLease.delete(key);
    this.#promote();
  }

  #append(kv: KeyValue): void {
    const key = kv.key.toString();
    if (!isQueued(this.#name, kv)) {
      const lease = formerLeaseOf(this.#name, kv);
      if (lease === undefined) return;
      this.offLease.set(key, lease);
    }
    this.#waiters.set(key, { key, token: Number(kv.createRevision), permits: this.#permitsOf(kv) });
  }

  /** Whether a key that was written again is still the same contender, or still none. */
  #keepsItsRole(kv: KeyValue): boolean {
    const place = this.#find(kv.key.toString());
    if (!isQueued(this.#name, kv)) return !place && formerLeaseOf(this.#name, kv) === undefined;
    return place?.permits === this.#permitsOf(kv) && !this.offLease.has(place.key);
  }

  #promote(): void {
    for (const place of this.#waiters.values()) {
      if (!this.#hasRoomFor(place)) return;
      this.#waiters.delete(place.key);
      this.#holders.set(place.key, place);
      this.#countHolder(place, 1);
    }
  }

  #hasRoomFor({ permits }: Place): boolean {
    return this.#holders.size < Math.min(permits, ...this.#holdersByPermits.keys());
  }

  #countHolder({ permits }: Place, change: number): void {
    const count = (this.#holdersByPermits.get(permits) ?? 0) + change;
    if (count > 0) this.#holdersByPermits.set(permits, count);
    else this.#holdersByPermits.delete(permits);
  }

  #find(key: string): Place | undefined {
    return this.#holders.get(key) ?? this.#waiters.get(key);
  }

  #permitsOf(kv: KeyValue): number {
    return this.hasValues ? permitsOf(kv) : 1;
  }
}
