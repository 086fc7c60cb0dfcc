// Which value a registration puts back.
import { expect, test } from '@jest/globals';
import { startStore } from '../../../test/store.js';
import type { FullKv } from '../../protocol/api.js';

const key = 'web/1';

async function setUp() {
  const { store, kv, other } = await startStore(1);
  await kv.register(key, 'up', { ttl: 10 });
  const valueAfter = async (ms: number) => {
    await store.advance(ms);
    return (await other.get(key))?.value;
  };
  return { store, kv, other, valueAfter };
}

test.each([
  ['after it has gone under the lease', 100],
  ['at once', undefined],
])("another client's value that is deleted %s gives way to the registered one", async (_, pauseMs) => {
  const { store, kv, other, valueAfter } = await setUp();
  kv.faults.delay(10);
  await other.put(key, 'maintenance');
  if (pauseMs) await store.advance(pauseMs);
  await other.delete(key);
  expect(await valueAfter(500)).toBe('up');
});

test.each<[string, (kv: FullKv) => Promise<unknown>, string]>([
  ['a put', (kv) => kv.put(key, 'own'), 'own'],
  ['a put under its lease', async (kv) => kv.put(key, 'own', { lease: (await kv.get(key))!.lease }), 'own'],
  ['a swap', (kv) => kv.compareAndSet(key, 'up', 'own'), 'own'],
  ['a swap that has failed', (kv) => kv.compareAndSet(key, 'down', 'own'), 'up'],
  ['a transaction', (kv) => kv.transaction({ if: [{ key, version: 0 }], else: [{ put: key, value: 'own' }] }), 'own'],
  ['a put of another key', (kv) => kv.put(`${key}/more`, 'own'), 'up'],
])(
  'after %s by the registering client, its last value returns when an override is deleted',
  async (_, write, value) => {
    const { kv, other, valueAfter } = await setUp();
    await write(kv);
    for (const deleter of [other, kv]) {
      await other.put(key, 'maintenance');
      expect(await valueAfter(100)).toBe('maintenance');
      await deleter.delete(key);
      expect(await valueAfter(100)).toBe(value);
    }
  },
);

test.each<[string, (kv: FullKv) => Promise<unknown>]>([
  ['by its key', (kv) => kv.delete(key)],
  ['by a prefix', (kv) => kv.delete('web/', { prefix: true })],
  ['in a swap', (kv) => kv.compareAndSet(key, 'draining', undefined)],
])('a client that deletes its own update %s withdraws it, and no other client can', async (_, remove) => {
  const { kv, other, valueAfter } = await setUp();
  await kv.put(key, 'draining');
  await remove(other);
  expect(await valueAfter(100)).toBe('draining');
  await remove(kv);
  expect(await valueAfter(100)).toBe('up');
});

test('an override that was deleted does not return after an outage', async () => {
  const { kv, other, valueAfter } = await setUp();
  await other.put(key, 'maintenance');
  await valueAfter(100);
  await other.delete(key);
  await valueAfter(100);
  kv.faults.cut();
  expect(await valueAfter(12_000)).toBeUndefined();
  kv.faults.heal();
  expect(await valueAfter(2_000)).toBe('up');
});

test("an override does not return after a successor's key has ended", async () => {
  const { other, valueAfter } = await setUp();
  await other.put(key, 'maintenance');
  await valueAfter(100);
  const successor = await other.register(key, 'new');
  await successor.close();
  expect(await valueAfter(100)).toBe('up');
});
