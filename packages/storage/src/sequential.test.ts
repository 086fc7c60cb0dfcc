import { createCipheriv } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { StorageWrite } from '@synod/kernel';
import { until } from '@synod/kernel/testing';
import { content, IDENTITY, put, TemporaryStore } from '../test/temporary-store.js';
import { openDatabase } from './database.js';
import { LevelStorage } from './level-storage.js';

const MiB = 1 << 20;
let place: TemporaryStore;
beforeEach(() => void (place = new TemporaryStore({ sequential: true, checkpointBytes: 2 * MiB })));
afterEach(() => place.remove());

const incompressible = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(MiB));
const write = (storage: LevelStorage, batch: StorageWrite[]) =>
  new Promise<void>((resolve, reject) => storage.write(batch, (error) => (error ? reject(error) : resolve())));

function tableBytes(directory: string): number {
  const tables = readdirSync(directory).filter((name) => name.endsWith('.ldb'));
  return tables.reduce((sum, name) => sum + (statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0), 0);
}

test('removed values leave the disk of a store that is idle, and the others stay', async () => {
  const storage = await place.open();
  const directory = await place.directory();
  const keys = Array.from({ length: 32 }, (_, i) => `snapshot/1/${100 + i}`);
  for (const key of keys) await write(storage, [{ key, value: incompressible }]);
  const kept = { 'log/1': 'a', 'snapshot/0/1': 'b', 'snapshot/2/1': 'c' };
  await put(storage, kept);
  await storage.checkpoint();
  expect(tableBytes(directory)).toBeGreaterThan(20 * MiB);
  await put(storage, Object.fromEntries(keys.map((key) => [key, undefined])));
  await until(() => tableBytes(directory) <= MiB);
  await storage.close();
  expect(await content(await place.open())).toEqual(kept);
}, 60_000);

test('writes wait for a checkpoint that has fallen far behind, and then go on in order', async () => {
  const database = await openDatabase(await place.directory(), true);
  const storage = await LevelStorage.on(database, IDENTITY, { sequential: true, checkpointBytes: 1000 });
  const batch = database.batch.bind(database) as (...args: unknown[]) => Promise<void>;
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  Object.assign(database, { batch: (...args: unknown[]) => released.then(() => batch(...args)) });
  const checkpoint = storage.checkpoint();
  const done: number[] = [];
  const writes = [0, 1, 2, 3, 4, 5].map((i) => put(storage, { [i]: 'x'.repeat(1000) }).then(() => done.push(i)));
  await writes[3];
  expect(storage.lastNumber).toBe(1);
  await sleep(20);
  expect(done).toEqual([0, 1, 2, 3]);
  release();
  await Promise.all([checkpoint, ...writes]);
  expect(done).toEqual([0, 1, 2, 3, 4, 5]);
  await storage.close();
});
