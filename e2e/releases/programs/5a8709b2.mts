// Uses of the types of 0.4.0. This file is only compiled.
import { connect } from '@synod/client';
import { openKv, runOnce, type FullKv, type Kv } from '@synod/kv';
import { startReplica, type FullPosition, type ReplicaOptions } from '@synod/replica';

const place = { cluster: 'c', id: 'S1', dataDirectory: 'd' };

// A job runs once on a shared store, and its task reads the lock.
const shared = await openKv({ dataDirectory: 'd', shared: true });
const outcome = await runOnce(shared, 'invoices', ({ token, signal }) => (signal.aborted ? 0 : token), { keep: 60 });
export const hasRun: boolean = outcome.ran;
await shared.close({ graceMs: 1_000 });

// A variable that `openKv` has filled takes any `Kv`, and the later methods are called without a check.
declare const fake: Kv;
let kv: FullKv = await openKv({ endpoints: 'localhost:2379' });
await kv.register('a', 'b');
kv = fake;
export const revokeArguments: Parameters<FullKv['revoke']> = [1n];

// `apply` gets a full position, and is called with a part of one.
const options: ReplicaOptions<string, FullPosition> = { ...place, servers: undefined, apply: (_, at) => ({ ...at }) };
options.apply('a', { height: 1, last: true });
export const fullPosition = (position: Parameters<typeof options.apply>[1]): FullPosition => position;
await startReplica(options);

// A statement has a period, and its movements have times.
const { ledger } = connect({ servers: ['localhost:7001'] });
for await (const { time } of ledger.statement('alice', { since: new Date(0), requireMajority: true })) {
  console.log(time?.toFixed());
}
