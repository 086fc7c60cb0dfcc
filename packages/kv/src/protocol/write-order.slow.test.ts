// Writes that one client begins in a row take effect in that order.
import { expect, test } from '@jest/globals';
import { drawIndex, seededRandom } from '@synod/simulator';
import { startCluster } from '../../test/cluster.js';
import { startStore } from '../../test/store.js';
import type { Kv } from './api.js';

const valueOf = (bytes: number) => Buffer.alloc(bytes);
/** Each resolves to its revision. */
const writes: ((kv: Kv) => Promise<number>)[] = [
  (kv) => kv.put('small', ''),
  (kv) => kv.put('small', '', { ttl: 600 }),
  (kv) => kv.put('medium', valueOf(3_000)),
  (kv) => kv.put('medium', valueOf(40_000)),
  (kv) => kv.put('large', valueOf(200_000)),
  (kv) => kv.put('huge', valueOf(1_100_000)),
  // These return the value that they replace.
  async (kv) => (await kv.transaction({ then: [{ put: 'medium', value: valueOf(3_000) }] })).revision,
  async (kv) => (await kv.transaction({ then: [{ put: 'large', value: valueOf(100_000) }] })).revision,
];

function beginInARow(kv: Kv, seed: number) {
  const random = seededRandom(seed);
  return Promise.all(Array.from({ length: 30 }, () => writes[drawIndex(random, writes.length)]!(kv)));
}
const inOrder = Array.from({ length: 30 }, (_, i) => i + 2);

test.each([1, 2, 3])(
  'writes of any size keep their order on a network that delays at random (seed %d)',
  async (seed) => {
    const { store, kv } = await startStore(1);
    kv.faults.delay(1, 50);
    expect(await store.advanceUntil(beginInARow(kv, seed))).toEqual(inOrder);
  },
);

test('writes keep their order in an embedded store', async () => {
  const { a } = await startCluster();
  expect(await beginInARow(a, 1)).toEqual(inOrder);
});

test('a write whose lease is refused does not hold up the next', async () => {
  const { kv } = await startStore(1);
  const results = await Promise.allSettled([kv.put('k', '', { ttl: 1e10 }), kv.put('k', '')]);
  expect(results).toMatchObject([{ reason: { code: 'invalid_argument' } }, { value: 2 }]);
});
