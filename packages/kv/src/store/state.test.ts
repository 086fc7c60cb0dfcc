import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { expect, test } from '@jest/globals';
import { Revisions, type Change } from './revisions.js';
import { emptyState, readSnapshot, writeSnapshot } from './state.js';

function creation(key: string, mod: number): Change {
  return { key, value: key, create: mod, mod, version: 1, lease: 0n };
}

test('a snapshot waits for a turn after every 2,000 changes, and includes nothing of those turns', async () => {
  const state = emptyState();
  const { store } = state;
  for (let i = 0; i < 7_000; i++) store.append(creation(`key/${i}`, 2 + i));
  store.compact(5_000);
  const undisturbed = await buffer(writeSnapshot(state));
  let turns = 0;
  Revisions.indexOf(store).defer = (task) => {
    setImmediate(() => {
      turns++;
      store.append(creation(`key/9/${turns}`, store.revision + 1));
      task();
    });
  };
  assert.deepEqual(await buffer(writeSnapshot(state)), undisturbed);
  expect(turns).toBe(3);
});

test('a snapshot keeps every byte of short and long keys and values', async () => {
  const state = emptyState();
  for (let byte = 0; byte < 256; byte++) {
    for (const length of [1, 63, 64, 128]) {
      state.store.append(creation(String.fromCharCode(byte).padStart(length, 'a'), state.store.revision + 1));
    }
  }
  const restored = await readSnapshot(writeSnapshot(state));
  assert.deepEqual(restored.store.capture(), state.store.capture());
});
