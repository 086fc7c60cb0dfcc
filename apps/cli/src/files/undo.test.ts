import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';

const rmdirSync = jest.fn(fs.rmdirSync);
jest.unstable_mockModule('node:fs', () => ({ ...fs, rmdirSync }));
const { remove } = await import('./undo.js');

let directory: string;
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'synod-undo-'));
});
afterEach(() => {
  rmdirSync.mockImplementation(fs.rmdirSync);
  fs.rmSync(directory, { recursive: true, force: true });
});

/** Adds a file to a directory that has been emptied, as another thread may. */
function refill(path: fs.PathLike): void {
  fs.writeFileSync(join(String(path), 'late'), '');
  fs.rmdirSync(path);
}

test('a directory is removed although a file is added during the first attempt', () => {
  rmdirSync.mockImplementationOnce(refill);
  remove(directory);
  expect(fs.existsSync(directory)).toBe(false);
});

test('a directory that stays is reported', () => {
  rmdirSync.mockImplementation(refill);
  expect(() => remove(directory)).toThrow(directory);
});
