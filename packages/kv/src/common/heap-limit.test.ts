import { expect, test } from '@jest/globals';
import { comfortableStoreBytes, largestStoreBytes, MiB } from './heap-limit.js';

test('a heap of 1 GiB holds 512 MiB, half of that comfortably, and the smallest one still some keys', () => {
  const heaps = [32, 128, 256, 512, 1_024, 2_048].map((heap) => heap * MiB);
  expect(heaps.map((heap) => largestStoreBytes(heap) / MiB)).toEqual([1, 42, 109, 244, 513, 1_052]);
  expect(heaps.map((heap) => comfortableStoreBytes(heap) / MiB)).toEqual([1, 21, 54, 122, 256, 526]);
});
