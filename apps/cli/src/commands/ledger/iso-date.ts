// Dates on the command line, and times in a zone.
import { InvalidArgumentError } from 'commander';

const date = /(?<year>\d{4})(?:-(?<month>\d\d)(?:-(?<day>\d\d))?)?/.source;
const time = /(?<minute>\d\d:\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d{1,9}))?)?/.source;
const offset = /(?<offset>Z| ?[+-]\d\d(?::?\d\d)?)/.source;
const pattern = new RegExp(`^${date}(?:(?<=-\\d\\d-\\d\\d)[T ]${time}${offset}?)?$`);
const dayMs = 86_400_000;

/** A date as it was written. */
export interface IsoDate {
  /** What a clock on the wall shows, in Unix milliseconds as if it were in UTC. */
  readonly wallTime: number;
  /** Undefined if it names none. */
  readonly offsetMs: number | undefined;
}

/** Parses a year, a month, a day or a moment in ISO 8601. */
export function isoDate(text: string): IsoDate {
  const parts = pattern.exec(text)?.groups ?? {};
  const { year, month = '01', day = '01', minute = '00:00', second = '00', fraction = '0' } = parts;
  const whole = `${year}-${month}-${day}T${minute}:${second}`;
  const wallTime = Date.parse(`${whole}.${fraction}Z`);
  const offsetMs = parts['offset'] === undefined ? undefined : parseOffset(parts['offset']);
  // `Date` would take 30 February for a day in March.
  const isDate = !Number.isNaN(wallTime) && new Date(wallTime).toISOString().startsWith(whole);
  if (isDate && !Number.isNaN(offsetMs)) return { wallTime, offsetMs };
  throw new InvalidArgumentError('Expected an ISO date, such as 2026, 2026-05, 2026-05-31 or 2026-05-31T18:00+02:00.');
}

/** `Z`, `+02`, `+0200` or `+02:00`. NaN if it is out of range. */
function parseOffset(text: string): number {
  if (text === 'Z') return 0;
  const digits = text.replace(/\D/g, '').padEnd(4, '0');
  const sign = text.includes('-') ? '-' : '+';
  return 0 - Date.parse(`1970-01-01T00:00${sign}${digits.slice(0, 2)}:${digits.slice(2)}`);
}

/** A time zone, with the rules that Node knows. */
export class Zone {
  readonly name: string;
  readonly #format: Intl.DateTimeFormat;
  /** The movements of a block share their time, and `Intl` is slow. */
  #last = { time: Number.NaN, offsetMs: 0 };

  constructor(name: string) {
    // `Intl` also takes abbreviations, and reads BST as the time of Bangladesh.
    const isFullName = name.includes('/') || ['UTC', 'GMT'].includes(name.toUpperCase());
    const format = isFullName ? offsetFormat(name) : undefined;
    if (!format) throw new InvalidArgumentError('Expected the name of a time zone, such as Europe/Berlin or UTC.');
    this.name = name;
    this.#format = format;
  }

  /** The moment of a date, which is in this zone unless it has an offset. */
  timeOf({ wallTime, offsetMs }: IsoDate): number {
    if (offsetMs !== undefined) return wallTime - offsetMs;
    // The zone may change its offset around that time.
    const offsetBefore = this.#offsetAt(wallTime - dayMs);
    const offsetAfter = this.#offsetAt(wallTime + dayMs);
    const fits = (candidate: number): boolean => this.#offsetAt(wallTime - candidate) === candidate;
    // A time that occurs twice is taken the first time. One that the clocks skip is read as if they had not.
    const isAfterChange = !fits(offsetBefore) && fits(offsetAfter);
    return wallTime - (isAfterChange ? offsetAfter : offsetBefore);
  }

  /** `2026-05-31T20:00:00.000+02:00` */
  showWithOffset(time: number): string {
    const offsetMs = this.#offsetAt(time);
    const hoursAndMinutes = new Date(Math.abs(offsetMs)).toISOString().slice('1970-01-01T'.length, -':00.000Z'.length);
    return new Date(time + offsetMs).toISOString().replace('Z', `${offsetMs < 0 ? '-' : '+'}${hoursAndMinutes}`);
  }

  /** `2026-05-31 20:00:00`, which spreadsheets take for a time. */
  showWallTime(time: number): string {
    const shown = new Date(time + this.#offsetAt(time)).toISOString();
    return shown.replace('T', ' ').slice(0, -'.000Z'.length);
  }

  #offsetAt(time: number): number {
    if (time !== this.#last.time) {
      const [, sign, hours = 0, minutes = 0] = /GMT(?:([+-])(\d\d):(\d\d))?/.exec(this.#format.format(time))!;
      const ms = (Number(hours) * 60 + Number(minutes)) * 60_000;
      this.#last = { time, offsetMs: sign === '-' ? -ms : ms };
    }
    return this.#last.offsetMs;
  }
}

/** Undefined if Node does not know the zone. */
function offsetFormat(timeZone: string): Intl.DateTimeFormat | undefined {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  } catch {
    return undefined;
  }
}
