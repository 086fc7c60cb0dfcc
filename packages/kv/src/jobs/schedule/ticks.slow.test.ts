import { expect, jest, test } from '@jest/globals';
import { seededRandom } from '@synod/simulator';
import { readPattern } from './patterns.js';
import { ticksNear, timesIn } from './tick-in-text.js';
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
  ['0,30 2 * * *', '2027-03-28', '01:00'],
  ['0,30 2 * * *', '2027-10-31', '00:00 00:30'],
  ['0 2,14 * * *', '2027-03-28', '01:00'],
  ['0 2,14 * * *', '2027-10-31', '00:00'],
  ['0 0-23 * * *', '2027-10-31', '00:00 01:00 02:00 03:00'],
  ['0 0-11,12-23 * * *', '2027-10-31', '00:00 01:00 02:00 03:00'],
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
  ['0 */2 * * *', 'Europe/London', true],
  ['*/30 * * * 0-6', 'Asia/Kolkata', false],
  ['0 * * * *', 'Europe/Berlin', false],
  ['0 6 * * *', 'Atlantic/Reykjavik', false],
  ['0 6 * * *', 'Etc/Unknown', false],
])('%s has other ticks in %s than in UTC: %s', (pattern, zone, differs) => {
  expect(new Ticks(pattern, 'UTC').differsIn(zone, start)).toBe(differs);
});

test.each([
  ['@daily', '0 0 * * *'],
  [' @Weekly ', '0 0 * * 0'],
  ['0 6 * March,MAY Monday-friday', '0 6 * Mar,MAY Mon-fri'],
  ['0 6 1-7 * */7', '0 6 1-7 * +*/7'],
  ['0 0 6 */2 * MON', '0 0 6 */2 * +MON'],
  ['0 6 */2 * *', '0 6 */2 * *'],
  ['0 0 6 ? * MON#2', '0 0 6 ? * MON#2'],
  ['0 0 6 * * 1-5', '0 0 6 * * 1-5'],
])('%s is stored as %s, without a doubt', (pattern, stored) => {
  expect(readPattern(pattern, 'UTC')).toMatchObject({ ticks: { pattern: stored }, doubts: [] });
});

test.each([
  ['0 6 1-7 * MON', ['0 6 1-7 * +MON']],
  ['0 0 6 ? * 2-6', ['0 0 6 ? * TUE-SAT', '0 0 6 ? * MON-FRI']],
  ['30 14 ? * 2-6', ['30 14 ? * TUE-SAT', '30 14 ? * MON-FRI']],
  ['0 0 6 ? * 6#3', ['0 0 6 ? * SAT#3', '0 0 6 ? * FRI#3']],
  ['0 0 6 ? * 6L', ['0 0 6 ? * SAT#L', '0 0 6 ? * FRI#L']],
  ['0 0 6 * * */3', ['0 0 6 * * SUN,WED,SAT', '0 0 6 * * MON,THU,SUN']],
])('%s keeps its meaning, and its doubt offers %j, which have none', (pattern, offers) => {
  const { ticks, doubts } = readPattern(pattern, 'UTC');
  expect(ticks.pattern).toBe(pattern);
  expect([...doubts.join().matchAll(/ '([^']+)'/g)].map(([, offer]) => offer)).toEqual(offers);
  for (const offer of offers) expect(readPattern(offer, 'UTC').doubts).toEqual([]);
});

test('a weekday 0 beside a `?` is doubted too', () => {
  expect(readPattern('0 6 ? * 0-4', 'UTC').doubts).toEqual([expect.stringContaining('as names')]);
});

test.each([
  ['0/15 * * * ? *', '*/15 * * * ?'],
  ['5/20 22-2 2/5 FEB/3 ? *', '5-59/20 22-23,0-2 2-31/5 2-12/3 ?'],
  ['0 6 ? NOV-FEB FRI-MON *', '0 6 ? 11-12,1-2 FRI-SAT,SUN-MON'],
  ['cron(0 6 * * ? *)', '0 6 * * ?'],
  ['0 6 ? * 2/2 *', '0 6 ? * MON-SAT/2'],
  ['0 6 ? * 6L *', '0 6 ? * FRI#L'],
  ['0 6 ? * L *', '0 6 ? * SAT'],
])("AWS's %s is refused with the advice %s, which is accepted without a doubt", (pattern, advice) => {
  expect(() => readPattern(pattern, 'UTC')).toThrow(`write '${advice}'`);
  expect(readPattern(advice, 'UTC')).toMatchObject({ ticks: { pattern: advice }, doubts: [] });
});

test('a pattern whose day fields never both match is not refused', () => {
  expect(readPattern('0 6 */15 * MON#2', 'UTC')).toMatchObject({
    doubts: [expect.stringContaining('either day field')],
  });
});

test.each([
  ['2027-01-04T05:00:00Z', ['2027-01-04T05:00']],
  ['2027-01-04 06:00:00,000+01', ['2027-01-04T05:00']],
  ['20270103T2330-0530', ['2027-01-04T05:00']],
  ['2027-07-04T06:00', ['2027-07-04T04:00']],
  ['2027-01-04', ['2027-01-04T05:00']],
  ['2027-10-31T02:30', ['2027-10-31T00:30', '2027-10-31T01:30']],
  ['2027-02-30', []],
  ['2027-01-04 6:00', ['2027-01-04T05:00']],
  ['2027/1/4', ['2027-01-04T05:00']],
  ['2027.01.04 5:00 UTC', ['2027-01-04T05:00']],
  ['4.1.2027, 06:00', []],
  ['1/4/27 6:00 AM EST', []],
  ['2027-01-04_06:00', []],
  ['Yesterday', []],
  ['today at 6am', []],
  ['monday', undefined],
  ['fix-2', undefined],
  ['2027-01-04-redo', undefined],
  ['2027-01-04-2', undefined],
  ['2027-01-04 06:00 again', undefined],
  ['todays-fix', undefined],
])('for a schedule in Berlin, %s stands for %j UTC', (text, times) => {
  const found = timesIn(text, new Ticks('0 6 * * *', 'Europe/Berlin'));
  expect(found?.map((time) => idOfTick(time).slice(0, 16))).toEqual(times);
});

test('a date is read although no later tick can be computed', () => {
  const ticks = new Ticks('0 6 * * *', 'Europe/Berlin');
  expect(timesIn('9999-12-31', ticks)).toEqual([Date.parse('9999-12-31T05:00Z')]);
  const monthly = new Ticks('0 6 1 * *', 'Europe/Berlin');
  expect(timesIn('9999-12-31', monthly)).toEqual([]);
  expect(ticksNear('9999-12-31', monthly, start)).toEqual([Date.parse('9999-12-01T05:00Z')]);
});
