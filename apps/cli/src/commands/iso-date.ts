import { InvalidArgumentError } from 'commander';

const date = /(?<month>\d{4}-\d\d)(?:-(?<day>\d\d))?/.source;
const time = /(?<minute>\d\d:\d\d)(?::(?<second>\d\d)(?<fraction>\.\d{1,9})?)?/.source;
const zone = /(?<zone>Z|[+-]\d\d:\d\d)/.source;
const pattern = new RegExp(`^${date}(?:(?<=-\\d\\d-\\d\\d)[T ]${time}${zone}?)?$`);

/** Parses a month, a day or a moment in ISO 8601. Without an offset it is UTC, in which times are also printed. */
export function isoDate(text: string): Date {
  const {
    month,
    day = '01',
    minute = '00:00',
    second = '00',
    fraction = '',
    zone = 'Z',
  } = pattern.exec(text)?.groups ?? {};
  const local = `${month}-${day}T${minute}:${second}`;
  const parsed = new Date(`${local}${fraction}${zone}`);
  // `Date` would take 30 February for a day in March.
  const isValid = !Number.isNaN(parsed.getTime()) && new Date(`${local}Z`).toISOString().startsWith(local);
  if (isValid) return parsed;
  throw new InvalidArgumentError('Expected an ISO date, such as 2026-05, 2026-05-31 or 2026-05-31T18:00+02:00.');
}
