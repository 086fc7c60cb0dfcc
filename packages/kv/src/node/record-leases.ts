// Finds the leases of ended runs' records that need the command `bind`. Without it, such a lease would outlast a
// deleted record for the whole of the job's `keep`.
import { jobPrefixes } from '../protocol/job-keys.js';
import { endsWithKey } from '../protocol/key-leases.js';
import { spanOf, type pb } from '../protocol/protocol.js';
import { keysOf } from '../protocol/requests.js';
import type { State } from '../store/state.js';

/** The most `bind` commands to submit together, so that the requests of clients get their turns in between. */
const bindsAtOnce = 1_000;

/** The leases under which a transaction puts records, except those that were bound at their grant. */
export function unmarkedRecordLeasesOf({ success }: pb.TxnRequest): bigint[] {
  const leases: bigint[] = [];
  for (const { request: step } of success) {
    if (step?.$case !== 'requestPut') continue;
    const { key, lease } = step.value;
    const isBoundAtGrant = endsWithKey(lease);
    if (!isBoundAtGrant && endsWithKey(lease, key)) leases.push(lease);
  }
  return leases;
}

/**
 * Binds the leases of the records that an import has copied. The import itself binds only the leases with a mark in
 * their id. Rejects at the first failure.
 */
export async function bindImportedRecords(state: State, bind: (lease: bigint) => unknown): Promise<void> {
  const leases = unboundRecordLeasesIn(state);
  for (let at = 0; at < leases.length; at += bindsAtOnce) {
    await Promise.all(leases.slice(at, at + bindsAtOnce).map(bind));
  }
}

function unboundRecordLeasesIn({ store, leases }: State): bigint[] {
  const unbound: bigint[] = [];
  store.forEach(spanOf(keysOf(jobPrefixes.ended, true)), store.revision, ({ key, lease }) => {
    if (endsWithKey(lease, key) && !leases.get(lease)?.isBound) unbound.push(lease);
  });
  return unbound;
}
