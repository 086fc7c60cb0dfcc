import { expect, test } from '@jest/globals';
import { reasonCodeOf } from './transfer-reasons.js';

test.each([
  ['insufficient funds: S1 holds 100, 150 needed', 'insufficient_funds'],
  ['insufficient funds: withdrawn holds 100, 150 needed', 'insufficient_funds'],
  ['insufficient funds: S1 holds 100, 150 needed; the round did not hear from S3, S5', 'incomplete_round'],
  ['insufficient funds: x; the round did not hear from holds 1, 2 needed', 'insufficient_funds'],
  ['no majority answered: 1 of 3 servers connected, 2 needed', 'no_quorum'],
  ['no majority: too few servers to gather from, 3 of 5 needed', 'no_quorum'],
  ['executed, but not committed yet: no majority answered: 1 of 3 servers connected, 2 needed', 'no_quorum'],
  ['12 pending before it', 'behind_pending'],
  ['1 pending before it, which are paid first: S1 holds 9, 1 needed; the round did not hear from S3', 'behind_pending'],
  ['withdrawn', 'withdrawn'],
  ['still pending', undefined],
  ['', undefined],
])('the released reason %j has the code %s', (reason, code) => {
  expect(reasonCodeOf(reason)).toBe(code);
});
