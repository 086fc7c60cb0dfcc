// The parts that an import into Synod and one into etcd have in common.
//
// Both read the source at one revision. The user must have stopped its writers, but keys with a lease, such as the
// records of jobs, may go on expiring for days. So both leave out the keys whose lease has ended, and check at the end
// that nothing else has changed.
import { SynodError } from '@synod/kernel';
import { fieldsOf, withoutOutcome } from '@synod/kernel/internal/error-fields';
import { keysOf, rangeOf, revisionOf } from '../protocol/requests.js';
import { scan } from '../protocol/scans.js';
import type { Backend, KeyValue } from '../protocol/protocol.js';
import { overheadBytes } from '../store/revisions.js';

/** The approximate size of the keys and values that an import sends to the target in one request. */
export const stepBytes: number = 512 << 10;

export interface Imported {
  readonly keys: number;
  readonly leases: number;
  readonly sourceRevision: number;
  readonly revision: number;
}

type Stage = 'revisions raised' | 'leases copied' | 'keys copied' | 'keys verified';

export type OnProgress = (what: Stage, done: number, total: number) => void;

export interface ImportListener {
  readonly progress: OnProgress;
  /** Gets a notice for the user when the import continues, but will take longer than expected. */
  readonly advice: (text: string) => void;
}

/**
 * Returns an error's message without the part that says whether the call took effect, which concerns only that one
 * call.
 */
export function reasonOf(error: Error): string {
  return fieldsOf(error).problem ?? withoutOutcome(error);
}

export function bytesOf({ key, value }: KeyValue): number {
  return key.length + value.length + overheadBytes;
}

export function nameOf({ key }: KeyValue): string {
  return key.toString('latin1');
}

export type Store = Pick<Backend, 'call'>;

export async function hasLease(store: Store, id: bigint): Promise<boolean> {
  const { grantedTTL } = await store.call('leaseTimeToLive', { ID: id, keys: false }, {});
  return grantedTTL > 0n;
}

/** The changes of the source since it was read. */
export interface Expiries {
  /** The source's latest revision, which the target's must exceed. */
  readonly revision: number;
  /** The leases that have ended and taken keys with them. */
  readonly leases: ReadonlySet<bigint>;
  /**
   * The error with which the import must fail, if the source has changed in any other way than by the end of leases.
   */
  readonly refusal: SynodError | undefined;
}

/**
 * Finds what has expired in the source since the revision `readAt`. The end of a lease with keys takes exactly one revision, so
 * any further revision shows a write.
 *
 * @param leasesByKey - The lease of each key that had one at `readAt`, by `nameOf`.
 */
export async function expiriesSince(
  source: Store,
  readAt: number,
  leasesByKey: ReadonlyMap<string, bigint>,
): Promise<Expiries> {
  const allKeys = keysOf('', true);
  const latest = revisionOf(await source.call('range', rangeOf(allKeys, { countOnly: true }), {}));
  if (latest === readAt) return { revision: readAt, leases: new Set(), refusal: undefined };

  const { kvs: names, revision } = await scan(source, rangeOf(allKeys, { keysOnly: true }), {}, nameOf);
  const gone = new Map(leasesByKey);
  for (const name of names) gone.delete(name);
  const leases = new Set(gone.values());
  let isWritten = revision !== readAt + leases.size;
  // If a key is gone and its lease is not, somebody has deleted the key.
  for (const id of leases) isWritten ||= await hasLease(source, id);
  const problem = `the source's revision moved from ${readAt} to ${revision}: stop its writers`;
  return { revision, leases, refusal: isWritten ? new SynodError('refused', problem) : undefined };
}
