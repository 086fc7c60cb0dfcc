import { readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { emptied, ensureWritable, openWritable } from './writable.js';

let folder: string;
beforeEach(async () => {
  folder = temporaryDirectory();
  await writeFile(join(folder, 'file'), 'before');
  await symlink(join(folder, 'gone', 'away'), join(folder, 'link'));
});

const refusal = (path: string, why: string, needed: string) => ({
  code: 'invalid_argument',
  message: `--x ${path}: ${why}; expected a writable ${needed}`,
});

describe('a folder', () => {
  test('is made with all above it, stays as it is if it is there, and nothing is left in it', async () => {
    const path = join(folder, 'a', 'b', 'c');
    await ensureWritable('--x', path);
    expect(await readdir(path)).toEqual([]);
    await writeFile(join(path, 'kept'), '');
    await ensureWritable('--x', path);
    expect(await readdir(path)).toEqual(['kept']);
  });

  test('is made by many at the same time', async () => {
    const paths = Array.from({ length: 50 }, (_, i) => join(folder, 'new', 'data', `S${i}`));
    await Promise.all(paths.map((path) => ensureWritable('--x', path)));
    expect(await readdir(join(folder, 'new', 'data'))).toHaveLength(paths.length);
  });

  test.each([
    ['file', 'it is a file or a broken symbolic link'],
    ['link', 'it is a file or a broken symbolic link'],
    ['file/below', 'a part of its path is a file'],
  ])('%s is refused in words', async (name, why) => {
    const path = join(folder, name);
    await expect(ensureWritable('--x', path)).rejects.toMatchObject(refusal(path, why, 'directory'));
  });

  // Only Linux has /proc, where not even root can write.
  const onLinux = process.platform === 'linux' ? test.each : test.skip.each;
  onLinux(['/proc', '/proc/x', '/proc/x/y'])('%s is refused at once', async (path) => {
    const why = 'the parent directory does not exist';
    await expect(ensureWritable('--x', path)).rejects.toMatchObject(refusal(path, why, 'directory'));
  });
});

describe('a file', () => {
  test('keeps what it holds until there is something to write', async () => {
    const path = join(folder, 'file');
    const file = await openWritable('--x', path);
    expect(await readFile(path, 'utf8')).toBe('before');
    await (await emptied(file)).writeFile('now');
    await file.close();
    expect(await readFile(path, 'utf8')).toBe('now');
  });

  test('is made if there is none; a device is written as it is', async () => {
    const path = join(folder, 'new');
    await (await openWritable('--x', path)).close();
    expect(await readFile(path, 'utf8')).toBe('');
    const device = await openWritable('--x', '/dev/null');
    await (await emptied(device)).writeFile('now');
    await device.close();
  });

  test.each([
    ['none/file', 'the parent directory does not exist'],
    ['link', 'the parent directory does not exist'],
    ['file/below', 'a part of its path is a file'],
    ['.', 'it is a directory'],
  ])('%s is refused in words', async (name, why) => {
    const path = join(folder, name);
    await expect(openWritable('--x', path)).rejects.toMatchObject(refusal(path, why, 'file'));
  });
});
