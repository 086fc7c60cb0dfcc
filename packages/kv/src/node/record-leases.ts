import { jobPrefixes, startsWith } from '../protocol/job-keys.js';
import { isTtlLease, type pb } from '../protocol/protocol.js';

/**
 * The leases under which a transaction puts the records of ended runs, if their ids do not mark them as those of a
 * `ttl` (see `TtlLeases.withPipelinedGrant`). Such a lease serves only its record, so it must end when that is deleted,
 * and not only after the job's `keep`.
 */
export function unmarkedRecordLeasesOf({ success }: pb.TxnRequest): bigint[] {
  const leases: bigint[] = [];
  for (const { request: step } of success) {
    if (step?.$case !== 'requestPut') continue;
    const { key, lease } = step.value;
    if (lease !== 0n && !isTtlLease(lease) && startsWith(key, jobPrefixes.ended)) leases.push(lease);
  }
  return leases;
}
