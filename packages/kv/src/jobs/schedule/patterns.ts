// Patterns as people bring them from crontab, node-cron, Spring, Quartz and AWS. Each becomes the spelling that is stored, which
// means the same to every release, because it is plain syntax of `croner`.
import { invalid } from '../../client/requests.js';
import { Ticks } from './ticks.js';

const nicknames: Readonly<Record<string, string>> = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@hourly': '0 * * * *',
};
const fullNames =
  /january|february|march|april|june|july|august|september|october|november|december|(sun|mon|tues|wednes|thurs|fri|satur)day/gi;
const weekdays = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];

export interface Reading {
  readonly ticks: Ticks;
  /** Where the tools disagree: what the pattern means here and there, and how to write each. */
  readonly doubts: readonly string[];
}

/** Throws `SynodError` `invalid_argument`. */
export function readPattern(pattern: string, timeZone: string): Reading {
  const fields = fieldsOf(pattern);
  refuseFieldsOfAws(fields, pattern);
  const asWritten = new Ticks(typeof pattern === 'string' ? fields.join(' ') : pattern, timeZone);
  const doubts = doubtsAboutWeekday(fields);
  const day = fields.at(-3)!;
  const weekday = fields.at(-1)!;
  const restrictsBoth = !isAny(day) && !isAny(weekday);
  if (!restrictsBoth || weekday.startsWith('+')) return { ticks: asWritten, doubts };

  const both = withWeekday(fields, `+${weekday}`);
  const isBothMeant = day.startsWith('*') || weekday.startsWith('*');
  // Where no date matches both, the pattern keeps the meaning with which 0.7.0 has accepted it.
  const ticksOfBoth = isBothMeant ? Ticks.ifValid(both, timeZone) : undefined;
  if (ticksOfBoth) return { ticks: ticksOfBoth, doubts };
  const doubt =
    'It runs on days that match either day field, as in crontab, but node-cron and Spring demand both. ' +
    `For both, write '${both}'. For either, keep it, or give each day field a job of its own`;
  return { ticks: asWritten, doubts: [...doubts, doubt] };
}

function fieldsOf(pattern: unknown): string[] {
  if (typeof pattern !== 'string') return [];
  const text = pattern.trim();
  const isNickname = text.startsWith('@');
  const expanded = isNickname ? (nicknames[text.toLowerCase()] ?? text) : text;
  return expanded.replace(fullNames, (name) => name.slice(0, 3)).split(/\s+/);
}

function isAny(field: string): boolean {
  return field === '*' || field === '?';
}

/** AWS has no second, but a year. It demands a `?` in one day field, which here would be the hour or the month. */
function refuseFieldsOfAws(fields: readonly string[], pattern: string): void {
  const [, , day, month, weekday, year] = fields;
  const isOfAws = fields.length === 6 && (day === '?') !== (weekday === '?') && month !== '?' && year !== '?';
  if (!isOfAws) return;
  const advice = `'${withWeekday(fields.slice(0, 5), namedFrom(1, weekday!))}'`;
  throw invalid(
    'pattern',
    `not end with a year, as on AWS, since six fields begin with the second: write ${advice}`,
    pattern,
  );
}

/** Only patterns with a second can come from Quartz or Spring. */
function doubtsAboutWeekday(fields: readonly string[]): string[] {
  if (fields.length !== 6) return [];
  const weekday = fields[5]!;
  // Quartz demands a `?` in one day field, and has no weekday 0.
  const mayBeOfQuartz = fields[3] === '?' && !/(^|[,+-])0/.test(weekday);
  if (mayBeOfQuartz && namedFrom(1, weekday) !== weekday) {
    const here = withWeekday(fields, namedFrom(0, weekday));
    const there = withWeekday(fields, namedFrom(1, weekday));
    return [
      `Here, as in Spring, 1 is Monday, but in Quartz it is Sunday. Write '${here}', or for Quartz's days '${there}'`,
    ];
  }
  const step = Number(/^\*\/([2-7])$/.exec(weekday)?.[1]);
  if (!step) return [];
  const sundayFirst = weekdays.filter((_, index) => index % step === 0);
  const mondayFirst = [...weekdays.slice(1), 'SUN'].filter((_, index) => index % step === 0);
  // Names would otherwise lose the rule that both day fields must match.
  const mark = isAny(fields[3]!) ? '' : '+';
  const here = withWeekday(fields, mark + sundayFirst.join());
  const there = withWeekday(fields, mark + mondayFirst.join());
  return [
    `Here the steps of the week begin on Sunday, but in Spring on Monday. Write '${here}', or for Spring's days '${there}'`,
  ];
}

/** A field of weekdays with names for its numbers, if Sunday has the number `sunday`. A step or a count keeps its number. */
function namedFrom(sunday: number, weekday: string): string {
  const named = weekday.replace(/(?<![#/\d])\d+/g, (number) => weekdays[(Number(number) - sunday) % 7] ?? number);
  return named.replace(/([A-Z]{3})L\b/g, '$1#L');
}

function withWeekday(fields: readonly string[], weekday: string): string {
  return fields.with(-1, weekday).join(' ');
}
