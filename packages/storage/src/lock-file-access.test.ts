import { fstatSync, readSync, writeSync } from 'node:fs';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { lockDirectory } from './lock.js';

const tryLock = jest.fn<(descriptor: number) => boolean>(() => true);
jest.unstable_mockModule('fs-native-extensions', () => ({ default: { tryLock, unlock() {} } }));

let directory: string;
let unlock: (() => Promise<void>) | undefined;
let descriptor: number;
beforeEach(async () => {
  directory = temporaryDirectory();
  unlock = await lockDirectory(directory);
  descriptor = tryLock.mock.lastCall![0];
});
afterEach(() => unlock?.());

test('the lock file is not opened for appending, which Windows refuses to lock', () => {
  writeSync(descriptor, 'a', 0);
  writeSync(descriptor, 'b', 0);
  expect(fstatSync(descriptor).size).toBe(1);
});

test('the lock file is not opened for reading, which would make it look inherited from a parent process', () => {
  expect(() => readSync(descriptor, Buffer.alloc(1))).toThrow(/EBADF|EPERM/);
});
