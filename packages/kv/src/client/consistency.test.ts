// What a client's reads, watches and conditional writes may show.
import { EventEmitter, once } from 'node:events';
import { Metadata } from '@grpc/grpc-js';
import { expect, test } from '@jest/globals';
import { gate, startCluster } from '../../test/cluster.js';
import type { Kv } from '../protocol/api.js';
import { pb, type Backend } from '../protocol/protocol.js';
import { EtcdServices } from '../server/etcd-services.js';
import { KvClient } from './kv-client.js';
import { keysOf, txnOf } from '../protocol/requests.js';

test('no kind of read on a server that is cut off misses an earlier write', async () => {
  const { clock, cluster, a, c } = await startCluster();
  cluster.partition([c.id]);
  const revision = await a.put('k', 'new', { ttl: 600 });
  const lease = (await a.get('k'))!.lease!;
  const oneStale = txnOf({ then: [{ get: 'k' }, { get: 'k' }] });
  (oneStale.success[0]!.request!.value as pb.RangeRequest).serializable = true;
  const reads = Promise.all([
    c.get('k'),
    c.revision(),
    c.leases(),
    c.timeToLive(lease),
    c.node.call('txn', oneStale, {}),
    c.node.call('txn', txnOf({ if: [{ key: 'k', value: 'new' }] }), {}),
  ]);
  cluster.heal();
  const [entry, ...others] = await clock.advanceUntil(reads);
  expect(entry?.value).toBe('new');
  expect(others).toMatchObject([revision, [lease], { ttl: 600 }, { header: { revision: 2n } }, { succeeded: true }]);
});

test('a transaction that writes goes through the log, once it is checked', async () => {
  const { a, b } = await startCluster();
  const write = { put: 'k', value: '1' };
  await expect(a.transaction({ then: [write, write] })).rejects.toThrow('duplicate key');
  await a.transaction({ then: [write] });
  expect((await b.get('k'))?.version).toBe(1);
});

test('compareAndSet with an entry fails if the key was written since, even with the same value', async () => {
  const { a } = await startCluster();
  await a.put('k', 'same');
  const entry = await a.get('k');
  expect([await a.compareAndSet('k', entry, 'same'), await a.compareAndSet('k', entry, 'late')]).toEqual([true, false]);
});

test('the pages of a list show one revision, and each key once', async () => {
  const { clock, a } = await startCluster();
  const keys = Array.from({ length: 40 }, (_, i) => `k${10 + i}`);
  await a.transaction({ then: keys.map((key) => ({ put: key, value: '' })) });
  const call: Backend['call'] = (...request) => a.backend.call(...request).finally(() => a.delete('k49'));
  expect((await new KvClient({ ...a.backend, call }, undefined, clock).list('')).map(({ key }) => key)).toEqual(keys);
});

async function firstOf(watch: ReturnType<Kv['watch']>) {
  for await (const { revision } of watch) return revision;
}

test('a watch begins at `fromRevision`, or with the first change after its call', async () => {
  const { clock, a } = await startCluster();
  for (const value of ['2', '3', '4']) await a.put('k', value);
  expect(await firstOf(a.watch('k', { fromRevision: 3 }))).toBe(3);
  const mayRead = gate();
  const call: Backend['call'] = async (method, request, options) => {
    if (method === 'range') await mayRead;
    return a.backend.call(method, request, options);
  };
  const slow = new KvClient({ ...a.backend, call }, undefined, clock);
  const [first, written] = [firstOf(slow.watch('k')), slow.put('k', '5')];
  await clock.advance(0);
  mayRead.open();
  await written;
  expect(await clock.advanceUntil(first, 1_000)).toBe(5);
});

test('a server that is behind its watcher catches up before it reports progress', async () => {
  const { clock, cluster, a, c } = await startCluster();
  const etcd = new EtcdServices(c.node, 'http');
  cluster.partition([c.id]);
  const revision = BigInt(await a.put('k', ''));
  const call = new EventEmitter();
  const write = ({ watchId, header }: pb.WatchResponse) => {
    if (watchId === -1n) call.emit('progress', header!.revision);
  };
  const watch = etcd.services.find(({ name }) => name.endsWith('Watch'))!.implementation['watch']!;
  (watch as (call: object) => void)(Object.assign(call, { write, metadata: new Metadata() }));
  const progress = once(call, 'progress');
  const value = pb.WatchCreateRequest.create({ ...keysOf('k'), startRevision: revision + 1n });
  call.emit('data', { requestUnion: { $case: 'createRequest', value } });
  call.emit('data', { requestUnion: { $case: 'progressRequest', value: {} } });
  cluster.heal();
  expect(await clock.advanceUntil(progress)).toEqual([revision]);
});
