import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  closeSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { temporaryDirectory } from '../../../../packages/kernel/test/temporary-directory.js';
import { replaceFile, saveFile, withOutputFile } from './output-file.js';
import { makeDirectory, undoOnFailure } from './undo.js';

let folder: string;
beforeEach(() => {
  folder = temporaryDirectory();
});

const at = (name: string) => join(folder, name);
const read = (name: string) => readFileSync(at(name), 'utf8');
const files = () => readdirSync(folder, { recursive: true }).sort();
const write = (file: string) => writeFile(file, 'new').then(() => readFile(file, 'utf8'));
const fail = (text: string) => (file: string) => writeFile(file, text).then(() => Promise.reject(new Error('failed')));

describe.each([
  ['replaceFile', replaceFile<string>],
  ['withOutputFile', withOutputFile<string, string>],
])('%s', (_, output) => {
  test('writes through a pipe, whose reader also sees the end after a failure', async () => {
    execFileSync('mkfifo', [at('pipe')]);
    expect(await Promise.all([readFile(at('pipe'), 'utf8'), output(at('pipe'), write)])).toEqual(['new', 'new']);
    const received = readFile(at('pipe'), 'utf8');
    await expect(output(at('pipe'), fail('half'))).rejects.toThrow('failed');
    expect(await received).toBe('');
    expect(lstatSync(at('pipe')).isFIFO()).toBe(true);
  });

  test('follows a chain of links to a file that is missing, and then keeps its mode', async () => {
    mkdirSync(at('volume/deep'), { recursive: true });
    symlinkSync('volume/deep', at('short'));
    symlinkSync('short/../second', at('first'));
    symlinkSync('target', at('volume/second'));
    await output(at('first'), write);
    chmodSync(at('volume/target'), 0o640);
    await output(at('first'), write);
    expect([read('volume/target'), statSync(at('volume/target')).mode & 0o777]).toEqual(['new', 0o640]);
    expect(['first', 'volume/second'].map((name) => lstatSync(at(name)).isSymbolicLink())).toEqual([true, true]);
  });

  test('appends to the file that a descriptor stands for', async () => {
    writeFileSync(at('log'), 'old ');
    const descriptor = openSync(at('log'), 'a');
    await output(`/dev/fd/${descriptor}`, write).finally(() => closeSync(descriptor));
    expect(read('log')).toBe('old new');
  });

  test('leaves no new file after a failure, and a dangling link as it was', async () => {
    symlinkSync('target', at('link'));
    for (const name of ['file', 'link']) await expect(output(at(name), fail(''))).rejects.toThrow('failed');
    expect(files()).toEqual(['link']);
  });
});

test('a replacement that fails leaves the old file intact', async () => {
  writeFileSync(at('file'), 'old');
  await expect(replaceFile(at('file'), fail('half'))).rejects.toThrow('failed');
  expect([files(), read('file')]).toEqual([['file'], 'old']);
});

test.each([
  ['.', 'EISDIR'],
  ['absent/file', 'ENOENT'],
  ['absent/', 'ENOENT'],
  ['loop', 'ELOOP'],
])('%s is refused before anything is written', async (name, code) => {
  symlinkSync('loop', at('loop'));
  const message = expect.stringContaining(`cannot write ${at(name)}: ${code}`);
  await expect(replaceFile(at(name), fail(''))).rejects.toMatchObject({ code: 'config', message });
  expect(files()).toEqual(['loop']);
});

test('an empty file that was saved stays, and so does what was recorded before a failure', async () => {
  await saveFile('--file', at('empty'), '');
  await expect(withOutputFile(at('history'), fail('half'))).rejects.toThrow('failed');
  expect([read('empty'), read('history')]).toEqual(['', 'half']);
});

test('a failure removes new directories, but not a parent that another command uses', async () => {
  const work = undoOnFailure(async (undo) => {
    makeDirectory(at('data/deep/S1'), undo);
    mkdirSync(at('data/S2'));
    throw new Error('failed');
  });
  await expect(work).rejects.toThrow('failed');
  expect(files()).toEqual(['data', 'data/S2']);
});
