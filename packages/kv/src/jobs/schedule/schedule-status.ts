// A job's schedule as `synod kv jobs` shows and checks it.
import type { Kv } from '../../protocol/api.js';
import { keysOfJob } from '../../protocol/job-keys.js';
import { graceMs, StoredSchedule } from './stored-schedule.js';
import type { TickRange } from './ticks.js';

/** The state of a job's schedule. Times are Unix milliseconds. */
export interface ScheduleStatus {
  readonly job: string;
  /** The key under which the schedule is stored. */
  readonly key: string;
  readonly pattern: string;
  readonly timeZone: string;
  readonly nextTick: number;
  /**
   * The oldest tick (scheduled time) that is still neither queued nor dropped after `graceMs`. A paused job has none.
   */
  readonly overdueTick: number | undefined;
  /** The latest ticks that were dropped. */
  readonly dropped: TickRange | undefined;
}

/**
 * Reads the status of a job's schedule. Resolves to undefined if the job has no schedule, or if this process does not
 * recognise its pattern or time zone.
 */
export async function scheduleOf(kv: Kv, job: string, now: number): Promise<ScheduleStatus | undefined> {
  const keys = keysOfJob(job);
  const stored = await StoredSchedule.read(kv, keys, {});
  const ticks = stored.ticks();
  if (!ticks) return undefined;
  const overdue = stored.pause ? undefined : await stored.missedUntil(ticks, now - graceMs, now);
  const dropped = stored.record?.dropped;
  return {
    job,
    key: keys.schedule,
    pattern: ticks.pattern,
    timeZone: ticks.timeZone,
    nextTick: ticks.after(now),
    overdueTick: overdue?.first,
    dropped: dropped && { first: dropped.first, last: dropped.last },
  };
}
