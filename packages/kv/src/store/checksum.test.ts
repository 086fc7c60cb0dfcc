import { expect, test } from '@jest/globals';
import { deletionOf } from './history.js';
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

test.each([
  [16_383, 968123491],
  [16_384, -1249914511],
  [16_385, -2069891583],
  [100_000, 828726579],
])('the checksum of a binary value of %i bytes is that of release 0.9.0', (length, checksum) => {
  const bytes = Array.from({ length }, (_, i) => (i * i + (i >> 8)) % 256);
  const store = new Revisions();
  store.append({ ...change(0, 3), value: Buffer.from(bytes).toString('latin1') });
  expect(Revisions.checksumOf(store)).toBe(checksum);
});

test('a deferred checksum equals one that was kept, and is kept from then on', () => {
  const kept = new Revisions();
  const deferred = new Revisions();
  Revisions.deferChecksum(deferred);
  const other = { ...change(3, 4), key: 'other' };
  for (const changes of [[change(1, 2), change(2, 3), other, deletionOf(other, 5)], [change(4, 6)]]) {
    for (const each of changes) {
      kept.append(each);
      deferred.append(each);
    }
    expect(Revisions.checksumOf(deferred)).toBe(Revisions.checksumOf(kept));
  }
});
