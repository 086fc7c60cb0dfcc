import { expect, test } from '@jest/globals';
import { isoDate, Zone } from './iso-date.js';

const momentOf = (text: string, zone: string): string => new Date(new Zone(zone).timeOf(isoDate(text))).toISOString();

test.each([
  ['2026', '2026-01-01T00:00:00.000Z'],
  ['2026-05', '2026-05-01T00:00:00.000Z'],
  ['2028-02-29', '2028-02-29T00:00:00.000Z'],
  ['2026-05-31 18:00', '2026-05-31T18:00:00.000Z'],
  ['2026-05-01T00:30+02:00', '2026-04-30T22:30:00.000Z'],
  ['2026-05-01T00:30:00+0200', '2026-04-30T22:30:00.000Z'],
  ['2026-05-01 00:30:00 -0330', '2026-05-01T04:00:00.000Z'],
  ['2026-05-01T00:30-02', '2026-05-01T02:30:00.000Z'],
  ['2026-05-31T18:00:01.25Z', '2026-05-31T18:00:01.250Z'],
  ['2026-05-31T18:00:01,250000000+00:00', '2026-05-31T18:00:01.250Z'],
])('%s is %s', (text, moment) => {
  expect(momentOf(text, 'UTC')).toBe(moment);
});

test.each([
  '',
  'May',
  '202605',
  '1777593600000',
  '01/05/2026',
  '2026-13',
  '2026-02-30',
  '2026-05T10:00',
  '2026-05-01T25:00',
  '2026-05-01T10:00+2500',
  '2026-05-01T10:00+02:60',
])('%j is refused', (text) => expect(() => isoDate(text)).toThrow('Expected an ISO date'));

test.each([
  ['in winter', '2026', 'Europe/Berlin', '2025-12-31T23:00:00.000Z'],
  ['in summer', '2026-06', 'Europe/Berlin', '2026-05-31T22:00:00.000Z'],
  ['with an offset of its own', '2026-06-01T00:00Z', 'Europe/Berlin', '2026-06-01T00:00:00.000Z'],
  ['just after the clocks go forward', '2026-03-29T03:00', 'Europe/Berlin', '2026-03-29T01:00:00.000Z'],
  ['that occurs twice', '2026-10-25T02:30', 'Europe/Berlin', '2026-10-25T00:30:00.000Z'],
  ['after the clocks go back', '2026-10-25T03:00', 'Europe/Berlin', '2026-10-25T02:00:00.000Z'],
  ['whose midnight is skipped', '2018-11-04', 'America/Sao_Paulo', '2018-11-04T03:00:00.000Z'],
  ['far east of UTC', '2026-06-01', 'Pacific/Kiritimati', '2026-05-31T10:00:00.000Z'],
])('a date %s is found in its zone', (_, text, zone, moment) => {
  expect(momentOf(text, zone)).toBe(moment);
});

test('the two moments that share a time on the wall differ in their offsets', () => {
  const zone = new Zone('America/St_Johns');
  const times = ['2026-11-01T04:00Z', '2026-11-01T05:00Z'].map(Date.parse);
  expect(times.map((time) => zone.showWallTime(time))).toEqual(['2026-11-01 01:30:00', '2026-11-01 01:30:00']);
  expect(times.map((time) => zone.showWithOffset(time).slice(-6))).toEqual(['-02:30', '-03:30']);
});

test.each(['', 'Berlin', 'Europe/Berlim', 'BST'])('the zone %j is refused', (name) => {
  expect(() => new Zone(name)).toThrow('Expected the name of a time zone');
});
