// Leases on a server whose own process was blocked.
import { afterEach, expect, jest, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { startTestCluster } from '@synod/replica/testing';
import { KvClient } from '../client/kv-client.js';
import { defineJob } from '../define-job.js';
import { withJobs } from '../jobs/client-jobs.js';
import { commandCodec } from '../store/commands.js';
import { KvNode } from './kv-node.js';

const stops: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

/** A single-node store with a client in its process. In a `stall`, time passes for them and no timer runs. */
async function start() {
  const clock = new TestClock();
  let skippedMs = 0;
  const ownClock = {
    now: () => clock.now() + skippedMs,
    at: (time: number, task: () => void) => clock.at(time - skippedMs, task),
    soon: (task: () => void) => clock.soon(task),
  };
  const machine = (id: string) => new KvNode({ cluster: 'test', id, clock: ownClock, keepRevisions: 100_000 });
  const cluster = await clock.advanceUntil(startTestCluster({ machine, clock, codec: commandCodec, servers: 1 }));
  stops.push(() => cluster.stop());
  const node = cluster.machine('S1');
  node.attach(cluster.replica('S1'));
  await clock.advance(1_000);
  const kv = new KvClient(
    node.backend(async () => {}),
    undefined,
    ownClock,
  );
  const { ID } = await node.call('leaseGrant', { ID: 0n, TTL: 10n }, {});
  const stall = (ms: number): void => {
    skippedMs += ms;
  };
  const isAlive = async () => (await kv.timeToLive(ID)) !== undefined;
  return { clock, node, kv, stall, isAlive, renew: () => node.call('leaseKeepAlive', { ID }, {}) };
}

test('the lease of another process can be renewed for a moment after a stall', async () => {
  const { clock, stall, isAlive, renew } = await start();
  stall(13_000);
  await clock.advance(1_500);
  expect(await renew()).toMatchObject({ TTL: 10n });
  await clock.advance(9_000);
  expect(await isAlive()).toBe(true);
});

test('the lease of a dead process ends after that moment, also if the stalls go on', async () => {
  const { clock, stall, isAlive } = await start();
  for (let stalls = 0; stalls < 5; stalls++) {
    expect(await isAlive()).toBe(true);
    stall(13_000);
    await clock.advance(500);
  }
  await clock.advance(500);
  expect(await isAlive()).toBe(false);
});

test('the guard of the process that has blocked the store fails, and a key with a `ttl` is gone', async () => {
  const { kv, stall } = await start();
  await kv.put('cached', '', { ttl: 10 });
  let isGuarded: boolean | undefined;
  const blocking = kv.lock('dump', async ({ guard }) => {
    stall(13_000);
    isGuarded = (await kv.transaction({ if: [guard] })).succeeded;
  });
  await expect(blocking).rejects.toMatchObject({ code: 'lock_lost' });
  expect([isGuarded, await kv.get('cached')]).toEqual([false, undefined]);
});

test('a stall does not keep the record of a run beyond its `keep`', async () => {
  const { clock, kv, stall } = await start();
  await clock.advanceUntil(defineJob(withJobs(kv), 'mail', () => 'sent', { keep: 10 }).run('monday'));
  stall(9_000);
  expect(await kv.get('run-once/ended/mail/monday')).toBeDefined();
  stall(1_100);
  expect(await kv.get('run-once/ended/mail/monday')).toBeUndefined();
});

test('a stall does not keep the record of a run whose lease is not bound', async () => {
  const { node, kv, stall } = await start();
  const { ID } = await node.call('leaseGrant', { ID: 0n, TTL: 10n }, {});
  // The server binds the leases of transactions, and not those of puts.
  await kv.put('run-once/ended/mail/monday', '', { lease: ID });
  stall(13_000);
  expect(await kv.get('run-once/ended/mail/monday')).toBeUndefined();
});

test('a stall does not extend the lease of a deleted record, but still that of a key of another process', async () => {
  const { clock, node, kv, stall } = await start();
  const { ID: renewed } = await node.call('leaseGrant', { ID: 0n, TTL: 10n }, {});
  await kv.put('run-once/job-lock/other/1', '', { lease: renewed });
  await clock.advanceUntil(defineJob(withJobs(kv), 'mail', () => 'sent', { keep: 10 }).run('monday'));
  const { lease: emptied } = (await kv.get('run-once/ended/mail/monday'))!;
  await kv.delete('run-once/ended/mail/monday');
  stall(13_000);
  const leases = await kv.leases();
  expect(leases).toContain(renewed);
  expect(leases).not.toContain(emptied);
});

test('a key expires once, and neither that nor a stall makes the server walk over its leases', async () => {
  const { clock, node, kv, stall } = await start();
  const walks = jest.spyOn(node.machine.state.leases, 'values');
  const applied = jest.spyOn(node.machine, 'apply');
  await kv.put('cached', '', { ttl: 2 });
  stall(500);
  await clock.advance(3_000);
  expect(await kv.get('cached')).toBeUndefined();
  expect(applied.mock.calls.filter(([{ type }]) => type === 'expire')).toHaveLength(1);
  expect(walks).not.toHaveBeenCalled();
});
