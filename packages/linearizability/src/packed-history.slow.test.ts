import assert from 'node:assert/strict';
import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { findViolation, type Tagged } from './check-tags.js';
import { checkHistory, checkTags, HistoryReader, type Operation } from './index.js';
import { PackedHistory } from './packed-history.js';
import { passesTags } from './fast-tag-check.js';
import { arbitrary } from '../test/random-history.js';

const seed = 1997;

function linesOf({ process, f, key, value, outcome, start, end, tag }: Operation): object[] {
  const invoked = { process, type: 'invoke', f, key, value, time: String(start) };
  return [invoked, { ...invoked, type: outcome, time: String(end ?? start), tag }];
}

function read(operations: readonly Operation[]): PackedHistory {
  const reader = new HistoryReader();
  for (const line of operations.flatMap(linesOf)) reader.add(JSON.stringify(line));
  return reader.endPacked();
}

test('keys that hold the same values are each decided as if it were alone', async () => {
  const one = arbitrary({ uniqueWrites: true, maxLength: 4 });
  const property = fc.property(fc.array(one, { minLength: 2, maxLength: 4 }), (registers) => {
    const alone = registers.map((operations) => checkHistory(operations).verdict);
    const all = registers.flatMap((operations, i) => operations.map((it) => ({ ...it, key: `k${i}` })));
    const packed = read(all.map((it, process) => ({ ...it, process })));
    expect(checkHistory(packed).keys.map(({ verdict }) => verdict)).toEqual(alone);
  });
  await fc.assert(property, { seed, numRuns: 2000 });
});

test('what was read is unpacked as it was written', async () => {
  const property = fc.property(arbitrary({ uniqueWrites: false, maxLength: 40 }), (operations) => {
    expect(read(operations).unpack()).toEqual(operations);
  });
  await fc.assert(property, { seed, numRuns: 200 });
});

test('times that are one number once they are rounded still order operations', () => {
  const at = (n: bigint) => 2n ** 60n + n;
  const done = { key: 'x', outcome: 'ok' } as const;
  const packed = read([
    { ...done, process: 0, f: 'write', value: 1, start: at(0n), end: at(1n), tag: [1, 'S1'] },
    { ...done, process: 1, f: 'read', value: null, start: at(2n), end: at(3n), tag: [0, 'S1'] },
  ]);
  expect(checkHistory(packed).verdict).toBe('violated');
  expect(checkTags(packed).violations).toHaveLength(1);
});

test('tags are acquitted exactly if no violation can be shown', async () => {
  const operation = fc.record({
    f: fc.constantFrom('read' as const, 'read' as const, 'write' as const),
    tag: fc.tuple(fc.nat(2), fc.constantFrom('S2', 'S10')),
    isConfused: fc.nat(9).map((chance) => chance === 9),
    start: fc.nat(9),
    duration: fc.nat(6),
  });
  let passed = 0;
  const numRuns = 6000;
  const property = fc.property(fc.array(operation, { minLength: 2, maxLength: 5 }), (drawn) => {
    const operations = drawn.map(({ f, tag, isConfused, start, duration }, process): Tagged => {
      const value = isConfused ? 'other' : tag.join();
      return { process, f, key: 'x', value, outcome: 'ok', start, end: start + duration, tag };
    });
    const packed = PackedHistory.of(operations);
    const hasPassed = passesTags(packed, packed.byKey[0]!.tagged);
    assert.equal(hasPassed, findViolation(operations) === undefined);
    if (hasPassed) passed++;
  });
  await fc.assert(property, { seed, numRuns });
  expect(passed).toBeGreaterThan(numRuns / 10);
  expect(passed).toBeLessThan(numRuns * 0.9);
});
