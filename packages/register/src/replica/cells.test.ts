import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { compareTimestamps } from '../timestamp.js';
import { Cells } from './cells.js';

const keys: readonly string[] = ['a', 'b', 'c'];
const arbitraryCell = fc.record({
  set: fc.nat(),
  counter: fc.maxSafeNat(),
  writer: fc.constantFrom('S1', 'S2', '127.0.0.20:8000'),
  incarnation: fc.constantFrom('0123456789abcdef', 'fedcba9876543210'),
  value: fc.option(fc.uint8Array({ maxLength: 600, size: 'medium' }), { nil: undefined }),
});
const arbitraryCells = fc.uniqueArray(fc.tuple(fc.constantFrom(...keys), arbitraryCell), {
  selector: ([, { counter }]) => counter,
});

test('what is kept last under a key is there, whatever it is: every byte, empty or a tombstone', async () => {
  await fc.assert(
    fc.property(arbitraryCells, (drawn) => {
      const kept = drawn.toSorted(([, a], [, b]) => compareTimestamps(a, b));
      const cells = new Cells();
      const latest = new Map(kept);
      for (const [key, { set, ...cell }] of kept)
        expect(cells.keep(key, set, cell)).toBe([...latest.keys()].indexOf(key));
      expect([...cells.sets()]).toEqual([...latest].map(([key, { set }]) => [key, set]));
      for (const key of keys) {
        const expected = latest.get(key);
        expect(cells.setOf(key)).toBe(expected?.set);
        if (!expected) {
          expect([cells.cell(key), cells.timestamp(key)]).toEqual([undefined, undefined]);
          continue;
        }
        const { counter, writer, incarnation, value } = expected;
        expect(cells.cell(key)).toEqual({ counter, writer, incarnation, value });
        expect(cells.timestamp(key)).toEqual({ counter, writer, incarnation });
      }
    }),
  );
});

test('a cell whose timestamp is not greater than that of the kept one stops the node', () => {
  const cells = new Cells();
  const cell = { counter: 2, writer: 'S2', incarnation: '0123456789abcdef', value: undefined };
  cells.keep('a', 1, cell);
  for (const older of [cell, { ...cell, counter: 1 }, { ...cell, writer: 'S1' }]) {
    expect(() => cells.keep('a', 1, older)).toThrow('the timestamp of a cell only rises');
  }
  cells.keep('a', 1, { ...cell, writer: 'S3' });
  expect(cells.timestamp('a')?.writer).toBe('S3');
});
