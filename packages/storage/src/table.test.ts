import { mkdir, readdir, readlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { content, IDENTITY, put, read, TemporaryStore } from '../test/temporary-store.js';
import { openDatabase, type Database } from './database.js';
import { LevelStorage } from './level-storage.js';
import { Spool } from './spool.js';
import { Table } from './table.js';
import { TemporaryFile } from './temporary-file.js';

const everything = { from: '', to: '~' };
/** Several pages of a scan. */
const keys = Array.from({ length: 3500 }, (_, i) => `key/${String(i).padStart(4, '0')}`);
const allAs = (value: string) => Object.fromEntries(keys.map((key) => [key, value]));

let store: TemporaryStore;
let database: Database;
let storage: LevelStorage;
/** For each write that LevelDB got, how many iterators were open. */
let openAtWrites: number[];

beforeEach(async () => {
  store = new TemporaryStore();
  database = await openDatabase(await store.directory(), true);
  storage = await LevelStorage.on(database, IDENTITY);
  await put(storage, allAs('old'));
  await storage.checkpoint();
  openAtWrites = [];
  const open = new Set<unknown>();
  jest.spyOn(database, 'attachResource').mockImplementation((resource) => {
    if ('nextv' in resource) open.add(resource);
  });
  jest.spyOn(database, 'detachResource').mockImplementation((resource) => void open.delete(resource));
  database.on('write', () => openAtWrites.push(open.size));
});

afterEach(async () => {
  jest.restoreAllMocks();
  await storage.close();
  await store.remove();
});

async function begunScan() {
  const scan = storage.scan(everything)[Symbol.asyncIterator]();
  await scan.next();
  return scan;
}

async function valuesLeftIn(scan: AsyncIterator<readonly [string, Uint8Array]>) {
  const values: string[] = [];
  for (let next = await scan.next(); !next.done; next = await scan.next()) {
    values.push(Buffer.from(next.value[1]).toString());
  }
  return values;
}

async function overwriteAll(value: string) {
  await put(storage, allAs(value));
  await storage.checkpoint();
}

/** The spools that this process has open. They have no names, so only Linux can list them. */
async function openSpools() {
  const descriptors = await readdir('/proc/self/fd');
  const paths = await Promise.all(descriptors.map((fd) => readlink(`/proc/self/fd/${fd}`).catch(() => '')));
  return paths.filter((path) => path.includes(join(database.location, 'spool-')));
}

test('LevelDB gets no write while a scan holds a snapshot, and stalled scans show the store as of their calls', async () => {
  const begun = await begunScan();
  const unread = storage.scan(everything)[Symbol.asyncIterator]();
  await overwriteAll('new');
  const later = await begunScan();
  await storage.setFormat('test-2');
  await overwriteAll('newer');
  expect(openAtWrites).toEqual([0, 0, 0, 0]);
  expect(await valuesLeftIn(begun)).toEqual(keys.slice(1).map(() => 'old'));
  expect(await valuesLeftIn(unread)).toEqual(keys.map(() => 'old'));
  expect(await valuesLeftIn(later)).toEqual(keys.slice(1).map(() => 'new'));
});

test('a scan that is asked for during a write opens its snapshot after that write', async () => {
  const table = new Table(database);
  const written = table.write([{ type: 'del', key: `t:${keys[0]}` }]);
  const scan = table.scan(everything);
  await written;
  const found = [];
  for await (const page of scan) found.push(...page.map(([key]) => key));
  expect(openAtWrites).toEqual([0]);
  expect(found).toEqual(keys.slice(1));
});

test('a write waits for a compaction, during which its failure would crash LevelDB', async () => {
  const table = new Table(database);
  const order: string[] = [];
  database.on('write', () => order.push('write'));
  const compactRange = database.compactRange.bind(database);
  jest.spyOn(database, 'compactRange').mockImplementation(async (start: unknown, end: unknown) => {
    await compactRange(start as string, end as string);
    order.push('compaction');
  });
  await Promise.all([table.compact('t:', 't:~'), table.write([{ type: 'del', key: 't:absent' }])]);
  expect(order).toEqual(['compaction', 'write']);
});

test('a scan that cannot be spooled fails, and the store goes on', async () => {
  const full = Object.assign(new Error('ENOSPC: no space left on device, write'), { syscall: 'write' });
  jest.spyOn(Spool.prototype, 'append').mockRejectedValue(full);
  const scan = await begunScan();
  await overwriteAll('new');
  await expect(valuesLeftIn(scan)).rejects.toMatchObject({
    code: 'storage_failed',
    message: expect.stringContaining('for a slow reader: ENOSPC'),
  });
  expect(openAtWrites).toEqual([0]);
  expect(await content(storage)).toEqual(allAs('new'));
});

test('a spooled scan fails when its store closes, instead of seeming to end', async () => {
  const scan = await begunScan();
  await overwriteAll('new');
  await storage.close();
  await expect(valuesLeftIn(scan)).rejects.toMatchObject({ code: 'unavailable' });
});

// Only Linux lists the files that have no name.
(process.platform === 'linux' ? test : test.skip)(
  'a spool lasts until its scan ends, is left or is closed',
  async () => {
    const finished = await begunScan();
    const left = await begunScan();
    const leftUnread = storage.scan(everything)[Symbol.asyncIterator]();
    await begunScan();
    expect(await openSpools()).toEqual([]);
    await overwriteAll('new');
    expect(await openSpools()).toHaveLength(4);
    expect((await readdir(database.location)).filter((file) => file.startsWith('spool'))).toEqual([]);
    await valuesLeftIn(finished);
    await left.return?.();
    await leftUnread.return?.();
    expect(await openSpools()).toHaveLength(1);
    await storage.close();
    await until(async () => (await openSpools()).length === 0);
  },
);

test.each([
  ['empty', { 'MANIFEST-000001': '' }],
  ['missing', {}],
  ['empty, and the open had gone on', { 'MANIFEST-000001': '', '000003.log': '', 'MANIFEST-000002': '' }],
])('a store is made although a crash during its creation left the first manifest %s', async (_, files) => {
  const crashed = new TemporaryStore();
  try {
    const directory = await crashed.directory();
    await mkdir(directory);
    const left = { CURRENT: 'MANIFEST-000001\n', ...files };
    for (const [name, text] of Object.entries(left)) await writeFile(join(directory, name), text);
    await expect(crashed.open({ create: false })).rejects.toMatchObject({ code: 'config' });
    const made = await crashed.open();
    await put(made, { a: '1' });
    await made.close();
    expect(read(await crashed.open(), 'a')).toBe('1');
  } finally {
    await crashed.remove();
  }
});

test('a used store whose CURRENT names the first manifest is damaged, and is not made again', async () => {
  await storage.close();
  await writeFile(join(database.location, 'CURRENT'), 'MANIFEST-000001\n');
  await expect(store.open()).rejects.toMatchObject({ code: 'corrupt' });
});

test('a temporary file takes nothing that would fill the disk', async () => {
  const file = await TemporaryFile.create(database.location);
  const huge = { length: Number.MAX_SAFE_INTEGER } as Uint8Array;
  await expect(file.append(huge)).rejects.toMatchObject({ code: 'resource_exhausted' });
  expect(file.unreadBytes).toBe(0);
  await file.close();
});

test("`throw` ends a scan, and rethrows the reader's error", async () => {
  const scan = storage.scan(everything)[Symbol.asyncIterator]();
  const failure = new Error('the reader has failed');
  await scan.next();
  await expect(scan.throw!(failure)).rejects.toBe(failure);
  expect(await scan.next()).toEqual({ done: true, value: undefined });
});
