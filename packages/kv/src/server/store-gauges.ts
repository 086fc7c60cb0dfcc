import type { Gauge } from '@synod/server/internal/gauges';
import type { KvNode } from '../node/kv-node.js';
import { Revisions } from '../store/revisions.js';

/** The metrics of this server's copy of the store. Their cost does not depend on its size. */
export function storeGauges({ machine, index, quotaBytes }: KvNode): Gauge[] {
  const { store, leases } = machine.state;
  return [
    { name: 'kv_used_bytes', help: 'The size of the keys, their history and the leases', value: machine.bytes },
    { name: 'kv_quota_bytes', help: 'The size above which this server refuses writes', value: quotaBytes },
    { name: 'kv_keys', help: 'Keys at the current revision', value: Revisions.indexOf(store).liveKeys },
    { name: 'kv_revision', help: 'The revision that this server has applied', value: store.revision },
    { name: 'kv_leases', help: 'Leases that have not ended', value: leases.size },
    { name: 'kv_watchers', help: 'Watchers on this server, including those of locks', value: index.size },
  ];
}
