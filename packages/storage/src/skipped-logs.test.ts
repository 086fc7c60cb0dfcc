// The real LevelDB meets real errors here, so these tests also fail if it changes the wording of its file `LOG`.
import { copyFile, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { content, put, TemporaryStore } from '../test/temporary-store.js';
import { loadLevel } from './addons.js';
import { Table } from './table.js';

const written = { kept: 'second', late: 'größe' };

let place: TemporaryStore;
let directory: string;
/** The path of the log, which holds all writes. */
let log: string;

beforeEach(async () => {
  place = new TemporaryStore();
  directory = await place.directory();
  const storage = await place.open();
  const files = await readdir(directory);
  log = join(
    directory,
    files.find((name) => name.endsWith('.log'))!,
  );
  await put(storage, { kept: 'first', removed: 'first' });
  await storage.checkpoint();
  // A tool that syncs files may leave such a copy, which LevelDB ignores.
  await copyFile(log, log.replace(/\.log$/, '.sync-conflict-1.log'));
  for (const change of [{ kept: 'second' }, { removed: undefined }, { late: 'größe' }]) {
    await put(storage, change);
    await storage.checkpoint();
  }
  await storage.close();
});

afterEach(async () => {
  jest.restoreAllMocks();
  await place.remove();
});

/** Runs `before` between Synod's checks and LevelDB's next open, and `after` right behind that open. */
async function aroundNextOpen(before: () => Promise<void>, after = async (): Promise<void> => {}): Promise<void> {
  const level = (await loadLevel()).prototype as unknown as { _open: (options: object) => Promise<void> };
  const open = level._open;
  jest.spyOn(level, '_open').mockImplementationOnce(async function (this: unknown, options) {
    await before();
    await open.call(this, options);
    await after();
  });
}

async function replaceLogByLinkTo(target: string): Promise<void> {
  await rm(log);
  await symlink(target, log);
}

async function expectWholeTwice(): Promise<void> {
  for (let opens = 0; opens < 2; opens++) {
    const storage = await place.open();
    expect(await content(storage)).toEqual(written);
    await storage.close();
  }
}

test.each([
  ['open', 'absent', /Ignoring error IO error/],
  ['read', '.', /\(ignoring error\) .* IO error/],
])('a store keeps the writes of a log that LevelDB fails to %s', async (_, target, wording) => {
  await aroundNextOpen(() => replaceLogByLinkTo(target));
  await expectWholeTwice();
  expect(await readFile(join(directory, 'LOG.old'), 'latin1')).toMatch(wording);
});

test.each([
  ['is missing', (path: string) => rm(path)],
  ['is empty', (path: string) => rm(path).then(() => writeFile(path, ''))],
])("a store keeps those writes also if LevelDB's report %s", async (_, spoil) => {
  await aroundNextOpen(
    () => replaceLogByLinkTo('absent'),
    () => spoil(join(directory, 'LOG')),
  );
  await expectWholeTwice();
});

test('an open without an error repeats nothing', async () => {
  const write = jest.spyOn(Table.prototype, 'write');
  expect(await content(await place.open())).toEqual(written);
  expect(write).not.toHaveBeenCalled();
});
