import assert from 'node:assert/strict';
import { createCipheriv } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import { random } from '../test/random.js';
import { TemporaryStore } from '../test/temporary-store.js';
import type { LevelStorage, LevelStorageOptions } from './level-storage.js';

interface Size {
  readonly rounds: number;
  /** Each round changes this many keys, most of which the previous two have changed too. */
  readonly keysPerRound: number;
  readonly valueBytes: number;
}

let store: TemporaryStore;
afterEach(() => store.remove());

/** A scan that is read a few entries at a time, and what the model held at its call. */
class SlowScan {
  readonly #entries: AsyncIterator<readonly [string, Uint8Array]>;
  readonly #expected: [string, Uint8Array][];

  constructor(storage: LevelStorage, model: Map<string, Uint8Array>, from: string) {
    this.#entries = storage.scan({ from, to: '~' })[Symbol.asyncIterator]();
    this.#expected = [...model].filter(([key]) => key >= from).sort(([a], [b]) => (a < b ? 1 : -1));
  }

  /** Returns whether it has ended. */
  async read(count: number) {
    for (let i = 0; i < count; i++) {
      const next = await this.#entries.next();
      const expected = this.#expected.pop();
      assert.equal(next.done ? undefined : next.value[0], expected?.[0]);
      if (next.done) return true;
      assert.ok(isSame(next.value[1], expected![1]), `a scan shows another value of ${expected![0]}`);
    }
    return false;
  }

  async leave() {
    await this.#entries.return?.();
  }
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined) {
  return a && b ? Buffer.compare(a, b) === 0 : a === b;
}

/** Returns how many compactions LevelDB has made, and how many scans have outlasted a checkpoint and ended. */
async function compareWithMap(seed: number, size: Size, options: Partial<LevelStorageOptions> = {}) {
  const below = random(seed);
  // Values are parts of this noise, which does not compress.
  const cipher = createCipheriv('aes-128-ctr', Buffer.alloc(16, seed), Buffer.alloc(16));
  const noise = cipher.update(Buffer.alloc(size.valueBytes * 64));
  const keyOf = (number: number) => `key/${(number * 7919) % 10_007}`;
  const model = new Map<string, Uint8Array>();
  const everWritten = new Set<string>();
  const counts = { compactions: 0, slowScans: 0, reopenings: 0 };
  store = new TemporaryStore(options);
  let storage = await store.open();
  let scans: SlowScan[] = [];

  async function close() {
    for (const scan of scans.splice(0)) counts.slowScans += Number(await scan.read(Infinity));
    await storage.close();
    const log = await readFile(join(await store.directory(), 'LOG'), 'utf8');
    counts.compactions += log.match(/Compacted /g)?.length ?? 0;
  }

  for (let round = 0; round < size.rounds; round++) {
    const batch = Array.from({ length: size.keysPerRound }, (_, i) => {
      const key = keyOf(Math.floor((round * size.keysPerRound) / 3) + i);
      const start = below(noise.length - 2 * size.valueBytes);
      const value = below(100) < 15 ? undefined : noise.subarray(start, start + below(2 * size.valueBytes));
      return { key, value };
    });
    for (const { key, value } of batch) {
      everWritten.add(key);
      if (value) model.set(key, value);
      else model.delete(key);
    }
    const written = new Promise((resolve) => storage.write(batch, resolve));
    // Scans begin before, during and after a checkpoint.
    if (scans.length === 0) scans.push(new SlowScan(storage, model, ''));
    const checkpoint = storage.checkpoint();
    if (below(100) < 20) scans.push(new SlowScan(storage, model, keyOf(below(10_007))));
    assert.equal(await written, undefined);
    await checkpoint;

    const unfinished: SlowScan[] = [];
    for (const scan of scans) {
      if (below(100) < 3) await scan.leave();
      else if (await scan.read(below(8))) counts.slowScans++;
      else unfinished.push(scan);
    }
    scans = unfinished;
    if (round % 35 === 34) {
      await close();
      storage = await store.open();
      counts.reopenings++;
    }
    for (const key of everWritten) {
      assert.ok(isSame(storage.get(key), model.get(key)), `seed ${seed}, round ${round}: ${key} has another value`);
    }
  }
  scans.push(new SlowScan(storage, model, ''));
  await close();
  return counts;
}

test('the store reads as a Map does, through overwrites, removals, slow scans, reopenings and compactions', async () => {
  const counts = await compareWithMap(1, { rounds: 40, keysPerRound: 21, valueBytes: 50_000 });
  expect(counts.compactions).toBeGreaterThan(1);
  expect(counts.slowScans).toBeGreaterThan(3);
  expect(counts.reopenings).toBe(1);
}, 120_000);

test.each<[number, Partial<LevelStorageOptions>, Size]>([
  [2, {}, { rounds: 60, keysPerRound: 99, valueBytes: 50_000 }],
  [3, { sequential: true }, { rounds: 60, keysPerRound: 99, valueBytes: 50_000 }],
  [4, { diskIo: 'async' }, { rounds: 60, keysPerRound: 600, valueBytes: 5_000 }],
  [5, { checkpointBytes: 1 << 20 }, { rounds: 60, keysPerRound: 600, valueBytes: 5_000 }],
])(
  'the store reads as a Map does over hundreds of megabytes: seed %i, %j (large)',
  async (seed, options, size) => {
    const counts = await compareWithMap(seed, size, options);
    expect(counts.compactions).toBeGreaterThan(10);
    expect(counts.slowScans).toBeGreaterThan(3);
  },
  600_000,
);
