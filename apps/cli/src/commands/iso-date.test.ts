import { expect, test } from '@jest/globals';
import { isoDate } from './iso-date.js';

test.each([
  ['2026-05', '2026-05-01T00:00:00.000Z'],
  ['2028-02-29', '2028-02-29T00:00:00.000Z'],
  ['2026-05-31 18:00', '2026-05-31T18:00:00.000Z'],
  ['2026-05-01T00:30+02:00', '2026-04-30T22:30:00.000Z'],
  ['2026-05-31T18:00:01.25Z', '2026-05-31T18:00:01.250Z'],
])('%s is %s', (text, moment) => {
  expect(isoDate(text).toISOString()).toBe(moment);
});

test.each([
  '',
  'May',
  '2026',
  '1777593600000',
  '01/05/2026',
  '2026-13',
  '2026-02-30',
  '2026-05T10:00',
  '2026-05-01T25:00',
])('%j is refused', (text) => expect(() => isoDate(text)).toThrow('Expected an ISO date'));
