import { expect, test } from '@jest/globals';
import { heapLimitWithin, MiB, safeStoreBytes } from './heap-limit.js';

test.each([
  ["V8's figure if nothing is set", { heap: 259 }, 259],
  ['the old generation, whatever the young one adds', { heap: 320, flags: '--max-old-space-size=128' }, 128],
  ['the last of two flags', { heap: 304, flags: '--max-old-space-size=128 --max_old_space_size=256' }, 256],
  ["V8's figure if the flag is 0", { heap: 259, flags: '--max-old-space-size=0' }, 259],
  ['no more than V8 has if NODE_OPTIONS was changed', { heap: 259, flags: '--max-old-space-size=4096' }, 259],
  ['what three semi-spaces leave', { heap: 448, flags: '--max-semi-space-size=64' }, 256],
  ["V8's figure if the semi-spaces cannot be its own", { heap: 131, flags: '--max-semi-space-size=64' }, 131],
  ["what a worker's young generation leaves", { heap: 176, workerYoungMiB: 48 }, 128],
  ['no more than the container has', { heap: 4_144, memory: 512, flags: '--max-old-space-size=4096' }, 512],
  ['the memory if there is no other', { heap: Infinity, memory: 8_192 }, 8_192],
])('the heap limit is %s', (_, given, expected) => {
  const { heap, memory, ...settings } = { memory: 16_384, flags: '', ...given };
  expect(heapLimitWithin({ heapBytes: heap * MiB, memoryBytes: memory * MiB, ...settings })).toBe(expected * MiB);
});

test('a heap of 2 GiB is safe for 512 MiB, and the smallest one still for some keys', () => {
  const safeMiB = [32, 128, 256, 512, 1_024, 2_048].map((heap) => safeStoreBytes(heap * MiB) / MiB);
  expect(safeMiB).toEqual([1, 21, 54, 122, 256, 526]);
});
