import { once } from 'node:events';
import { expect, test } from '@jest/globals';
import { contend, startStore } from '../../../test/store.js';
import { KvClient } from '../kv-client.js';

/** A client that has locked often enough to have so many spare leases. */
async function withSpares(count = 1, ttl = 10) {
  const started = await startStore(1);
  const { store, kv, other } = started;
  await kv.lock('first', () => {}, { ttl });
  await Promise.all(Array.from({ length: count }, (_, i) => kv.lock(`name ${i}`, () => {}, { ttl })));
  await store.advance(0);
  const spares = await other.leases();
  expect(spares).toHaveLength(count);
  return { ...started, spares };
}

test('a client that locks rarely has no lease between its locks', async () => {
  const { store, kv } = await startStore(1);
  for (let i = 0; i < 3; i++) {
    await kv.lock('x', () => {});
    expect(await kv.leases()).toEqual([]);
    await store.advance(5_001);
  }
});

test('a spare lease serves one lock, and only one with its TTL', async () => {
  const { kv, spares } = await withSpares();
  await Promise.all([3, 10, 10].map((ttl, i) => contend(kv, `x${i}`, { ttl }).begun));
  expect((await kv.list('x')).map(({ lease }) => lease === spares[0])).toEqual([false, true, false]);
});

test.each([
  ['from its grant, if that was just now', 50, 8_950],
  ['from a renewal, if it is older', 4_000, 9_000],
])('a lock counts the TTL of a spare lease %s', async (_, ageMs, trustedMs) => {
  const { store, kv, spares } = await withSpares();
  await store.advance(ageMs);
  const { signal } = await contend(kv, 'x', { ttl: 10 }).begun;
  expect((await kv.holder('x'))?.lease).toBe(spares[0]);
  kv.faults.cut();
  await store.advance(trustedMs - 2);
  expect(signal.aborted).toBe(false);
  await store.advanceUntil(once(signal, 'abort'), 4);
});

test.each(['five seconds pass', 'its client closes'])('a spare lease is revoked when %s', async (what) => {
  const { store, kv, other } = await withSpares(3, 600);
  await (what === 'its client closes' ? kv.close() : store.advance(5_002));
  expect(await other.leases()).toEqual([]);
});

test('a spare lease whose grant is in flight when its client closes is revoked', async () => {
  const { store, kv, other } = await withSpares(1, 600);
  const holder = contend(kv, 'x');
  await holder.begun;
  kv.faults.delay(100);
  void holder.release();
  await store.advance(1);
  await kv.close();
  expect(await other.leases()).toEqual([]);
});

test.each([0, 1_000])('a lock is taken without a pause if all spare leases were revoked %d ms before', async (ms) => {
  const { store, kv, other, spares } = await withSpares(5);
  for (const id of spares) await other.revoke(id);
  await store.advance(ms);
  const taken = kv.lock('x', () => 'taken', { timeoutMs: 0 });
  expect(await store.advanceUntil(taken, 1)).toBe('taken');
});

test('late copies of its requests do not bring back a lock that had a spare lease', async () => {
  const { store, kv, other } = await withSpares(1, 600);
  kv.faults.repeat(1_000);
  for (let i = 0; i < 3; i++) await kv.lock('x', () => {}, { ttl: 600 });
  const revision = await other.revision();
  await store.advance(1_100);
  expect([await other.list('x/'), await other.revision()]).toEqual([[], revision]);
});

test('in an outage, spare leases hold up the close of their client for half a second', async () => {
  const { store, kv } = await withSpares(3);
  kv.faults.cut();
  await expect(store.advanceUntil(KvClient.prototype.close.call(kv), 510)).resolves.toBeUndefined();
});

test('the calls of one client queue in their order, whether or not they find a spare lease', async () => {
  const { kv } = await withSpares(2);
  const order: number[] = [];
  await Promise.all([10, 17, 10, 10, 17].map((ttl, i) => kv.lock('x', () => order.push(i), { ttl })));
  expect(order).toEqual([0, 1, 2, 3, 4]);
});
