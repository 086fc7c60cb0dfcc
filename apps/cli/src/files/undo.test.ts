import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';

const rmSync = jest.fn(fs.rmSync);
jest.unstable_mockModule('node:fs', () => ({ ...fs, rmSync }));
const { remove } = await import('./undo.js');

let directory: string;
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'synod-undo-'));
});
afterEach(() => {
  rmSync.mockImplementation(fs.rmSync);
  fs.rmSync(directory, { recursive: true, force: true });
});

test('a directory is removed although the first attempt stops early without an error', () => {
  rmSync.mockImplementationOnce(() => {});
  remove(directory);
  expect(fs.existsSync(directory)).toBe(false);
});

test('a directory that stays is reported', () => {
  rmSync.mockImplementation(() => {});
  expect(() => remove(directory)).toThrow(`${directory} could not be removed`);
});
