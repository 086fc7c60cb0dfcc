import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { compactFirstTable, longKey, splitVersions, withLevelDb } from '../test/misplaced-versions.js';
import { content, put, read, TemporaryStore } from '../test/temporary-store.js';
import { Inspection } from './inspection.js';
import { tableKey } from './layout.js';
import { LevelStorage } from './level-storage.js';
import { seal, unseal } from './seal.js';

let store: TemporaryStore;
let directory: string;

beforeEach(async () => {
  store = new TemporaryStore();
  directory = await store.directory();
  const storage = await store.open();
  await put(storage, { other: 'kept' });
  await storage.checkpoint();
  await storage.close();
});

afterEach(() => store.remove());

/** What LevelDB itself serves for the long key. */
function served() {
  return withLevelDb(directory, async (database) => {
    const sealed = await database.get(tableKey(longKey));
    return sealed && Buffer.from(unseal(tableKey(longKey), sealed)).toString();
  });
}

async function hideNewest(newest: string | undefined) {
  await splitVersions(directory, 'old', newest, { movesDown: true });
  expect(await served()).toBe('old');
}

test.each([
  ['an overwritten key has its newest value', 'new'],
  ['a removed key is gone', undefined],
])('after an open, %s again, although LevelDB had hidden that', async (_, newest) => {
  await hideNewest(newest);
  const storage = await store.open();
  expect(read(storage, longKey)).toBe(newest);
  expect(await content(storage)).toEqual({ other: 'kept', [longKey]: newest });
  expect(storage.mended).toEqual({ keys: [longKey], isReported: false });
  await storage.close();
  await withLevelDb(directory, (database) => database.compactRange('', '~'));
  expect(await served()).toBe(newest);
});

test('a mended key is news to the first open by its owner only, even if the identity was read before', async () => {
  await hideNewest('new');
  await LevelStorage.identityIn(directory);
  const first = await store.open();
  await first.close();
  const second = await store.open();
  expect(first.mended).toEqual({ keys: [longKey], isReported: false });
  expect(second.mended).toEqual({ keys: [longKey], isReported: true });
});

test('an inspection shows the newest value, names the key, and leaves the store as it is', async () => {
  await hideNewest('new');
  const inspection = await Inspection.open(directory);
  const found = { value: read(inspection, longKey), ...inspection.mended };
  await inspection.close();
  expect(found).toEqual({ value: 'new', keys: [longKey], isReported: false });
  expect(await served()).toBe('old');
});

test('a write that follows the hidden one is not undone', async () => {
  await hideNewest('new');
  const key = tableKey(longKey);
  await withLevelDb(directory, (database) => database.put(key, seal(key, Buffer.from('newer'))));
  const storage = await store.open();
  expect(read(storage, longKey)).toBe('newer');
  expect(storage.mended.keys).toEqual([]);
});

test('versions that are only split between two tables would be hidden by a later compaction', async () => {
  await splitVersions(directory, 'old', 'new');
  expect(await served()).toBe('new');
  await compactFirstTable(directory);
  expect(await served()).toBe('old');
});

test('an open makes such split versions harmless, and reports nothing', async () => {
  await splitVersions(directory, 'old', 'new');
  const storage = await store.open();
  await storage.close();
  expect(storage.mended.keys).toEqual([]);
  await compactFirstTable(directory);
  expect(await served()).toBe('new');
});

test('the tables are searched only if another program has opened the store since', async () => {
  await hideNewest('new');
  const current = await readFile(join(directory, 'CURRENT'), 'latin1');
  await writeFile(join(directory, 'CHECKED.synod'), current.trim());
  expect(read(await store.open(), longKey)).toBe('old');
});
