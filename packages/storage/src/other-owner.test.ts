import { createHook } from 'node:async_hooks';
import { readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { content, put, TemporaryStore } from '../test/temporary-store.js';
import { Inspection } from './inspection.js';
import { diskIoModes, type LevelStorage } from './level-storage.js';
import { isByOtherOwner } from './other-owner.js';
import { waitForPool } from './disk-time.js';
import { diskThreads } from './threads/disk-threads.js';
import { writeInPool } from './threads/file-calls.js';

let place: TemporaryStore;
let directory: string;
beforeEach(async () => {
  place = new TemporaryStore();
  directory = await place.directory();
});
afterEach(async () => {
  jest.restoreAllMocks();
  await place.remove();
});

const byOtherOwner = {
  code: 'storage_failed',
  message: expect.stringContaining('another process has opened the store'),
};

/** Opens the store as a host does that the locks do not reach. LevelDB knows this process's locks by their paths. */
async function openOnOtherHost(): Promise<LevelStorage> {
  await rm(join(directory, 'LOCK.synod'));
  await symlink(directory, `${directory}-elsewhere`);
  return place.open({ directory: `${directory}-elsewhere` });
}

describe.each([...diskIoModes, 'pool'] as const)('with its writes on %s', (where) => {
  function open(): Promise<LevelStorage> {
    if (where !== 'pool') return place.open({ diskIo: where });
    jest.spyOn(diskThreads, 'write').mockImplementation((...write) => waitForPool(writeInPool(...write)));
    return place.open({ diskIo: 'async' });
  }

  test('a busy owner stops when another opens the store, which has every acknowledged write', async () => {
    const first = await open();
    const acknowledged: Record<string, string> = {};
    const write = async () => {
      for (let i = 0; i < 100_000; i++) {
        await put(first, { [`key ${i}`]: 'value' });
        acknowledged[`key ${i}`] = 'value';
      }
    };
    await put(first, { before: 'value' });
    const failure = write().catch((error: unknown) => error);
    const second = await openOnOtherHost();
    expect(await failure).toMatchObject({ ...byOtherOwner, definite: false });
    expect(await content(second)).toMatchObject(acknowledged);
  });

  test('a write is not acknowledged if the store is opened elsewhere just after an earlier one', async () => {
    const storage = await open();
    await put(storage, { first: 'value' });
    await writeFile(join(directory, 'CURRENT'), 'MANIFEST-999999\n');
    await expect(put(storage, { second: 'value' })).rejects.toMatchObject(byOtherOwner);
  });

  test('an owner names a copy over its store as a possible cause', async () => {
    await (await open()).close();
    const older = await readFile(join(directory, 'CURRENT'));
    const storage = await open();
    await writeFile(join(directory, 'CURRENT'), older);
    await expect(put(storage, { key: 'value' })).rejects.toThrow('copied over the running store');
  });

  test('an idle owner does not overwrite the journal of the next one', async () => {
    // The creation of a store writes its journal, so the first owner opens an existing one.
    await (await open()).close();
    const first = await open();
    const second = await openOnOtherHost();
    await put(second, { key: 'of the second' });
    await expect(put(first, { key: 'of the first' })).rejects.toMatchObject(byOtherOwner);
    await second.close();
    await first.close();
    expect(await content(await place.open())).toEqual({ key: 'of the second' });
  });

  test('an inspection, and a CURRENT that is missing or names no manifest, stop no owner', async () => {
    const storage = await open();
    await (await Inspection.open(directory)).close();
    await put(storage, { inspected: '' });
    await writeFile(join(directory, 'CURRENT'), 'MANIFEST-');
    await put(storage, { garbled: '' });
    await rm(join(directory, 'CURRENT'));
    await put(storage, { missing: '' });
    await expect(storage.requireOnlyOwner()).resolves.toBeUndefined();
  });

  test('another store at the same path is reported as a replacement', async () => {
    const storage = await open();
    await put(storage, { key: 'value' });
    const other = `${directory}-other`;
    for (let opens = 0; opens < 2; opens++) await (await place.open({ directory: other })).close();
    await rename(directory, `${directory}-aside`);
    await rename(other, directory);
    await storage.requireOnlyOwner();
    const error = await put(storage, { key: 'lost' }).catch((thrown: unknown) => thrown);
    expect(String(error)).toContain('was replaced while it was in use');
    expect(isByOtherOwner(error)).toBe(false);
  });
});

test('a former owner makes no checkpoint, which could replace the files of the next one', async () => {
  const first = await place.open();
  // More than LevelDB keeps in memory, so that its next write would create a table.
  await put(first, { large: 'x'.repeat(5 << 20) });
  await first.checkpoint();
  await put(first, { key: 'value' });
  await openOnOtherHost();
  const files = await readdir(directory);
  await expect(first.checkpoint()).rejects.toMatchObject(byOtherOwner);
  await first.close();
  expect(await readdir(directory)).toEqual(files);
});

test('an owner that writes nothing can ask whether it is the only one, also after a rightful takeover', async () => {
  const closed = await place.open();
  await closed.close();
  const first = await place.open();
  await closed.requireOnlyOwner();
  await first.requireOnlyOwner();
  await openOnOtherHost();
  await expect(first.requireOnlyOwner()).rejects.toMatchObject(byOtherOwner);
});

test("the check for another owner does not wait for the program's work in the thread pool", async () => {
  const storage = await place.open({ diskIo: 'auto' });
  const begun: string[] = [];
  const hook = createHook({ init: (_, type) => void begun.push(type) }).enable();
  const check = storage.requireOnlyOwner();
  hook.disable();
  await check;
  expect(begun.filter((type) => type.startsWith('FSREQ'))).toEqual([]);
});
