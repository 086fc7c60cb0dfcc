import { expect, test } from '@jest/globals';
import { Values } from './values.js';

const bytes = (length: number): Uint8Array => Uint8Array.from({ length }, (_, i) => 255 - i);
const kinds = [undefined, ...[0, 1, 30, 31, 32, 33, 64, 65, 254, 255, 256].map(bytes)];

test('a value of any length takes the place of any other, and leaves its neighbours alone', () => {
  const values = new Values();
  for (const place of [0, 1, 2]) values.set(place, bytes(31));
  for (const former of kinds) {
    for (const value of kinds) {
      values.set(1, former);
      values.set(1, value);
      expect([0, 1, 2].map((place) => values.get(place))).toEqual([bytes(31), value, bytes(31)]);
    }
  }
});

test('all are there when there have come to be many', () => {
  const values = new Values();
  const all = Array.from({ length: 300 }, (_, place) => kinds[place % kinds.length]);
  all.forEach((value, place) => values.set(place, value));
  expect(all.map((_, place) => values.get(place))).toEqual(all);
});

test.each([2, 40, 80])('of %d bytes: neither what was given nor what was got is what rests', (length) => {
  const values = new Values();
  const given = bytes(100).subarray(0, length);
  values.set(0, given);
  given.fill(0);
  values.get(0)!.fill(0);
  expect(values.get(0)).toEqual(bytes(length));
});

test.each([2, 40, 80])('of a part of a buffer, %d bytes, that part alone is kept', (length) => {
  const values = new Values();
  const part = bytes(100).subarray(3, 3 + length);
  values.set(0, part);
  expect(values.get(0)).toEqual(part.slice());
});
