import { Cron } from 'croner';
import { invalid } from '../../client/requests.js';

const dayMs = 86_400_000;

/** The times of a cron pattern in a time zone, in Unix milliseconds. It sets no timer, and reads no clock. */
export class Ticks {
  /** With single spaces between its fields. */
  readonly pattern: string;
  readonly timeZone: string;
  readonly #cron: Cron;

  /** Throws `SynodError` `invalid_argument`. */
  constructor(pattern: string, timeZone: string) {
    const fields = typeof pattern === 'string' ? pattern.trim().split(/\s+/) : [];
    // croner takes a text with a colon for a single date.
    const isPattern = (fields.length === 5 || fields.length === 6) && !pattern.includes(':');
    if (!isPattern) throw invalid('pattern', "have five or six fields, as in '0 6 * * *'", pattern);
    if (!isTimeZone(timeZone)) throw invalid('timeZone', 'name a time zone, such as Europe/Berlin', timeZone);
    this.pattern = fields.join(' ');
    this.timeZone = timeZone;
    try {
      this.#cron = new Cron(this.pattern, { timezone: timeZone });
    } catch (error) {
      throw invalid('pattern', `be a cron pattern (${(error as Error).message})`, pattern);
    }
    if (this.after(0) === Infinity) throw invalid('pattern', 'name a date that exists', pattern);
  }

  /** The first tick that is later than `time`. `Infinity` if none comes. */
  after(time: number): number {
    // oxlint-disable-next-line no-restricted-globals -- it reads no clock
    return this.#cron.nextRun(new Date(time))?.getTime() ?? Infinity;
  }

  /** The last tick up to and including `until`, given an earlier one. Its cost does not grow with the ticks between them. */
  lastUntil(until: number, earlierTick: number): number {
    // Looks back twice as far each time, until there is a tick.
    let tick = Infinity;
    for (let spanMs = 1_000; tick > until; spanMs *= 2) tick = this.after(Math.max(until - spanMs, earlierTick - 1));
    // Then halves the span in which later ones may lie.
    let end = until;
    while (this.after(tick) <= end) {
      const middle = Math.floor((tick + end) / 2);
      const next = this.after(middle);
      if (next <= end) tick = next;
      else end = middle;
    }
    return tick;
  }

  equals(other: Pick<Ticks, 'pattern' | 'timeZone'>): boolean {
    return this.pattern === other.pattern && this.timeZone === other.timeZone;
  }

  /** Whether the pattern has other ticks in that zone. It samples a year, so that summer time counts. */
  differsIn(timeZone: string, from: number): boolean {
    if (timeZone === this.timeZone || !isTimeZone(timeZone)) return false;
    const other = new Ticks(this.pattern, timeZone);
    // A step of a day and an hour reaches every hour of every day of the week.
    for (let time = from; time < from + 366 * dayMs; time += (25 / 24) * dayMs) {
      if (this.after(time) !== other.after(time)) return true;
    }
    return false;
  }
}

/** The id of a tick's run. */
export function idOfTick(tick: number): string {
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  return new Date(tick).toISOString();
}

/** Undefined if the id is not that of a tick. */
export function tickInId(id: string | undefined): number | undefined {
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  const time = Date.parse(id ?? '');
  return !Number.isNaN(time) && idOfTick(time) === id ? time : undefined;
}

/** The zones of the IANA database that have three letters. */
const shortZones = new Set(['CET', 'EET', 'EST', 'GMT', 'HST', 'MET', 'MST', 'PRC', 'ROC', 'ROK', 'UCT', 'UTC', 'WET']);

function isTimeZone(timeZone: unknown): boolean {
  if (typeof timeZone !== 'string') return false;
  // The runtime knows further abbreviations, but in its own sense: `BST` is Bangladesh.
  if (/^[a-z]{3}$/i.test(timeZone)) return shortZones.has(timeZone.toUpperCase());
  try {
    new Intl.DateTimeFormat('en-US', { timeZone });
    return true;
  } catch {
    return false;
  }
}
