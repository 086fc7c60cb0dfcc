// etcd 3.7 answers a range with `keysOnly` from its index, which does not have the leases of the keys.
import type { CallOptions } from '@synod/replica';
import { pb, type Backend, type KeyValue } from './protocol.js';
import { rangeOf } from './requests.js';

/**
 * Fills in the leases of keys that were read with `keysOnly`. Does nothing if any key has a lease, because the server
 * then does not omit leases. Otherwise reads the keys again, sorted by value. That makes etcd load the full records,
 * although it still sends no values.
 */
export async function addLeases(
  backend: Pick<Backend, 'call'>,
  kvs: readonly KeyValue[],
  { revision, serializable }: pb.RangeRequest,
  options: CallOptions,
): Promise<void> {
  const hasLeases = kvs.some(({ lease }) => lease !== 0n);
  if (hasLeases || kvs.length === 0) return;
  const keys = kvs.map(({ key }) => key).sort((a, b) => a.compare(b));
  const span = { key: keys[0]!, rangeEnd: Buffer.concat([keys.at(-1)!, Buffer.of(0)]) };
  // If the list was sorted by a revision, its span of keys can include many unlisted ones. Revision bounds filter those
  // out.
  const created = boundsOf(kvs.map(({ createRevision }) => createRevision));
  const modified = boundsOf(kvs.map(({ modRevision }) => modRevision));
  const request = rangeOf(span, {
    revision,
    serializable,
    keysOnly: true,
    sortTarget: pb.RangeRequest_SortTarget.VALUE,
    sortOrder: pb.RangeRequest_SortOrder.ASCEND,
    minCreateRevision: created.min,
    maxCreateRevision: created.max,
    minModRevision: modified.min,
    maxModRevision: modified.max,
  });
  const response = await backend.call('range', request, options);
  const leases = new Map(response.kvs.map(({ key, lease }) => [key.toString('latin1'), lease]));
  for (const kv of kvs) kv.lease = leases.get(kv.key.toString('latin1')) ?? 0n;
}

function boundsOf(revisions: readonly bigint[]): { min: bigint; max: bigint } {
  return {
    min: revisions.reduce((least, each) => (each < least ? each : least)),
    max: revisions.reduce((most, each) => (each > most ? each : most)),
  };
}
