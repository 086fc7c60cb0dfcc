import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { LogFile, type LogFileOptions } from './log-file.js';

let folder: string;
let file: string;
beforeEach(() => {
  folder = temporaryDirectory();
  file = join(folder, 'log');
});

const read = (suffix = '') => (existsSync(file + suffix) ? readFileSync(file + suffix, 'utf8') : undefined);

function write(letters: string, options: Partial<LogFileOptions> = {}): void {
  const log = new LogFile({ file, maxBytes: 2, files: 2, ...options });
  for (const letter of letters) log.write(letter);
  log.close();
}

test('the newest lines are kept in order in a bounded number of files, across restarts', () => {
  write('abc');
  write('defg');
  expect(readdirSync(folder).sort()).toEqual(['log', 'log.1', 'log.2']);
  expect([read('.2'), read('.1'), read()]).toEqual(['cd', 'ef', 'g']);
});

test('a rotation that a kill interrupted costs no further file', () => {
  writeFileSync(`${file}.2`, 'ab');
  writeFileSync(file, 'cd');
  write('e');
  expect([read('.2'), read('.1'), read()]).toEqual(['ab', 'cd', 'e']);
});

test('a rotation that fails loses no line', () => {
  mkdirSync(`${file}.1`);
  write('abcde', { files: 1 });
  expect(read()).toBe('abcde');
});

test('nothing is rotated with a size of 0, or behind a link', () => {
  write('abc', { maxBytes: 0 });
  symlinkSync(file, `${file}-link`);
  write('def', { file: `${file}-link` });
  expect(read()).toBe('abcdef');
});

test('off the event loop, lines go to the old file until the new one is open', async () => {
  const log = new LogFile({ file, maxBytes: 2, files: 1, sync: false });
  for (const letter of 'abcd') log.write(letter);
  await until(() => read('.1') === 'abcd' && read() !== undefined);
  log.close();
  expect(read()).toBe('');
});
