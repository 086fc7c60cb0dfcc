import { Cron, CronPattern } from 'croner';
import { invalid } from '../../protocol/requests.js';
import { isTimeZone, offsetOf } from './zones.js';

const minutesOfDay = 1_440;
const dayMs = 86_400_000;
/** croner has a bit for each week of the month in which a weekday matches. */
const everyWeek = 63;

/** The ticks from `first` to `last`, in Unix milliseconds. */
export interface TickRange {
  readonly first: number;
  readonly last: number;
}

/** The times of a cron pattern in a time zone, in Unix milliseconds. It sets no timer, and reads no clock. */
export class Ticks {
  /** The cron pattern, with single spaces between its fields. */
  readonly pattern: string;
  readonly timeZone: string;
  readonly #cron: Cron;
  readonly #fields: CronPattern;

  /** Like the constructor, but returns undefined for an invalid pattern or zone. */
  static ifValid(pattern: string, timeZone: string): Ticks | undefined {
    try {
      return new Ticks(pattern, timeZone);
    } catch {
      return undefined;
    }
  }

  /** Throws `SynodError` `invalid_argument` if the pattern or the zone is invalid, or the pattern never matches. */
  constructor(pattern: string, timeZone: string) {
    const fields = typeof pattern === 'string' ? pattern.trim().split(/\s+/) : [];
    // Refuse a colon, because croner would read the text as a single date, and not as a pattern.
    const isPattern = (fields.length === 5 || fields.length === 6) && !pattern.includes(':');
    if (!isPattern) throw invalid('pattern', "have five or six fields, as in '0 6 * * *'", pattern);
    if (!isTimeZone(timeZone)) throw invalid('timeZone', 'name a time zone, such as Europe/Berlin', timeZone);
    this.pattern = fields.join(' ');
    this.timeZone = timeZone;
    try {
      this.#fields = new CronPattern(this.pattern);
      // Choose how croner treats daylight saving changes. Each time in a list runs once, even in an hour that is
      // repeated. A pattern that lists all 24 hours would lose an hour's ticks by that rule, so it follows the clock
      // instead.
      const fixedTimeRule = this.#fields.hour.every(Boolean) ? 'single-value' : 'no-wildcard';
      this.#cron = new Cron(this.pattern, { timezone: timeZone, fixedTimeRule });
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

  /**
   * Finds the last tick at or before `until`, without stepping through every tick. `earlierTick` must be a tick at or
   * before `until`, and limits the search.
   */
  lastUntil(until: number, earlierTick: number): number {
    // Looks back twice as far each time, until there is a tick.
    let tick = Infinity;
    for (let spanMs = 1_000; tick > until; spanMs *= 2) tick = this.after(Math.max(until - spanMs, earlierTick - 1));
    // Then bisects the span between that tick and `until`, to find the last tick.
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

  /**
   * Whether this pattern would tick at other instants in `timeZone` than in UTC. The zone's offset is sampled over the
   * year after `from`, to include daylight saving time.
   */
  differsIn(timeZone: string, from: number): boolean {
    if (!isTimeZone(timeZone)) return false;
    const months = Array.from({ length: 13 }, (_, month) => from + month * 30 * dayMs);
    const offsets = new Set(months.map((time) => offsetOf(timeZone, time)));
    return [...offsets].some((offset) => offset !== 0 && !this.#staysWhenMovedBy(offset));
  }

  #staysWhenMovedBy(minutes: number): boolean {
    if (this.#shareOfDays < 1) return false;
    const { hour, minute } = this.#fields;
    const ticksAt = (time: number): boolean => hour[Math.floor(time / 60)] === 1 && minute[time % 60] === 1;
    for (let time = 0; time < minutesOfDay; time++) {
      if (ticksAt(time) !== ticksAt((time + minutes + minutesOfDay) % minutesOfDay)) return false;
    }
    return true;
  }

  /** About how many ticks a day has on average. */
  get perDay(): number {
    const { second, minute, hour } = this.#fields;
    return countOf(second) * countOf(minute) * countOf(hour) * this.#shareOfDays;
  }

  /**
   * The approximate fraction of days on which the pattern ticks, or 1 for every day. Days such as `L` and `5#2` are
   * left out.
   */
  get #shareOfDays(): number {
    const { day, month, dayOfWeek, starDOM, starDOW, useAndLogic } = this.#fields;
    const ofMonth = countOf(day) / 31;
    const ofWeek = dayOfWeek.filter((weeks) => weeks === everyWeek).length / 7;
    const mustMatchBoth = useAndLogic || starDOM || starDOW;
    const days = mustMatchBoth ? ofMonth * ofWeek : 1 - (1 - ofMonth) * (1 - ofWeek);
    return (days * countOf(month)) / 12;
  }
}

function countOf(field: readonly number[]): number {
  return field.filter(Boolean).length;
}

/** The id of a tick's run. */
export function idOfTick(tick: number): string {
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  return new Date(tick).toISOString();
}

/** Returns the time of the tick that a run's id names, or undefined if the id is not exactly a `toISOString()`. */
export function tickInId(id: string | undefined): number | undefined {
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  const time = Date.parse(id ?? '');
  return !Number.isNaN(time) && idOfTick(time) === id ? time : undefined;
}

export function isTime(time: unknown): boolean {
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  return typeof time === 'number' && !Number.isNaN(new Date(time).getTime());
}
