// A lease in the replicated state. Each write with a `ttl` has its own, so a store may have as many leases as keys.
import type { Cohort } from './lease-ages.js';

export interface Lease {
  readonly id: bigint;
  /** The granted time to live, in seconds. */
  readonly ttl: number;
  /** The log index of the command that granted or last renewed the lease. */
  renewal: number;
  readonly keys: Set<string>;
  /**
   * A lower bound on the milliseconds between the lease's last renewal and the submission of the last `age` command.
   */
  ageMs?: number;
  /**
   * Whether the lease ends when it loses its last key, or some time after that. From feature level 2 on, this is set
   * for the leases of writes with `ttl`.
   */
  isBound?: boolean;
  /**
   * @internal The group of leases that were renewed in the same interval, from which `ageMs` is derived. A lease of an
   * unfinished import has none, and does not age.
   */
  cohort?: Cohort | undefined;
  /** @internal When this server applied the renewal, by its `LeaseClock`. This field is not replicated. */
  renewedAt?: number | undefined;
  /** @internal The lease's place in this server's `DeadlineQueue`. This field is not replicated. */
  queuePlace?: number | undefined;
}

/**
 * A lease that allocates its set of keys on demand. Most leases have one key, and a set is larger than the rest of a
 * lease.
 */
export class CompactLease implements Lease {
  readonly id: bigint;
  readonly ttl: number;
  renewal: number;
  isBound = false;
  /** @internal */
  cohort: Cohort | undefined = undefined;
  /** @internal */
  renewedAt: number | undefined = undefined;
  /** @internal */
  queuePlace: number | undefined = undefined;
  /**
   * The age that the lease had in the snapshot from which it was loaded; 0 if it was granted or renewed since. The age
   * of its cohort is added to this.
   */
  #ownAgeMs = 0;
  /** The attached keys: a set once one has been needed, and before that the only key, or undefined for none. */
  #keys: Set<string> | string | undefined;

  constructor(id: bigint, ttl: number, renewal: number) {
    this.id = id;
    this.ttl = ttl;
    this.renewal = renewal;
  }

  /** Has the effect of `lease.keys.add`, but makes no set for a first key. */
  static attach(lease: Lease, key: string): void {
    if (#keys in lease && lease.#keys === undefined) lease.#keys = key;
    else lease.keys.add(key);
  }

  get ageMs(): number {
    return this.#ownAgeMs + ageOf(this.cohort);
  }

  set ageMs(ms: number) {
    this.#ownAgeMs = ms - ageOf(this.cohort);
  }

  get keys(): Set<string> {
    if (typeof this.#keys === 'string') this.#keys = new Set<string>().add(this.#keys);
    this.#keys ??= new Set();
    return this.#keys;
  }
}

function ageOf(cohort: Cohort | undefined): number {
  return cohort ? cohort.ages.ageOf(cohort) : 0;
}
