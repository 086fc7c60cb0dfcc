import { expect, test } from '@jest/globals';
import { auditLock, type Hold } from './lock-audit.js';

const hold = (token: number, start: number, end: number, write?: Hold['write']): Hold => ({
  ...{ lock: 'a', key: `a/${token}`, token, start: BigInt(start), end: BigInt(end) },
  ...(write && { write }),
});
const wrote = (count: number, revision: number) => ({ count, revision });
const kinds = (holds: Hold[], counter?: number, deletions = new Map<string, bigint>()) =>
  auditLock(holds, counter, deletions).map((problem) => problem.split(':')[0]);

test('turns that follow each other are correct, whether or not an unknown increment happened', () => {
  const holds = [hold(7, 20, 30, 'fenced'), hold(5, 0, 10, wrote(1, 6)), hold(9, 40, 50, 'unknown')];
  expect(kinds(holds, 1)).toEqual([]);
  expect(kinds(holds, 2)).toEqual([]);
});

test('a task whose signal had fired before it began never held the lock', () => {
  expect(kinds([hold(7, 0, 10), { lock: 'a', key: 'a/5', token: 5, start: 5n, write: 'fenced' }], 0)).toEqual([]);
});

test('a lock must not be deleted while its holder trusts it', () => {
  expect(kinds([hold(5, 0, 10)], 0, new Map([['a/5', 11n]]))).toEqual([]);
  expect(kinds([hold(5, 0, 10)], 0, new Map([['a/5', 9n]]))).toEqual(['expired early']);
});

test.each<[string[], Hold[], number | undefined]>([
  [['two holders'], [hold(5, 0, 10), hold(7, 9, 20)], 0],
  [['two holders', 'two holders'], [hold(5, 0, 100), hold(7, 10, 20), hold(9, 30, 40)], 0],
  [['token did not rise'], [hold(5, 0, 10), hold(5, 20, 30)], 0],
  [['write of an old holder accepted'], [hold(5, 0, 10, wrote(2, 9)), hold(7, 20, 30, wrote(1, 8))], 2],
  [['increment lost'], [hold(5, 0, 10, wrote(1, 6)), hold(7, 20, 30, wrote(1, 8))], undefined],
  [['wrong counter'], [hold(5, 0, 10, wrote(1, 6)), hold(7, 20, 30, wrote(2, 8))], 1],
  [['wrong counter'], [hold(5, 0, 10, 'unknown'), hold(7, 20, 30, wrote(2, 8))], 1],
  [['wrong counter'], [hold(5, 0, 10, wrote(1, 6)), hold(7, 20, 30, 'fenced')], 2],
])('it reports %j (case %#)', (expected, holds, counter) => {
  expect(kinds(holds, counter)).toEqual(expected);
});
