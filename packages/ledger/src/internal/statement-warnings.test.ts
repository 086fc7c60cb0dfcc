import { expect, test } from '@jest/globals';
import { warningsOf, type Reading } from './statement-warnings.js';

const now = Date.parse('2026-06-02');
const until = Date.parse('2026-06-01');
const day = 86_400_000;
const sound = { confirmed: true, final: false, chainTime: until - day, serverTime: now };
const final = { ...sound, final: true, chainTime: until };
const paid = (executedAfter?: number) => ({ uncommitted: { amount: 5n, executedAfter } });

test.each<[string, Partial<Reading>, string[]]>([
  ['a final statement', { firstPage: final }, []],
  ['a final statement without a majority', { firstPage: { ...final, confirmed: false } }, []],
  ['an ended period without a later block', {}, ['NOT_FINAL']],
  ["a period that only the home's clock has ended", { now: until - 1 }, ['NOT_FINAL']],
  [
    "a period that only the reader's clock has ended",
    { firstPage: { ...sound, serverTime: until - 1 } },
    ['NOT_FINAL'],
  ],
  ['a period that goes on', { until: now + day }, []],
  ['an ended period from a home of 0.4.0', { firstPage: { confirmed: true } }, ['NOT_FINAL']],
  ['a payment that may be of the period', { firstPage: { ...final, ...paid(until - 1) } }, ['UNCOMMITTED']],
  ['a payment from before a restart', { firstPage: { ...final, ...paid() } }, ['UNCOMMITTED']],
  ['a payment after the period became final', { firstPage: { ...final, ...paid(until) } }, []],
  [
    'a payment after a block from the future',
    { firstPage: { ...final, chainTime: now + day, ...paid(now + day) } },
    ['UNCOMMITTED', 'TIME_AHEAD'],
  ],
  ['a payment and no period', { until: undefined, firstPage: { ...sound, ...paid(now) } }, ['UNCOMMITTED']],
  ['a time that is slightly ahead', { firstPage: { ...final, chainTime: now + 2_000 } }, []],
  ['a time ahead of all clocks', { firstPage: { ...final, chainTime: now + day } }, ['TIME_AHEAD']],
  [
    "a time ahead of the reader's clock",
    { firstPage: { ...final, chainTime: now + day, serverTime: now + day } },
    ['TIME_AHEAD'],
  ],
])('the warnings of %s', (_, reading, codes) => {
  const warnings = warningsOf({ account: 'cy', until, firstPage: sound, now, ...reading });
  expect(warnings.map(({ code }) => code.replace('SYNOD_STATEMENT_', ''))).toEqual(codes);
});
