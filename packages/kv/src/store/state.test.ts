import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { expect, test } from '@jest/globals';
import { CompactLease } from './lease.js';
import { Revisions, type Change } from './revisions.js';
import { emptyState, readSnapshot, record, writeSnapshot } from './state.js';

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

/** Yields all chunks in the same memory. */
async function* inChunks(bytes: Buffer, size: number): AsyncGenerator<Uint8Array> {
  const chunk = Buffer.alloc(size);
  for (let at = 0; at < bytes.length; at += size) yield chunk.subarray(0, bytes.copy(chunk, 0, at));
}

test('a snapshot with leases is read from chunks of any size, and refused if it is cut or goes on', async () => {
  const state = emptyState();
  const keysByLease = new Map([
    [1n, []],
    [2n ** 63n - 1n, ['a']],
    [-(2n ** 63n), ['b', 'c']],
  ]);
  for (const [lease, keys] of keysByLease) {
    state.leases.set(lease, new CompactLease(lease, 10, 1));
    for (const key of keys) record(state, { ...creation(key, 2), lease }, undefined);
  }
  const bytes = await buffer(writeSnapshot(state));
  for (let size = 1; size < bytes.length; size++) {
    const { store, leases } = await readSnapshot(inChunks(bytes, size));
    assert.deepEqual(store.capture(), state.store.capture());
    for (const [id, keys] of keysByLease) assert.deepEqual([...leases.get(id)!.keys], keys);
    const cut = bytes.subarray(0, size);
    await assert.rejects(readSnapshot(inChunks(cut, 16)), { code: 'config' });
    await assert.rejects(readSnapshot(inChunks(Buffer.concat([bytes, cut]), 16)), { code: 'config' });
  }
});
