import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { temporaryDirectory } from '../../../kernel/test/temporary-directory.js';
import { serverDirectory } from './local-servers.js';

const parent = temporaryDirectory();

test('a new folder has no colon on Windows, and the id as its name elsewhere', () => {
  expect(serverDirectory(parent, '[::1]:81', 'win32')).toBe(join(parent, '[%3A%3A1]%3A81'));
  expect(serverDirectory(parent, 'S1', 'win32')).toBe(join(parent, 'S1'));
  expect(serverDirectory(parent, 'a:81', 'linux')).toBe(join(parent, 'a:81'));
});

test('an existing folder is used, whichever platform named it', () => {
  for (const name of ['b:81', 'c%3A81']) mkdirSync(join(parent, name));
  expect(serverDirectory(parent, 'b:81', 'win32')).toBe(join(parent, 'b:81'));
  expect(serverDirectory(parent, 'c:81', 'linux')).toBe(join(parent, 'c%3A81'));
});
