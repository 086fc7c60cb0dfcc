// Uses of the types of 0.3.0. This file is only compiled.
import { openKv, type Entry, type FullKv, type Holding, type Kv, type KvInstance } from '@synod/kv';
import { startReplica, type FullPosition, type Position, type ReplicaOptions } from '@synod/replica';

const place = { cluster: 'c', id: 'S1', dataDirectory: 'd' };

// The methods of `FullKv` and `Holding` are called without a check, and keep their types.
const kv: FullKv = await openKv({ endpoints: 'localhost:2379' });
export const plain: Kv = kv;
export const broken: Entry[] = await kv.breakLock('report');
await kv.lock('report', ({ setValue }) => setValue('busy'));
await kv.elect('leader', (holding: Holding) => holding.setValue('ready'));
for await (const holder of kv.observe('leader')) console.log(holder?.value);
export const registration: Awaited<ReturnType<FullKv['register']>> = await kv.register('a', 'b');
export const revokeArguments: Parameters<FullKv['revoke']> = [1n];
export const revoke = (part: Pick<FullKv, 'revoke'>) => part.revoke(1n);
export const wrapper: FullKv = { ...kv, revoke: (lease, options) => kv.revoke(lease, options) };
kv.register = () => Promise.reject(new Error('the store is down'));
export const bound = kv.revoke.bind(kv);
// @ts-expect-error -- a lease is no string
await kv.revoke('lease');
export const instance: KvInstance = await openKv({ ...place, address: 'a:1', discover: 'peers:1' });

// `apply` declares either kind of position, and is called with either.
const full: ReplicaOptions<string, number> = { ...place, apply: (_, { index }: FullPosition) => index };
const partial: ReplicaOptions<string, number> = {
  ...place,
  apply: (_, { index, height }: Position) => index ?? height,
};
export const applied: number = partial.apply('a', { height: 1, last: true });
export const machines: Pick<ReplicaOptions<unknown, unknown>, 'apply'>[] = [full, partial];
await startReplica({ ...full, version: 2, earlierVersions: [{ version: 1, apply: partial.apply }] });
await startReplica({ ...partial, earlierVersions: [{ version: 1, apply: (_, { height }) => height }] });
