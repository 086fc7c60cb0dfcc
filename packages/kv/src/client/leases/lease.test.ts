import { expect, test } from '@jest/globals';
import { startCluster } from '../../../test/cluster.js';
import { sleep } from '../../common/clock.js';
import type { Backend } from '../../protocol/protocol.js';
import { ClientProcess } from '../../testing/client-process.js';
import { KvClient } from '../kv-client.js';

test('a key stays for its whole TTL, and is gone one upkeep later', async () => {
  const { clock, a, b } = await startCluster();
  await b.put('k', '', { ttl: 2 });
  await clock.advance(1_999);
  expect(await a.timeToLive((await a.get('k'))!.lease!)).toEqual({ ttl: 2, remaining: 0 });
  await clock.advance(102);
  expect([await a.get('k'), await a.leases()]).toEqual([undefined, []]);
});

test('a lease is renewed after each third of its TTL, and a renewal that fails is repeated', async () => {
  const { clock, a } = await startCluster();
  const [start, sentAt] = [clock.now(), [] as number[]];
  const call: Backend['call'] = async (method, request, options) => {
    if (method === 'leaseKeepAlive' && sentAt.push(Math.round(clock.now() - start)) === 2) throw new Error('lost');
    return a.backend.call(method, request, options);
  };
  await using kv = new KvClient({ ...a.backend, call }, undefined, clock);
  const lease = await kv.lease({ ttl: 3 });
  await clock.advance(3_100);
  expect(sentAt).toEqual([1_000, 2_000, 2_050, 3_000]);
  expect([lease.signal.aborted, await a.leases()]).toEqual([false, [lease.id]]);
});

test('a process that yields every tenth of the TTL keeps its lease, although a renewal takes six turns', async () => {
  const { clock, a } = await startCluster();
  const holder = new ClientProcess(clock, () => 0);
  const stepMs = 200;
  const call: Backend['call'] = async (method, request, options) => {
    if (method === 'leaseKeepAlive') await sleep(holder, 5.5 * stepMs);
    return a.backend.call(method, request, options);
  };
  await using kv = new KvClient({ ...a.backend, call }, undefined, holder);
  const lease = await kv.lease({ ttl: 2 });
  for (let step = 0; step < 30; step++) {
    holder.stall();
    await clock.advance(stepMs);
    holder.resume();
    await clock.advance(0);
  }
  expect([lease.signal.aborted, await a.leases()]).toEqual([false, [lease.id]]);
});

test('closing waits three seconds for a task that ignores its signal, whose lock then expires', async () => {
  const { clock, a, b } = await startCluster();
  await new Promise((begun) => void a.lock('x', () => new Promise(() => begun(undefined)), { ttl: 2 }));
  const start = clock.now();
  await clock.advanceUntil(a.close());
  expect(clock.now() - start).toBeCloseTo(3_000);
  expect(await b.holder('x')).toBeDefined();
  await clock.advance(2_101);
  expect(await b.holder('x')).toBeUndefined();
});
