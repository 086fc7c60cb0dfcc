import { expect, jest, test } from '@jest/globals';
import { seededRandom } from '@synod/simulator';
import { idOfTick, Ticks } from './ticks.js';

const hourMs = 3_600_000;
const start = Date.parse('2027-01-01');

function between(ticks: Ticks, after: number, until: number): number[] {
  const found = [];
  for (let tick = ticks.after(after); tick <= until; tick = ticks.after(tick)) found.push(tick);
  return found;
}

// Berlin changes its clocks at 01:00 UTC on both days.
test.each([
  ['30 2 * * *', '2027-03-28', '01:00'],
  ['30 2 * * *', '2027-10-31', '00:30'],
  ['0,30 2 * * *', '2027-03-28', ''],
  ['0,30 2 * * *', '2027-10-31', '00:00 00:30 01:00 01:30'],
  ['0 * * * *', '2027-03-28', '00:00 01:00 02:00 03:00'],
  ['0 * * * *', '2027-10-31', '00:00 01:00 02:00 03:00'],
])('%s in Berlin ticks on %s at "%s" UTC, whenever a worker starts', (pattern, day, times) => {
  const ticks = new Ticks(pattern, 'Europe/Berlin');
  const midnight = Date.parse(day);
  const end = midnight + 3 * hourMs;
  const all = between(ticks, midnight - 1, end);
  expect(all.map((tick) => idOfTick(tick).slice(11, 16)).join(' ')).toBe(times);
  for (let time = midnight; time < end; time += 7 * 60_000) {
    expect(between(ticks, time, end)).toEqual(all.filter((tick) => tick > time));
  }
});

test.each(['0 6 * * *', '*/20 59 23 L * *', '0 9-11 * * MON', '0,30 2 * * *'])(
  'the last tick of %s is found',
  (pattern) => {
    const ticks = new Ticks(pattern, 'Europe/Berlin');
    const all = between(ticks, start, start + 8_760 * hourMs);
    const random = seededRandom(1);
    const times = Array.from({ length: 10 }, () => all[0]! + Math.floor(random() * (all.at(-1)! - all[0]!)));
    for (const until of [...times, all[0]!, all[5]!, all[5]! - 1]) {
      expect(ticks.lastUntil(until, all[0]!)).toBe(all.findLast((tick) => tick <= until));
    }
  },
);

test('the last of a year of seconds costs no more than the last of an hour', () => {
  const costOf = (hours: number) => {
    const ticks = new Ticks('* * * * * *', 'UTC');
    const after = jest.spyOn(ticks, 'after');
    expect(ticks.lastUntil(start + hours * hourMs + 500, start)).toBe(start + hours * hourMs);
    return after.mock.calls.length;
  };
  expect(costOf(8_760)).toBe(costOf(1));
});

test.each([
  ['0 6 * * *', 'Europe/London', true],
  ['0 * * * *', 'Asia/Kolkata', true],
  ['* * * * 1-5', 'Europe/Berlin', true],
  ['0 * * * *', 'Europe/Berlin', false],
  ['0 6 * * *', 'Atlantic/Reykjavik', false],
  ['0 6 * * *', 'Etc/Unknown', false],
])('%s has other ticks in %s than in UTC: %s', (pattern, zone, differs) => {
  expect(new Ticks(pattern, 'UTC').differsIn(zone, start)).toBe(differs);
});
