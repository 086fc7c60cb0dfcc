// Reads cron patterns, which users may have copied from crontab, node-cron, Spring, Quartz or AWS. An accepted pattern
// is stored in the plain syntax of `croner`, so that it means the same to every release. A pattern that ends with a
// year, as on AWS, is refused.
import { invalid } from '../../protocol/requests.js';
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
const months = ['JAN', 'FEB', 'MAR', 'APR', 'MAY', 'JUN', 'JUL', 'AUG', 'SEP', 'OCT', 'NOV', 'DEC'];

interface FieldOfAws {
  readonly least: number;
  readonly most: number;
  readonly names?: readonly string[];
}

/** The ranges of the fields of a pattern on AWS: the minute, the hour, the day, the month and the weekday. */
const fieldsOfAws: readonly FieldOfAws[] = [
  { least: 0, most: 59 },
  { least: 0, most: 23 },
  { least: 1, most: 31 },
  { least: 1, most: 12, names: months },
  { least: 1, most: 7, names: weekdays },
];

export interface Reading {
  readonly ticks: Ticks;
  /**
   * Sentences for a warning, if other cron tools read the pattern differently. Each names the difference, and advises
   * what to write.
   */
  readonly doubts: readonly string[];
}

/**
 * Parses a user's cron pattern, and notes its ambiguities. Throws `SynodError` `invalid_argument` for a wrong pattern
 * or zone.
 */
export function readPattern(pattern: string, timeZone: string): Reading {
  const fields = fieldsOf(pattern);
  // AWS shows its patterns as `cron(...)`.
  const unwrapped = fields.map((field) => field.replace(/^cron\(|\)$/, ''));
  refuseFieldsOfAws(unwrapped, pattern);
  const asWritten = new Ticks(typeof pattern === 'string' ? fields.join(' ') : pattern, timeZone);
  const doubts = doubtsAboutWeekday(fields);
  const day = fields.at(-3)!;
  const weekday = fields.at(-1)!;
  const restrictsBoth = !isAny(day) && !isAny(weekday);
  if (!restrictsBoth || weekday.startsWith('+')) return { ticks: asWritten, doubts };

  const both = withWeekday(fields, `+${weekday}`);
  const isBothMeant = day.startsWith('*') || weekday.startsWith('*');
  // As in crontab, both day fields must match if one begins with `*`. But if no date matches both, either field is
  // enough, because release 0.7.0 accepts such a pattern with that meaning.
  const ticksOfBoth = Ticks.ifValid(both, timeZone);
  if (isBothMeant && ticksOfBoth) return { ticks: ticksOfBoth, doubts };
  const forBoth = ticksOfBoth ? `For both, write '${both}'` : 'No date matches both';
  const doubt =
    'It runs on days that match either day field, as in crontab, but node-cron and Spring demand both. ' +
    `${forBoth}. For either, keep it, or give each day field a job of its own`;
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

/**
 * Throws for a six-field pattern from AWS, which ends with a year instead of beginning with a second. It is recognised
 * by the `?` that AWS demands in one day field, which here would be the hour or the month.
 */
function refuseFieldsOfAws(fields: readonly string[], pattern: string): void {
  const [, , day, month, weekday, year] = fields;
  const isOfAws = fields.length === 6 && (day === '?') !== (weekday === '?') && month !== '?' && year !== '?';
  if (!isOfAws) return;
  const rule = 'not end with a year, as on AWS, since six fields begin with the second';
  if (year !== '*')
    throw invalid('pattern', `${rule}: no pattern is limited to some years, so let the task check that`, pattern);
  const translated = fromAws(fields);
  const advice = Ticks.ifValid(translated, 'UTC') ? `write '${translated}'` : 'see docs/reference/jobs.md#patterns';
  throw invalid('pattern', `${rule}: ${advice}`, pattern);
}

/** The pattern that has the same ticks here as these fields have on AWS. It may be one that croner refuses. */
function fromAws(fields: readonly string[]): string {
  const translated = fieldsOfAws.map((field, index) => {
    const items = fields[index]!.toUpperCase().split(',');
    return items.map((item) => itemFromAws(item, field)).join();
  });
  // On AWS, the weekday `L` alone is the last day of the week.
  const weekday = translated.at(-1) === 'L' ? 'SAT' : namedFrom(1, translated.at(-1)!);
  return withWeekday(translated, weekday);
}

/** Rewrites the two forms that croner lacks: a step without an end (`5/15`), and a range that wraps around (`22-2`). */
function itemFromAws(item: string, { least, most, names = [] }: FieldOfAws): string {
  const numberOf = (text: string): number => (names.includes(text) ? names.indexOf(text) + least : Number(text));
  const [, start, step] = /^(\w+)\/(\d+)$/.exec(item) ?? [];
  if (start !== undefined) return numberOf(start) === least ? `*/${step}` : `${numberOf(start)}-${most}/${step}`;
  const [, from, to] = /^(\w+)-(\w+)$/.exec(item) ?? [];
  const wraps = from !== undefined && numberOf(from) > numberOf(to!);
  return wraps ? `${numberOf(from)}-${most},${least}-${numberOf(to!)}` : item;
}

function doubtsAboutWeekday(fields: readonly string[]): string[] {
  const weekday = fields.at(-1)!;
  const hasNumber = /(?<![#/\d])\d/.test(weekday);
  // Quartz and AWS demand a `?` in one day field, so a pattern with one probably comes from there.
  if (fields.at(-3) === '?' && hasNumber) {
    const difference = 'Here, as in Spring, 1 is Monday, but in Quartz and on AWS it is Sunday';
    // Quartz and AWS have no weekday 0, so such a pattern has no second reading to offer.
    if (/(^|[,+-])0(?!\d)/.test(weekday)) return [`${difference}. Write the days as names, such as SUN`];
    const here = withWeekday(fields, namedFrom(0, weekday));
    const there = withWeekday(fields, namedFrom(1, weekday));
    return [`${difference}. Write '${here}', or for their days '${there}'`];
  }
  // Only a pattern with a second can come from Spring.
  if (fields.length !== 6) return [];
  const step = Number(/^\*\/([2-7])$/.exec(weekday)?.[1]);
  if (!step) return [];
  const sundayFirst = weekdays.filter((_, index) => index % step === 0);
  const mondayFirst = [...weekdays.slice(1), 'SUN'].filter((_, index) => index % step === 0);
  // A weekday that begins with `*` makes both day fields apply. The suggested list of names needs a `+` to keep that
  // rule.
  const mark = isAny(fields[3]!) ? '' : '+';
  const here = withWeekday(fields, mark + sundayFirst.join());
  const there = withWeekday(fields, mark + mondayFirst.join());
  return [
    `Here the steps of the week begin on Sunday, but in Spring on Monday. Write '${here}', or for Spring's days '${there}'`,
  ];
}

/**
 * Replaces the numbers of days in a weekday field with their names, given that Sunday has the number `sunday`. A number
 * after `/` or `#` is not a day, and stays.
 */
function namedFrom(sunday: number, weekday: string): string {
  const named = weekday.replace(/(?<![#/\d])\d+/g, (number) => weekdays[(Number(number) - sunday) % 7] ?? number);
  return named.replace(/([A-Z]{3})L\b/g, '$1#L');
}

function withWeekday(fields: readonly string[], weekday: string): string {
  return fields.with(-1, weekday).join(' ');
}
