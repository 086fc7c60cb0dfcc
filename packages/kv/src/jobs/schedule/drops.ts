// A *drop* is a range of missed ticks (scheduled times) that a worker has decided not to run. This file decides when to
// warn of a drop, and of which ticks.
//
// A worker cannot tell whether other workers are late. Suppose that the store is away for four ticks within a minute,
// and that the worker B starts after them. If B reaches the store first, it drops at least three of them, but the older
// worker A still queues them a moment later. So a drop stays in the schedule's record as `unreported` until its last
// tick is too old for any worker to queue. Only then does a worker, which need not be B, warn of the ticks that nobody
// has queued.
import { isTime, Ticks, type TickRange } from './ticks.js';

/** A worker that was running at a tick queues it as usual until it is this late. After that, the tick is missed. */
export const liveMs = 60_000;

const reasons = ['once', 'skip', 'newSchedule', 'pause'] as const;

/** A range of dropped ticks. It has its own pattern, because a deploy may change that of the schedule before the warning. */
export interface Drop extends TickRange, Pick<Ticks, 'pattern' | 'timeZone'> {
  readonly reason: (typeof reasons)[number];
  /** The ticks that a late worker has queued after all. With a short `keep`, their runs expire before the warning is due. */
  readonly queued: readonly number[];
}

export function newDrop({ first, last }: TickRange, { pattern, timeZone }: Ticks, reason: Drop['reason']): Drop {
  return { first, last, pattern, timeZone, reason, queued: [] };
}

export function isDrop({ first, last, pattern, timeZone, reason, queued }: Drop): boolean {
  const hasTimes = [first, last, ...queued].every(isTime);
  return hasTimes && reasons.includes(reason) && typeof pattern === 'string' && typeof timeZone === 'string';
}

export function covers({ first, last }: TickRange, tick: number): boolean {
  return first <= tick && tick <= last;
}

/** The time at which the warning is due. A drop far in the future comes from a wrong clock, and is not waited for. */
export function reportTimeOf({ last }: Drop, now: number): number {
  return last > now + liveMs ? now : last + liveMs;
}

/** The ranges of a drop that nobody has queued, oldest first. */
export async function unqueuedRangesOf(drop: Drop, hasRun: (tick: number) => Promise<boolean>): Promise<TickRange[]> {
  const ticks = Ticks.ifValid(drop.pattern, drop.timeZone);
  // This runtime may not know the time zone of the worker that made the drop.
  if (!ticks) return [{ first: drop.first, last: drop.last }];

  // Callers of `run`, and workers up to 0.8.0, do not add to `queued`. Only their runs show what they have queued.
  const recent = ticksOfLastMinute(drop, ticks);
  const haveRuns = await Promise.all(recent.map(hasRun));
  const queued = [...drop.queued, ...recent.filter((_, index) => haveRuns[index])];

  const ranges: TickRange[] = [];
  let { first } = drop;
  for (const tick of queued.toSorted((a, b) => a - b)) {
    if (first < tick) ranges.push({ first, last: ticks.lastUntil(tick - 1, first) });
    first = ticks.after(tick);
  }
  if (first <= drop.last) ranges.push({ first, last: drop.last });
  return ranges;
}

/**
 * Returns the ticks in the last minute of a dropped range. Only those can still have been queued by a late worker,
 * because earlier ones were already too old when they were dropped.
 */
function ticksOfLastMinute({ first, last }: TickRange, ticks: Ticks): number[] {
  const recent: number[] = [];
  const start = Math.max(first - 1, last - liveMs);
  for (let tick = ticks.after(start); tick <= last; tick = ticks.after(tick)) recent.push(tick);
  return recent;
}
