// The tick that an operator means by a time in any spelling of ISO 8601.
import type { Ticks } from './ticks.js';
import { offsetOf } from './zones.js';

const minuteMs = 60_000;
const dayMs = 86_400_000;
const isoTime =
  /^(\d{4})-?(\d\d)-?(\d\d)(?:[T ](\d\d)(?::?(\d\d)(?::?(\d\d)(?:[.,](\d+))?)?)? ?(Z|[+-]\d\d(?::?\d\d)?)?)?$/i;

/**
 * The times that a text may stand for: one, none for a date that does not exist, and two in an hour that comes twice. A time
 * without an offset is in the schedule's zone, and a date alone stands for the first ticks of that day. Undefined if it is no time.
 */
export function timesIn(text: string, ticks: Ticks): number[] | undefined {
  const [match, year, month, day, hour, minute = '00', second = '00', fraction = '0', offset] =
    isoTime.exec(text) ?? [];
  if (match === undefined) return undefined;
  const wallTime = `${year}-${month}-${day}T${hour ?? '00'}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}Z`;
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  const parsed = new Date(wallTime);
  // The runtime takes 30 February for a day in March.
  if (parsed.toJSON() !== wallTime) return [];
  const wall = parsed.getTime();
  if (offset !== undefined) return [wall - minutesOf(offset) * minuteMs];
  if (hour === undefined) return ticksOfDay(wall, ticks);
  return timesOfWall(wall, ticks.timeZone);
}

function minutesOf(offset: string): number {
  const digits = offset.replace(/\D/g, '').padEnd(4, '0');
  const minutes = Number(digits.slice(0, 2)) * 60 + Number(digits.slice(2));
  return offset.startsWith('-') ? -minutes : minutes;
}

/** When the clocks of a zone show what those of UTC show at `wall`. */
function timesOfWall(wall: number, timeZone: string): number[] {
  const offsets = new Set([wall - dayMs, wall + dayMs].map((time) => offsetOf(timeZone, time)));
  const candidates = [...offsets].map((offset) => wall - offset * minuteMs);
  return candidates.filter((time) => wallOf(time, timeZone) === wall);
}

/** At most two, which is enough to show that a date is ambiguous. */
function ticksOfDay(midnight: number, ticks: Ticks): number[] {
  const { timeZone } = ticks;
  // Midnight itself may be left out when the clocks change.
  const [start = midnight - offsetOf(timeZone, midnight - dayMs) * minuteMs] = timesOfWall(midnight, timeZone);
  const first = ticks.after(start - 1);
  return [first, ticks.after(first)].filter((tick) => wallOf(tick, timeZone) < midnight + dayMs);
}

function wallOf(time: number, timeZone: string): number {
  return time + offsetOf(timeZone, time) * minuteMs;
}
