// Validates time zones and finds their offsets, using the runtime's `Intl` data.

/** The zones of the IANA database that have three letters. */
const shortZones = new Set(['CET', 'EET', 'EST', 'GMT', 'HST', 'MET', 'MST', 'PRC', 'ROC', 'ROK', 'UCT', 'UTC', 'WET']);
/** One cached format for each zone. Making a format costs far more than using it. */
const formats = new Map<string, Intl.DateTimeFormat>();

export function isTimeZone(timeZone: unknown): timeZone is string {
  if (typeof timeZone !== 'string') return false;
  // Accept only IANA's three-letter names. The runtime knows others, but with surprising meanings: `BST` is Bangladesh.
  if (/^[a-z]{3}$/i.test(timeZone)) return shortZones.has(timeZone.toUpperCase());
  try {
    formatOf(timeZone);
    return true;
  } catch {
    return false;
  }
}

/** The minutes by which the clocks of a zone are ahead of UTC at a time. */
export function offsetOf(timeZone: string, time: number): number {
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(formatOf(timeZone).format(time)) ?? [];
  const offset = Number(hours) * 60 + Number(minutes);
  return sign === '-' ? -offset : offset;
}

function formatOf(timeZone: string): Intl.DateTimeFormat {
  const format = formats.get(timeZone) ?? new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  formats.set(timeZone, format);
  return format;
}
