import { expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { CounterAudit } from './counter-audit.js';

const unknown = new SynodError('deadline', 'no answer', { definite: false });
const refused = new SynodError('no_quorum', 'no leader');

async function problemsOf(outcomes: (number | Error)[], last: number) {
  const audit = new CounterAudit();
  for (const outcome of outcomes) {
    await audit.raise(() => (typeof outcome === 'number' ? Promise.resolve(outcome) : Promise.reject(outcome)));
  }
  return audit.problems(last);
}

test.each([1, 2])('a call with an unknown outcome may count or not: %d', async (last) => {
  expect(await problemsOf([1, unknown, refused], last)).toEqual([]);
});

test.each([
  ['a lost count', [1, 2], 1, 'ends at 1'],
  ['a refused call that has counted', [1, refused], 2, 'ends at 2'],
  ['a repeated call', [unknown], 2, 'ends at 2'],
  ['one count for two calls', [1, 1], 2, 'returned 1 twice'],
  ['a count that falls', [2, 1], 2, 'returned 1 after 2'],
])('%s is reported', async (_, outcomes, last, problem) => {
  expect(await problemsOf(outcomes, last)).toEqual([expect.stringContaining(problem)]);
});
