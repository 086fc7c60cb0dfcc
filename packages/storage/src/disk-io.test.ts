import { fstatSync, statSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { ClassicLevel } from 'classic-level';
import type { DiskIo } from './index.js';
import { put, read, TemporaryStore } from '../test/temporary-store.js';

let store: TemporaryStore;
beforeEach(() => {
  store = new TemporaryStore();
});
afterEach(() => {
  jest.restoreAllMocks();
  return store.remove();
});

test('a new store syncs every directory that gained an entry', async () => {
  const top = await store.directory();
  const handle = await open(dirname(top));
  await handle.close();
  const synced: number[] = [];
  jest.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync').mockImplementation(function (this: FileHandle) {
    synced.push(fstatSync(this.fd).ino);
    return Promise.resolve();
  });
  const directory = join(top, 'data', 'store');
  await store.open({ directory });
  const changed = [directory, dirname(directory), top, dirname(top)];
  expect(synced.slice(0, 4)).toEqual(changed.map((path) => statSync(path).ino));
});

test('with async no value is read from LevelDB, before or after a checkpoint', async () => {
  const first = await store.open();
  await put(first, { kept: '1', removed: '2' });
  await first.close();
  const storage = await store.open({ diskIo: 'async' });
  const getSync = jest.spyOn(ClassicLevel.prototype, 'getSync');
  await put(storage, { removed: undefined, added: '3' });
  await storage.checkpoint();
  expect(['kept', 'removed', 'added'].map((key) => read(storage, key))).toEqual(['1', undefined, '3']);
  expect(getSync).not.toHaveBeenCalled();
});

test('an unknown mode is refused', async () => {
  await expect(store.open({ diskIo: 'fast' as DiskIo })).rejects.toMatchObject({
    code: 'config',
    message: 'diskIo: must be one of auto, async-writes, async, got "fast"',
  });
});
