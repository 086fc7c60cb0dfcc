import { closeSync, fstatSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { withFullPool } from '../../test/full-pool.js';
import { content, put, TemporaryStore } from '../../test/temporary-store.js';
import { Stopwatch } from '../disk-time.js';
import { SyncedFile } from '../journal/synced-file.js';
import { diskThreads } from './disk-threads.js';
import { mostWriteBytes, type OpenedFile } from './thread-source.js';

let directory: string;
let store: TemporaryStore;
const descriptors: number[] = [];
beforeEach(() => {
  directory = temporaryDirectory();
  store = new TemporaryStore();
});
afterEach(async () => {
  jest.restoreAllMocks();
  await store.remove();
  for (const descriptor of descriptors.splice(0)) closeSync(descriptor);
});

function openFile(path: string): OpenedFile {
  const descriptor = openSync(path, 'w+');
  descriptors.push(descriptor);
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  return { path, descriptor, dev, ino };
}

/** Returns a function that lists the threads that have been given a request since. */
function watchThreads(): () => Worker[] {
  const ref = jest.spyOn(Worker.prototype, 'ref');
  return () => [...new Set(ref.mock.contexts as Worker[])];
}

const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

test.each(['async-writes', 'async'] as const)('with %s a store grows while the pool is full', async (diskIo) => {
  const storage = await store.open({ diskIo });
  const values = { small: '1', large: 'x'.repeat(600_000) };
  await withFullPool(directory, () => put(storage, values));
  expect(await content(await store.crash())).toEqual(values);
});

test('a single store on a quick disk uses no thread, although its journal grows and switches files', async () => {
  const threads = watchThreads();
  store = new TemporaryStore({}, (path, options) => new SyncedFile(path, { ...options, quickMs: Infinity }));
  const storage = await store.open();
  for (let round = 0; round < 3; round++) {
    await put(storage, { key: 'x'.repeat(600_000) });
    await storage.checkpoint();
  }
  expect(threads()).toEqual([]);
});

test('ten files share at most four threads, which start while the pool is full and end with the last file', async () => {
  const threads = watchThreads();
  const paths = Array.from({ length: 10 }, (_, i) => join(directory, String(i)));
  const files = paths.map((path) => new SyncedFile(path, { create: true, quickMs: 0 }));
  await withFullPool(directory, async () => {
    await Promise.all(files.map((file, i) => file.write(Buffer.from(paths[i]!), 0)));
  });
  expect(paths.map((path) => readFileSync(path, 'utf8'))).toEqual(paths);
  expect([1, 2, 3, 4]).toContain(threads().length);
  for (const file of files) file.close();
  await until(() => threads().every(({ threadId }) => threadId === -1));
});

test('a shorter write stores nothing of the longer one before it', async () => {
  const path = join(directory, 'file');
  const file = new SyncedFile(path, { create: true, quickMs: 0 });
  await file.write(Buffer.from('longer'), 0);
  await file.write(Buffer.from('ab'), 6);
  file.close();
  expect(readFileSync(path, 'utf8')).toBe('longerab');
});

test.each([0, mostWriteBytes, mostWriteBytes + 1, 2 * mostWriteBytes + 5])(
  'a write of %i bytes is stored whole, and at its offset',
  async (length) => {
    const path = join(directory, 'file');
    const file = new SyncedFile(path, { create: true, quickMs: 0 });
    // The pattern's length does not divide that of a piece, so no two pieces are alike.
    const bytes = Buffer.alloc(3 + length, 'pattern');
    await file.write(bytes.subarray(0, 3), 0);
    await file.write(bytes.subarray(3), 3);
    file.close();
    expect([file.size, readFileSync(path).equals(bytes)]).toEqual([bytes.length, true]);
  },
);

test('a thread keeps files apart that are written alternately, or that get the descriptor of a closed one', async () => {
  const paths = ['kept', 'closed', 'later'].map((name) => join(directory, name));
  const open = (path: string) => new SyncedFile(path, { create: true, quickMs: 0 });
  const kept = open(paths[0]!);
  const closed = open(paths[1]!);
  await kept.write(Buffer.from('a'), 0);
  await closed.write(Buffer.from('b'), 0);
  closed.close();
  const later = open(paths[2]!);
  await later.write(Buffer.from('c'), 0);
  await kept.write(Buffer.from('d'), 1);
  kept.close();
  later.close();
  expect(paths.map((path) => readFileSync(path, 'utf8'))).toEqual(['ad', 'b', 'c']);
});

test('a thread that dies during a write stops the store', async () => {
  const storage = await store.open({ diskIo: 'async-writes' });
  const { postMessage } = Worker.prototype as { postMessage: (this: Worker, message: unknown) => void };
  jest.spyOn(Worker.prototype, 'postMessage').mockImplementation(function (this: Worker, message: unknown) {
    const isWrite = Array.isArray(message);
    if (isWrite) void this.terminate();
    else postMessage.call(this, message);
  });
  const failure = { code: 'storage_failed', definite: false, message: expect.stringContaining('thread has died') };
  await expect(put(storage, { a: '1' })).rejects.toMatchObject(failure);
  jest.restoreAllMocks();
  await expect(put(storage, { a: '2' })).rejects.toMatchObject(failure);
});

test('a thread that dies while it is idle is replaced', async () => {
  const threads = watchThreads();
  const storage = await store.open({ diskIo: 'async-writes' });
  await Promise.all(threads().map((thread) => thread.terminate()));
  await withFullPool(directory, () => put(storage, { a: '1' }));
  expect(storage.lastNumber).toBe(1);
});

// Linux takes writes to /dev/null, and refuses to sync it.
(process.platform === 'linux' ? test : test.skip)('a sync that fails on a thread rejects the write', async () => {
  const write = diskThreads.write(openFile('/dev/null'), Buffer.from('a'), 0);
  await expect(write.result).rejects.toMatchObject({ code: 'EINVAL', message: expect.stringContaining('fdatasync') });
});

test('a thread to which the descriptor means nothing opens the file once, and keeps it open', async () => {
  const file = { ...openFile(join(directory, 'file')), descriptor: 1_000_000 };
  diskThreads.join(file);
  await diskThreads.write(file, Buffer.from('a'), 0).result;
  renameSync(file.path, `${file.path}.moved`);
  await diskThreads.write(file, Buffer.from('b'), 1).result;
  diskThreads.forget(file);
  diskThreads.leave(file);
  expect(readFileSync(`${file.path}.moved`, 'utf8')).toBe('ab');
});

test('a thread that cannot open the file leaves the write to the pool, and touches no other file', async () => {
  const path = join(directory, 'file');
  const other = join(directory, 'other');
  writeFileSync(other, 'other');
  const write = diskThreads.write({ ...openFile(path), path: other, ino: 0n }, Buffer.from('a'), 0);
  await write.result;
  expect([write.needsPool, readFileSync(path, 'utf8'), readFileSync(other, 'utf8')]).toEqual([true, 'a', 'other']);
});

test("a write's time stands still once it has ended, although the event loop has not heard of that", async () => {
  const file = openFile(join(directory, 'file'));
  diskThreads.join(file);
  await diskThreads.write(file, Buffer.from('a'), 0).result;
  const write = diskThreads.write(file, Buffer.from('b'), 0);
  let before: number;
  do {
    before = write.elapsedMs();
    block(10);
  } while (write.elapsedMs() !== before);
  await write.result;
  diskThreads.leave(file);
  expect(Math.round(write.elapsedMs())).toBe(before);
});

test('a blocked event loop adds only one short step to a wait for the pool', () => {
  const stopwatch = new Stopwatch();
  block(100);
  stopwatch.stop();
  expect(stopwatch.elapsedMs).toBe(25);
});

test('writes that wait for a checkpoint count as waiting for the pool', async () => {
  const storage = await store.open({ sequential: true, checkpointBytes: 1_000 });
  let held: Promise<unknown> | undefined;
  await withFullPool(directory, async () => {
    void storage.checkpoint();
    await put(storage, { a: 'x'.repeat(5_000) });
    held = put(storage, { b: '1' });
    await until(() => storage.waits.poolMs > 100);
    expect(storage.lastNumber).toBe(1);
  });
  await held;
  expect(storage.lastNumber).toBe(2);
});
