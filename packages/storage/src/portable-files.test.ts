import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { ClassicLevel } from 'classic-level';
import { realTime } from '@synod/kernel/internal/real-time';
import { TemporaryStore } from '../test/temporary-store.js';
import { isSameFile, removeSync, whenFree } from './portable-files.js';

const { platform } = process;
let place: TemporaryStore;
let now: number;
beforeEach(() => {
  place = new TemporaryStore();
  now = 0;
  jest.spyOn(realTime, 'now').mockImplementation(() => now);
  jest.spyOn(realTime, 'sleep').mockImplementation(async (ms) => void (now += ms));
});
afterEach(async () => {
  setPlatform(platform);
  jest.restoreAllMocks();
  await place.remove();
});

function setPlatform(value: string): void {
  Object.defineProperty(process, 'platform', { value });
}

/** A rename that fails with `code` until the clock has reached `freeAt`. */
function renameHeldUntil(freeAt: number, code = 'EPERM') {
  return () => {
    if (now < freeAt) throw Object.assign(new Error(code), { code });
    return 'renamed';
  };
}

test.each([
  ['win32', true],
  ['linux', false],
])('a file whose device differs between stat and fstat is the same only on Windows: %s', (value, isSame) => {
  setPlatform(value);
  expect(isSameFile({ dev: 0n, ino: 5n }, { dev: 77n, ino: 5n })).toBe(isSame);
  expect(isSameFile({ dev: 77n, ino: 6n }, { dev: 77n, ino: 5n })).toBe(false);
});

test('on Windows, a rename waits for a scanner, but for no more than two seconds', async () => {
  setPlatform('win32');
  expect(await whenFree(renameHeldUntil(100))).toBe('renamed');
  await expect(whenFree(renameHeldUntil(Infinity))).rejects.toThrow('EPERM');
  expect(now).toBe(2_100);
});

test.each([
  ['linux', 'EPERM'],
  ['win32', 'ENOENT'],
])('a rename is not repeated on %s after %s', async (value, code) => {
  setPlatform(value);
  await expect(whenFree(renameHeldUntil(100, code))).rejects.toThrow(code);
  expect(now).toBe(0);
});

test("on Windows, an open is repeated if LevelDB's own rename fails", async () => {
  await (await place.open()).close();
  setPlatform('win32');
  const failure = Object.assign(new Error('IO error: 000005.dbtmp: Access is denied.'), { code: 'LEVEL_IO_ERROR' });
  jest.spyOn(ClassicLevel.prototype as unknown as { _open(): Promise<void> }, '_open').mockRejectedValueOnce(failure);
  expect(await place.open()).toMatchObject({ fresh: false });
});

test('removeSync removes a tree, keeps what its links lead to, and accepts a missing path', async () => {
  const root = dirname(await place.directory());
  const tree = join(root, 'José');
  mkdirSync(join(tree, 'inner'), { recursive: true });
  writeFileSync(join(tree, 'inner', 'file'), '');
  mkdirSync(join(root, 'kept'));
  writeFileSync(join(root, 'kept', 'file'), '');
  symlinkSync(join(root, 'kept'), join(tree, 'link'), 'junction');
  removeSync(tree);
  removeSync(tree);
  expect([tree, join(root, 'kept', 'file')].map(existsSync)).toEqual([false, true]);
});
