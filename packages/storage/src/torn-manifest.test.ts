import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals';
import { IDENTITY, put, read, TemporaryStore } from '../test/temporary-store.js';
import { WrittenStore } from '../test/written-store.js';
import { storedCrc32c } from './files/crc32c.js';
import { manifestNameOf } from './files/store-files.js';
import { Inspection } from './inspection.js';
import { LevelStorage } from './level-storage.js';

let store: WrittenStore;
let name: string;
let manifest: Buffer;
let place: TemporaryStore | undefined;
beforeAll(async () => {
  store = await WrittenStore.make({ keys: 20, tail: 3 });
  name = await manifestNameOf(store.directory);
  manifest = await store.bytesOf(name);
});
afterAll(() => store.remove());
afterEach(async () => {
  await place?.remove();
  place = undefined;
});

function recordOf(edit: readonly number[]): Buffer {
  const record = Buffer.of(0, 0, 0, 0, edit.length, 0, 1, ...edit);
  record.writeUInt32LE(storedCrc32c(record, 6, record.length));
  return record;
}

/** An edit that only moves the compaction pointer of level 1. */
const harmless = recordOf([5, 1, 40, ...Buffer.alloc(40, 'k')]);
const torn = Buffer.from(harmless).fill(0, 30);

/** A closed store with one key, whose manifest `change` has rewritten. */
async function storeWith(change: (bytes: Buffer) => Buffer) {
  place = new TemporaryStore();
  const storage = await place.open();
  await put(storage, { key: 'value' });
  await storage.close();
  const directory = await place.directory();
  const path = join(directory, await manifestNameOf(directory));
  const bytes = change(await readFile(path));
  await writeFile(path, bytes);
  return { directory, path, bytes };
}

test.each([
  ['its end reads as zeros', torn],
  ['only a part of its header is there', Buffer.from(harmless).fill(0, 5)],
  ['only its end is there', Buffer.from(harmless).fill(0, 0, 30)],
  ['the file ends within it', harmless.subarray(0, 30)],
])('a store opens with every write if the last record of its manifest is torn: %s', async (_, end) => {
  expect(await store.with({ [name]: Buffer.concat([manifest, end]) })).toEqual({ kind: 'right' });
});

test('a repair that a second power cut has interrupted is made again', async () => {
  const files = { [name]: Buffer.concat([manifest, torn]), 'MANIFEST.new': manifest.subarray(0, 10) };
  expect(await store.with(files)).toEqual({ kind: 'right' });
});

test('a record that was synced is not cut off if the log that it has replaced is gone', async () => {
  const [log] = await store.files(/\.log$/);
  const number = parseInt(log!, 10) + 1;
  const damaged = recordOf([2, number, 3, number + 1]).fill(0, 9);
  const newLog = `${String(number).padStart(6, '0')}.log`;
  const files = { [name]: Buffer.concat([manifest, damaged]), [log!]: undefined, [newLog]: Buffer.alloc(0) };
  expect(await store.with(files)).toEqual({ kind: 'refused', message: expect.stringContaining(`${log}: is missing`) });
});

test('a broken record is damage if a valid one follows, even behind a destroyed header', async () => {
  const bytes = Buffer.concat([manifest, Buffer.from(harmless).fill(0, 0, 7), harmless]);
  const message = expect.stringContaining('but another follows');
  expect(await store.with({ [name]: bytes })).toEqual({ kind: 'refused', message });
});

test('a manifest is not cut if the remaining records name no log', async () => {
  const { directory, path, bytes } = await storeWith((whole) => whole.fill(0xff, whole.length - 2));
  const files = await readdir(directory);
  await expect(place!.open()).rejects.toMatchObject({
    code: 'corrupt',
    message: expect.stringContaining('none before it names a log'),
  });
  expect(await readFile(path)).toEqual(bytes);
  expect(await readdir(directory)).toEqual(files);
});

/** Our check reads this edit, but LevelDB refuses it, because it names another comparator. */
const foreignComparator = recordOf([1, 1, 120]);
/** LevelDB refuses a compaction pointer for the level 99 as damage. */
const unknownLevel = recordOf([5, 99, 1, 120]);

test.each([
  [unknownLevel, 'corrupt'],
  [foreignComparator, 'storage_failed'],
])('a manifest keeps its bytes if LevelDB refuses it without the torn record too: %#', async (record, code) => {
  const { path, bytes } = await storeWith((whole) => Buffer.concat([whole, record, torn]));
  await expect(place!.open()).rejects.toMatchObject({ code });
  expect(await readFile(path)).toEqual(bytes);
});

test("a running owner's append is left alone, even if only LevelDB's lock shows that owner", async () => {
  place = new TemporaryStore();
  await place.open();
  const directory = await place.directory();
  const path = join(directory, await manifestNameOf(directory));
  const bytes = Buffer.concat([await readFile(path), torn]);
  await writeFile(path, bytes);
  const open = () => LevelStorage.open({ directory, identity: IDENTITY });
  await expect(open()).rejects.toThrow('is locked');
  await rm(join(directory, 'LOCK.synod'));
  await expect(open()).rejects.toThrow('is locked');
  expect(await readFile(path)).toEqual(bytes);
});

test('an inspection reads a store with a torn manifest, and changes only its copy', async () => {
  const { directory, path, bytes } = await storeWith((whole) => Buffer.concat([whole, torn]));
  const inspection = await Inspection.open(directory);
  const value = read(inspection, 'key');
  await inspection.close();
  expect(value).toBe('value');
  expect(await readFile(path)).toEqual(bytes);
});

test("the error of an inspection names the user's directory, and not the copy", async () => {
  const { directory } = await storeWith((whole) => Buffer.concat([whole, unknownLevel, torn]));
  const error = await Inspection.open(directory).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'corrupt', message: expect.stringContaining(`the store in ${directory} is`) });
  expect(String(error)).not.toContain('synod-inspection-');
});
