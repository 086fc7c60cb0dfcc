// A lease in the replicated state. Each write with a `ttl` has its own, so a store may have as many leases as keys.
import type { Cohort } from './lease-ages.js';

export interface Lease {
  readonly id: bigint;
  /** In seconds. */
  readonly ttl: number;
  /** The index of the command that granted or last renewed it. */
  renewal: number;
  readonly keys: Set<string>;
  /** At least so many milliseconds had passed since that command when the last `age` command was submitted. */
  ageMs?: number;
  /** It ends with its last key, or some time after that. */
  isBound?: boolean;
  /** @internal The leases with which this one ages. A lease in the copy of an import has none, and does not age. */
  cohort?: Cohort | undefined;
  /** @internal When this server applied the renewal, by its `LeaseClock`. This field is not replicated. */
  renewedAt?: number | undefined;
  /** @internal The lease's place in this server's `DeadlineQueue`. This field is not replicated. */
  queuePlace?: number | undefined;
}

/** Makes its set of keys only when that is needed. Most leases have one key, and a set is larger than the rest of a lease. */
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
  /** The age beyond that of the cohort, which a snapshot has brought. */
  #ownAgeMs = 0;
  /** The set, or until there is one, the only key. */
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
