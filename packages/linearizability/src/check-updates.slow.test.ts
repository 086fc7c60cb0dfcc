import assert from 'node:assert/strict';
import { beforeAll, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { bruteForce } from '../test/brute-force.js';
import { concurrentUpdates, smallUpdates } from '../test/random-history.js';
import { checkHistory, type Operation } from './index.js';

const seed = 2017;

/** Operations of one key and one process each, one after the other unless they say otherwise. */
function inTurn(...operations: Partial<Operation>[]): Operation[] {
  const defaults = { f: 'read', key: 'x', value: null, outcome: 'ok' } as const;
  return operations.map((it, i) => ({ ...defaults, process: i, start: 10 * i, end: 10 * i + 5, ...it }));
}

const write = (value: string | number) => ({ f: 'write', value }) as const;
const append = (value: string) => ({ f: 'append', value }) as const;
const cas = (expected: number, value: number) => ({ f: 'cas', expected, value }) as const;
const verdictOf = (...operations: Partial<Operation>[]) => checkHistory(inTurn(...operations)).verdict;
const explanationOf = (...operations: Partial<Operation>[]) => checkHistory(inTurn(...operations)).keys[0]!.explanation;

describe.each([
  ['cas', smallUpdates(['read', 'write', 'cas', 'cas'], ['a', 'b', 'c'])],
  ['append', smallUpdates(['read', 'write', 'append', 'append'], ['a', 'b', 'c'], ['a', 'b', 'ab', 'ba', 'abc'])],
  ['cas and append', smallUpdates(['read', 'write', 'cas', 'append'], ['a', 'b', 'c'], ['a', 'b', 'ab'])],
  [
    'texts that can be split in several ways',
    smallUpdates(['read', 'write', 'cas', 'append', 'append'], ['a', 'b', 'ab', 'aa', '']),
  ],
])('small random histories with %s', (_, histories) => {
  test('the verdict is that of brute force, and a counterexample holds the reads that prove it', async () => {
    let violated = 0;
    await fc.assert(
      fc.property(histories, (operations) => {
        const { verdict, counterexample } = checkHistory(operations, { initial: null }).keys[0]!;
        assert.equal(verdict, bruteForce(operations, null) ? 'linearizable' : 'violated');
        if (verdict === 'linearizable') return;
        violated++;
        const part = operations.filter(
          (it) => counterexample!.operations.includes(it) || (it.f !== 'read' && !it.mismatch),
        );
        assert.equal(bruteForce(part, null), false);
      }),
      { seed, numRuns: 2500 },
    );
    expect(violated).toBeGreaterThan(250);
    expect(violated).toBeLessThan(2250);
  });
});

test('a failed cas says nothing about the register, unless it is a mismatch', () => {
  expect(verdictOf(write(1), { ...cas(1, 2), outcome: 'fail' }, { value: 1 })).toBe('linearizable');
  expect(verdictOf(write(1), { ...cas(1, 2), outcome: 'fail' }, { value: 2 })).toBe('violated');
  expect(verdictOf(write(1), { ...cas(1, 2), outcome: 'fail', mismatch: true })).toBe('violated');
  expect(verdictOf(write(1), { ...cas(3, 2), outcome: 'fail', mismatch: true })).toBe('linearizable');
});

test('a write of unknown outcome that nobody read can explain a mismatch', () => {
  const lost = { ...write(7), outcome: 'info', end: undefined } as const;
  expect(verdictOf(write(1), lost, { ...cas(1, 2), outcome: 'fail', mismatch: true })).toBe('linearizable');
});

test('with appends a key starts empty or null, whichever the history observes, but not both', () => {
  expect(verdictOf({ value: '' }, append('a'), { value: 'a' }, { key: 'y', value: '' })).toBe('linearizable');
  expect(verdictOf({ value: null }, append('a'), { value: 'a' })).toBe('linearizable');
  expect(verdictOf({ value: null }, { value: '' }, append('a'))).toBe('violated');
  expect(verdictOf({ value: '' })).toBe('violated');
});

describe('a counterexample shows', () => {
  test('two cas that both won, without the chain that led there', () => {
    expect(explanationOf(write(0), cas(0, 1), cas(1, 2), cas(2, 3), cas(2, 4), { value: 4 })).toMatchInlineSnapshot(`
      "cas 2→3 of process 3 found 2
      cas 2→4 of process 4 found 2
      no order of these operations explains that
      process 2  ├ cas 1→2 ┤
      process 3              ├ cas 2→3 ┤
      process 4                          ├ cas 2→4 ┤"
    `);
  });

  test('a mismatch while the register held the expected value', () => {
    expect(explanationOf(write(0), write(1), { ...cas(1, 2), outcome: 'fail', mismatch: true })).toMatchInlineSnapshot(`
      "cas 1→2 of process 2 found a value other than 1
      no order of these operations explains that
      process 1  ├ write 1 ┤
      process 2              ├ cas 1→2 mismatch ╳"
    `);
  });

  test('a lost append, without those that were kept', () => {
    expect(explanationOf(append('a'), append('b'), append('c'), { value: 'ac' })).toMatchInlineSnapshot(`
      "process 3 read "ac", without "b"
      no order of these operations explains that
      not drawn: other appends whose text was observed (2)
      process 1  ├ append "b" ┤
      process 3                 ├ read "ac" ┤"
    `);
  });

  test('appends in the wrong order', () => {
    expect(explanationOf(append('a'), append('b'), append('c'), { value: 'acb' })).toMatchInlineSnapshot(`
      "process 3 read "acb", with "c" before "b"
      no order of these operations explains that
      not drawn: other appends whose text was observed (1)
      process 1  ├ append "b" ┤
      process 2                 ├ append "c" ┤
      process 3                                ├ read "acb" ┤"
    `);
  });

  test('a read that went back, by the two reads alone', () => {
    const late = { ...append('b'), end: 99 };
    expect(explanationOf(append('a'), late, { value: 'ab' }, { value: 'a' })).toMatchInlineSnapshot(`
      "process 2 read "ab"
      process 3 read "a"
      no order of these operations explains that
      not drawn: other appends whose text was observed (2)
      process 2  ├ read "ab" ┤
      process 3                ├ read "a" ┤"
    `);
  });

  test('an append that was applied twice', () => {
    expect(explanationOf(append('a'), append('b'), { value: 'abb' })).toMatchInlineSnapshot(`
      "process 2 read "abb", which the appends cannot produce
      no order of these operations explains that
      not drawn: other appends whose text was observed (2)
      process 2  ├ read "abb" ┤"
    `);
  });
});

describe.each([
  ['cas on five values', { update: 'cas', values: 5, clients: 10, unknown: 0.03 }],
  ['cas on unique values', { update: 'cas', values: Infinity, clients: 10, unknown: 0.03 }],
  ['appends', { update: 'append', values: Infinity, clients: 20, unknown: 0.01 }],
] as const)('1,000 concurrent operations with %s', (_, options) => {
  let history: Operation[];
  beforeAll(async () => {
    history = await concurrentUpdates({ ...options, seed, length: 1000 });
  });

  test('pass within the default limit', () => {
    expect(checkHistory(history).verdict).toBe('linearizable');
  });

  test('are never violated, wherever the limit stops the search', () => {
    for (let maxSteps = 100; maxSteps < 2000; maxSteps += 190) {
      expect(checkHistory(history, { maxSteps }).verdict).not.toBe('violated');
    }
  });

  test('are violated by one wrong read, which a few operations show', () => {
    const reads = history.filter(({ f, outcome }) => f === 'read' && outcome === 'ok');
    const wrong = { ...reads[100]!, value: options.values === 5 ? 5 : reads[50]!.value };
    const { counterexample } = checkHistory(history.with(history.indexOf(reads[100]!), wrong)).keys[0]!;
    expect(counterexample!.operations).toContain(wrong);
    expect(counterexample!.operations.length).toBeLessThan(6);
  });
});
