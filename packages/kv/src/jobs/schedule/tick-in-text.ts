// Finds the tick (a scheduled time of a job) that an operator means by a date or a time. A tick's time is the id of its
// run, so a misread time could run the same work again under a second id.
import type { Ticks } from './ticks.js';
import { offsetOf } from './zones.js';

const minuteMs = 60_000;
const dayMs = 86_400_000;
const isoTime =
  /^(\d{4})-?(\d\d)-?(\d\d)(?:[T ](\d\d)(?::?(\d\d)(?::?(\d\d)(?:[.,](\d+))?)?)? ?(Z|[+-]\d\d(?::?\d\d)?)?)?$/i;

const anyDate = /^(?:(\d+)[-/.](\d+)[-/.](\d+)|today|yesterday)/i;
/** A time as people write it after a date, such as ` 6:00`, `_06:00`, ` at 6am` or `T06.00.00`. */
const anyTime = /^(?:T|[,.]?\s+(?:at\s+)?|[-_/@:](?=\d+:))\d{1,6}(?:[:.,h-]\d*)*(?:\s*[ap]\.?m\.?)?/i;
/** Nothing, or a zone such as `Z`, `+01:00`, ` CET`, ` GMT+1` or ` Europe/Berlin`. */
const anyZone = /^\s*(?:[Zz]|UTC|utc|gmt|[A-Z]{1,4}T)?\s*(?:[+-][\d:]+)?\s*(?:\[?[A-Z]\w+\/[\w/]+\]?)?$/;

/**
 * The times that a text may stand for, or undefined if the text does not look like a date. A date alone stands for the
 * first two ticks of that day, or fewer if it has fewer. A time without an offset is in the schedule's zone, where a
 * clock change can skip or repeat it. The list is empty if the date does not exist, or if its reading would be a
 * guess, as for `1/2/2027` or `yesterday`.
 */
export function timesIn(text: string, ticks: Ticks): number[] | undefined {
  const written = parse(text);
  if (!written) return isDate(text.trim()) ? [] : undefined;
  if (written.offsetMs !== undefined) return [written.wall - written.offsetMs];
  return written.hasTime ? timesOfWall(written.wall, ticks.timeZone) : ticksOfDay(written.wall, ticks);
}

/** The time in a text, which is in UTC unless it has an offset. Returns undefined unless the text is clearly a time. */
export function instantIn(text: string): number | undefined {
  const written = parse(text);
  return written && written.wall - (written.offsetMs ?? 0);
}

/**
 * The ticks before and after the time that a text most likely means. An error suggests them if the text names no tick.
 */
export function ticksNear(text: string, ticks: Ticks, now: number): number[] {
  const time = timesIn(text, ticks)?.[0] ?? guessOf(text.trim(), now);
  const earliest = ticks.after(0);
  const before = earliest <= time ? [ticks.lastUntil(time, earliest)] : [];
  return [...before, ticks.after(time)].filter(Number.isFinite);
}

function guessOf(text: string, now: number): number {
  if (/^yesterday/i.test(text)) return now - dayMs;
  const [, first, second, third] = anyDate.exec(text) ?? [];
  const readings = [`${first}-${second}-${third}`, `${third}-${second}-${first}`, `${third}-${first}-${second}`];
  const noons = readings.map((date) => instantIn(`${date} 12:00`)).filter((time) => time !== undefined);
  const [closest = now] = noons.toSorted((a, b) => Math.abs(a - now) - Math.abs(b - now));
  return closest;
}

/** Whether the whole text is a date with an optional time. `2027-01-04-redo` is not. */
function isDate(text: string): boolean {
  if (isoTime.test(text)) return true;
  if (!anyDate.test(text)) return false;
  const rest = text.replace(anyDate, '');
  return rest === '' || (anyTime.test(rest) && anyZone.test(rest.replace(anyTime, '')));
}

interface WrittenTime {
  /** The date and the time, read as if they were in UTC. */
  readonly wall: number;
  readonly hasTime: boolean;
  readonly offsetMs: number | undefined;
}

function parse(text: string): WrittenTime | undefined {
  const [match, year, month, day, hour, minute = '00', second = '00', fraction = '0', offset] =
    isoTime.exec(inIsoSpelling(text)) ?? [];
  if (match === undefined) return undefined;
  const wallTime = `${year}-${month}-${day}T${hour ?? '00'}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}Z`;
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  const parsed = new Date(wallTime);
  // Refuse a date that does not exist. The runtime would take 30 February for a day in March.
  if (parsed.toJSON() !== wallTime) return undefined;
  const offsetMs = offset === undefined ? undefined : minutesOf(offset) * minuteMs;
  return { wall: parsed.getTime(), hasTime: hour !== undefined, offsetMs };
}

/** A date that begins with its year has only one reading, so `2027/1/4 6:00 UTC` becomes `2027-01-04 06:00Z`. */
function inIsoSpelling(text: string): string {
  const isoDate = (_: string, year: string, month: string, day: string): string =>
    `${year}-${month.padStart(2, '0')}-${day.padStart(2, '0')}`;
  return text
    .trim()
    .replace(/^(\d{4})[-/.](\d\d?)[-/.](\d\d?)/, isoDate)
    .replace(/[T ](?=\d:)/i, ' 0')
    .replace(/ ?(UTC|GMT)$/i, 'Z');
}

function minutesOf(offset: string): number {
  const digits = offset.replace(/\D/g, '').padEnd(4, '0');
  const minutes = Number(digits.slice(0, 2)) * 60 + Number(digits.slice(2));
  return offset.startsWith('-') ? -minutes : minutes;
}

/**
 * Returns the instants at which a zone's clocks show a local time, which `wall` gives as if it were UTC. A clock change
 * can make that none or two.
 */
function timesOfWall(wall: number, timeZone: string): number[] {
  const offsets = new Set([wall - dayMs, wall + dayMs].map((time) => offsetOf(timeZone, time)));
  const candidates = [...offsets].map((offset) => wall - offset * minuteMs);
  return candidates.filter((time) => wallOf(time, timeZone) === wall);
}

/**
 * Returns the first ticks of a day in the schedule's zone: at most two, which is enough to show that a date is
 * ambiguous.
 */
function ticksOfDay(midnight: number, ticks: Ticks): number[] {
  const { timeZone } = ticks;
  // Midnight itself may be left out when the clocks change.
  const [start = midnight - offsetOf(timeZone, midnight - dayMs) * minuteMs] = timesOfWall(midnight, timeZone);
  const first = ticks.after(start - 1);
  if (first === Infinity) return [];
  const firstTwo = [first, ticks.after(first)].filter(Number.isFinite);
  return firstTwo.filter((tick) => wallOf(tick, timeZone) < midnight + dayMs);
}

function wallOf(time: number, timeZone: string): number {
  return time + offsetOf(timeZone, time) * minuteMs;
}
