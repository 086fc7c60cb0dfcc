// A server whose heap cannot hold two stores drops its own before it restores a snapshot.
import { afterEach, expect, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { startTestCluster } from '@synod/replica/testing';
import { gate } from '../../test/cluster.js';
import { keysOf } from '../protocol/requests.js';
import { watchOf } from '../protocol/scans.js';
import { pb } from '../protocol/protocol.js';
import { commandCodec } from '../store/commands.js';
import { MiB } from '../common/heap-limit.js';
import { KvNode } from './kv-node.js';
import { WatchStream } from './watch-stream.js';

const stops: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

/** Lets a follower miss 100 writes. Resolves once it has begun to restore a snapshot, which then waits for `finish`. */
async function restoring(heapBytes: number) {
  const clock = new TestClock();
  const nodes = new Map<string, KvNode>();
  const begun = gate();
  const mayFinish = gate();
  async function* held(data: AsyncIterable<Uint8Array>) {
    begun.open();
    await mayFinish;
    yield* data;
  }
  const machine = (id: string) => {
    const node = new KvNode({ cluster: 'test', id, clock, keepRevisions: 100_000, heapBytes });
    nodes.set(id, node);
    const { apply, snapshot } = node;
    return { apply, snapshot, restore: (data: AsyncIterable<Uint8Array>) => node.restore(held(data)) };
  };
  const servers = ['S1', 'S2', 'S3'];
  const starting = startTestCluster({ machine, clock, codec: commandCodec, servers, snapshotEvery: 20 });
  const cluster = await clock.advanceUntil(starting);
  stops.push(() => cluster.stop());
  for (const [id, node] of nodes) node.attach(cluster.replica(id));
  const { id: leader } = await clock.advanceUntil(cluster.leader());
  const follower = leader === 'S3' ? 'S2' : 'S3';
  const put = (value: number) => {
    const request = pb.PutRequest.create({ ...keysOf('k'), value: Buffer.from(String(value)) });
    return clock.advanceUntil(nodes.get(leader)!.call('put', request, {}));
  };
  await put(0);
  await clock.advance(1_000);
  cluster.partition([follower]);
  await clock.advance(60_000);
  for (let value = 1; value <= 100; value++) await put(value);
  cluster.heal();
  await clock.advanceUntil(begun);
  return { clock, node: nodes.get(follower)!, finish: () => mayFinish.open() };
}

const staleRange = pb.RangeRequest.create({ ...keysOf('k'), serializable: true });
const staleTxn = pb.TxnRequest.create({ success: [{ request: { $case: 'requestRange', value: staleRange } }] });

test('a roomy server answers stale reads from its old store meanwhile', async () => {
  const { node, finish } = await restoring(4_096 * MiB);
  const { kvs } = await node.call('range', staleRange, {});
  expect(String(kvs[0]?.value)).toBe('0');
  finish();
});

test('a small server frees its keys, and its stale reads wait for the new ones', async () => {
  const { clock, node, finish } = await restoring(128 * MiB);
  expect([node.machine.bytes, node.index.store.bytes, node.header().revision]).toEqual([0, 0, 2n]);
  const reads = Promise.all([node.call('range', staleRange, {}), node.call('txn', staleTxn, {})]);
  await clock.advance(1_000);
  finish();
  const [range, txn] = await clock.advanceUntil(reads);
  expect(String(range.kvs[0]?.value)).toBe('100');
  expect(txn.responses[0]?.response?.value).toMatchObject({ count: 1n });
});

test('a stale read keeps its deadline while the store is dropped', async () => {
  const { clock, node, finish } = await restoring(128 * MiB);
  const read = node.call('range', staleRange, { timeoutMs: 500 });
  await expect(clock.advanceUntil(read)).rejects.toMatchObject({ code: 'deadline' });
  finish();
});

test('a watch that begins while the store is dropped misses no event', async () => {
  const { clock, node, finish } = await restoring(128 * MiB);
  const values: number[] = [];
  const stream = new WatchStream(node, {
    send({ events }, taken) {
      values.push(...events.map(({ kv }) => Number(String(kv?.value))));
      taken();
    },
  });
  stream.create(watchOf(keysOf('k'), 1));
  await clock.advance(1_000);
  finish();
  await clock.advance(1_000);
  expect(values).toEqual(Array.from({ length: 101 }, (_, value) => value));
});
