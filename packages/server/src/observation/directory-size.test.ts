import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { beforeEach, expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { DirectorySize } from './directory-size.js';

let directory: string;
beforeEach(() => {
  directory = temporaryDirectory();
  mkdirSync(join(directory, 'store'));
  writeFileSync(join(directory, 'store', 'journal'), Buffer.alloc(1000));
});

async function scrape(size: DirectorySize): Promise<number | undefined> {
  const [family] = await size.metrics();
  return family?.values[0]?.value;
}

test('each scrape adds up the files of all folders, and follows no link', async () => {
  const size = new DirectorySize(directory);
  symlinkSync(directory, join(directory, 'loop'));
  expect(await scrape(size)).toBe(1000);
  writeFileSync(join(directory, 'server.log'), 'line');
  expect(await scrape(size)).toBe(1004);
  rmSync(directory, { recursive: true });
  expect(await scrape(size)).toBeUndefined();
});

test('files that vanish during a scrape are skipped', async () => {
  const files = Array.from({ length: 100 }, (_, i) => join(directory, `${i}.ldb`));
  for (const file of files) writeFileSync(file, '');
  const bytes = scrape(new DirectorySize(directory));
  for (const file of files) {
    await nextTurn();
    rmSync(file);
  }
  expect(await bytes).toBe(1000);
});

test('on a hung disk, scrapes get the previous size and share one measurement', async () => {
  const measure = jest.fn(() => new Promise<number>(() => {})).mockResolvedValueOnce(7);
  const size = new DirectorySize(directory, measure);
  await scrape(size);
  expect(await Promise.all([scrape(size), scrape(size)])).toEqual([7, 7]);
  expect(measure).toHaveBeenCalledTimes(2);
});
