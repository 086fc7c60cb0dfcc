import { expect, test } from '@jest/globals';
import { storageSuite } from '../testing/index.js';
import { MemoryStorage } from './storage.js';

storageSuite({
  name: 'MemoryStorage',
  test,
  place: () => ({ open: async () => new MemoryStorage() }),
  survives: 'nothing',
});

test('a reopened storage is the same disk, with the writes in flight and none that came later', () => {
  const first = new MemoryStorage();
  first.write([{ key: 'before', value: Uint8Array.of(1) }], () => {});
  const second = new MemoryStorage(first);
  first.write([{ key: 'after', value: Uint8Array.of(2) }], () => {});
  expect([second.get('before'), second.get('after'), second.lastNumber]).toEqual([Uint8Array.of(1), undefined, 1]);
  expect(second.opening).toMatchObject({ disk: first.opening.disk, recovered: 1 });
  expect(second.opening.incarnation).not.toBe(first.opening.incarnation);
});
