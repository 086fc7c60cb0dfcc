import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { withLevelDb } from '../../test/misplaced-versions.js';
import { put, TemporaryStore } from '../../test/temporary-store.js';
import { LevelStorage } from '../level-storage.js';
import { tablesInUse } from './check-files.js';
import { peek } from './peek.js';

let store: TemporaryStore;
let directory: string;

beforeEach(async () => {
  store = new TemporaryStore();
  directory = await store.directory();
});

afterEach(() => store.remove());

test('the node of a store is found in its log, and in its tables after renamings and compactions', async () => {
  for (let opens = 0; opens < 8; opens++) {
    const storage = await store.open();
    const { node, cluster } = storage.identity;
    await put(storage, { [`key${opens}`]: 'value' });
    await storage.checkpoint();
    if (opens === 3) await storage.setCluster(cluster);
    await storage.close();
    if (opens === 5) await withLevelDb(directory, (database) => database.compactRange('', '~'));
    const files = await readdir(directory);
    expect(await LevelStorage.nodeIn(directory)).toBe(node);
    expect(await peek(directory, 'm:absent')).toBeUndefined();
    expect(await readdir(directory)).toEqual(files);
  }
});

test('a changed byte in a table gives an error or the right node, and never another', async () => {
  await (await store.open()).close();
  const { node } = await LevelStorage.identityIn(directory);
  const file = join(directory, (await tablesInUse(directory))[0]!);
  const whole = await readFile(file);
  const outcomes = new Set();
  for (let at = 0; at < whole.length; at++) {
    const damaged = Buffer.from(whole);
    damaged[at]! ^= 1;
    await writeFile(file, damaged);
    outcomes.add(await LevelStorage.nodeIn(directory).catch(() => 'error'));
  }
  // The footer has padding that nothing reads.
  expect(outcomes).toEqual(new Set(['error', node]));
});
