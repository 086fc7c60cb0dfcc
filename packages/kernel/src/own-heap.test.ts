import { expect, test } from '@jest/globals';
import { heapLimitWithin } from './own-heap.js';

const MiB = 2 ** 20;

test.each([
  ["V8's figure if nothing is set", { heap: 259 }, 259],
  ['the old generation, whatever the young one adds', { heap: 320, flags: '--max-old-space-size=128' }, 128],
  ['the last of two flags', { heap: 304, flags: '--max-old-space-size=128 --max_old_space_size=256' }, 256],
  ["V8's figure if the flag is 0", { heap: 259, flags: '--max-old-space-size=0' }, 259],
  ['no more than V8 has if NODE_OPTIONS was changed', { heap: 259, flags: '--max-old-space-size=4096' }, 259],
  ['what three semi-spaces leave', { heap: 448, flags: '--max-semi-space-size=64' }, 256],
  ["V8's figure if the semi-spaces cannot be its own", { heap: 131, flags: '--max-semi-space-size=64' }, 131],
  ["what a worker's young generation leaves", { heap: 176, workerYoungMiB: 48 }, 128],
])('the heap limit is %s', (_, given, expected) => {
  const { heap, ...settings } = { flags: '', ...given };
  expect(heapLimitWithin({ heapBytes: heap * MiB, ...settings })).toBe(expected * MiB);
});
