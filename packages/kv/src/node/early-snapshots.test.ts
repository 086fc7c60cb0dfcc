import { afterEach, expect, jest, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import type { ReplicaStatus } from '@synod/replica';
import { startTestCluster } from '@synod/replica/testing';
import { commandCodec } from '../store/commands.js';
import { EarlySnapshots } from './early-snapshots.js';
import { KvNode } from './kv-node.js';

const stops: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

test('a single-node store replaces a long log with a snapshot after a minute, and keeps a short one', async () => {
  const clock = new TestClock();
  const machine = (id: string) => new KvNode({ cluster: 'test', id, clock, keepRevisions: Infinity, isAlone: true });
  const options = { machine, clock, codec: commandCodec, servers: 1, snapshotEvery: 1_000_000 };
  const cluster = await clock.advanceUntil(startTestCluster(options));
  stops.push(() => cluster.stop());
  const replica = cluster.replica('S1');
  cluster.machine('S1').attach(replica);
  const submit = (length: number) =>
    clock.advanceUntil(Promise.all(Array.from({ length }, () => replica.submit({ type: 'bind', id: 1n }))));

  await submit(10_000);
  await clock.advance(30_000);
  expect(replica.status().snapshot).toBeUndefined();
  await clock.advance(31_000);
  const { index, snapshot } = replica.status();
  expect(snapshot?.index).toBe(index);

  await submit(100);
  await clock.advance(61_000);
  expect(replica.status().snapshot).toEqual(snapshot);
});

test('a larger store waits longer and for a longer log, and waits again after a failure', async () => {
  const clock = new TestClock();
  const take = jest.fn(() => Promise.reject(new Error('the disk is full')));
  const snapshots = new EarlySnapshots(clock, take);
  const attemptsAfter = async (ms: number, index: number) => {
    await clock.advance(ms);
    snapshots.takeIfDue({ index } as ReplicaStatus, 100 << 20);
    return take.mock.calls.length;
  };
  expect(await attemptsAfter(199_000, 25_000)).toBe(0);
  expect(await attemptsAfter(1_000, 24_999)).toBe(0);
  expect(await attemptsAfter(0, 25_000)).toBe(1);
  expect(await attemptsAfter(199_000, 25_000)).toBe(1);
  expect(await attemptsAfter(1_000, 25_000)).toBe(2);
});
