import { expect, test } from '@jest/globals';
import { Revisions } from './revisions.js';

const valueOf = (byte: number) => String.fromCharCode(byte).repeat(10_000);
const change = (byte: number, mod: number) => ({
  key: 'key',
  value: valueOf(byte),
  create: 2,
  mod,
  version: mod - 1,
  lease: 0n,
});

test('the checksum of a large value is the released one, and is the same after that value has replaced another', () => {
  const direct = new Revisions();
  direct.append(change(0xe9, 3));
  const replaced = new Revisions();
  replaced.append(change(0x41, 2));
  replaced.append(change(0xe9, 3));
  expect([direct, replaced].map((store) => Revisions.checksumOf(store))).toEqual([-788702592, -788702592]);
});
