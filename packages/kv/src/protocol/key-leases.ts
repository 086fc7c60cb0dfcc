// Tells the leases that serve only one key from those that a holder renews.
import { jobPrefixes, startsWith } from './job-keys.js';
import { isTtlLease } from './protocol.js';

/**
 * Whether a lease exists only to let a key expire. No process waits to renew such a lease, and it should end when the
 * key is deleted. There are two kinds:
 *
 * - The lease of a write with `ttl` has a mark in its id.
 * - The lease of an ended run's record may lack that mark (see `TtlLeases.withPipelinedGrant`), so only its key shows it.
 *
 * The state machine knows only the first kind, and must stay so, because every release must get the same state from the
 * same log. A server tells it of the second kind with the command `bind` (see node/record-leases.ts).
 *
 * @param key - A key under the lease, if one is known: its bytes, or those as a Latin-1 string.
 */
export function endsWithKey(lease: bigint, key?: Buffer | string): boolean {
  if (isTtlLease(lease)) return true;
  if (lease === 0n || key === undefined) return false;
  return typeof key === 'string' ? key.startsWith(jobPrefixes.ended) : startsWith(key, jobPrefixes.ended);
}
