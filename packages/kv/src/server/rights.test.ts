import { expect, test } from '@jest/globals';
import { demandKeys } from './rights.js';

test.each([
  ['app/a', '', 'app/a'],
  ['app/', 'app0', 'app/*'],
  ['app/a', 'app0', 'app/*'],
  ['app/a', 'app/z', 'app/*'],
  ['app/', 'app0x', 'app*'],
  ['app/', 'app1', 'app*'],
  ['app/', 'b', 'a*'],
  ['app/', '\0', '*'],
  ['\0', '\0', '*'],
])('the keys from %j to %j need a right for %s', (key, rangeEnd, expected) => {
  const subjects: string[] = [];
  const rights = { allows: () => true, demand: (_: string, subject: string) => void subjects.push(subject) };
  demandKeys(rights, 'read', { key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) });
  expect(subjects).toEqual([expected]);
});
