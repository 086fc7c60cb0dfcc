import { expect, test } from '@jest/globals';
import { clockProblems } from './clock-problems.js';

const now = Date.parse('2026-06-01');
const hour = 3_600_000;
const withErrors = (...errors: number[]) =>
  clockProblems({ self: 'S1', now, chainTime: now, errors: errors.map((ms, i) => ({ peer: `S${i + 2}`, ms })) });

test('only the server whose clock is far from most of its peers warns', () => {
  expect(withErrors(3 * hour, -90_000).clockWrong).toContain('S1 is 3 hours ahead of S2, 90 seconds behind S3');
  expect(withErrors(hour).clockWrong).toBeDefined();
  for (const errors of [[], [hour, 0], [2_000, -2_000]]) expect(withErrors(...errors)).toEqual({});
});

test("a ledger's time that is ahead of the clock is named", () => {
  const { timeAhead } = clockProblems({ self: 'S1', now, chainTime: Date.parse('2056-06-01'), errors: [] });
  expect(timeAhead).toContain('2056-06-01T00:00:00.000Z, which is 30 years ahead of the clock of S1');
});
