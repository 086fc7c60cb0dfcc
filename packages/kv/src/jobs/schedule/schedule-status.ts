// A job's schedule as `synod kv jobs` shows and checks it.
import type { Kv } from '../../api.js';
import { keysOfJob } from '../keys.js';
import { StoredSchedule, type TickRange } from './stored-schedule.js';

/** A tick may stay unqueued for so long, as during a deploy. */
const graceMs = 120_000;

/** Times are Unix milliseconds. */
export interface ScheduleStatus {
  readonly job: string;
  /** Deleting it retires the schedule. */
  readonly key: string;
  readonly pattern: string;
  readonly timeZone: string;
  readonly nextTick: number;
  /** The oldest tick that no worker has queued or dropped in time. */
  readonly overdueTick: number | undefined;
  /** The latest ticks that were dropped. */
  readonly dropped: TickRange | undefined;
}

/** Undefined if the job has no schedule. */
export async function scheduleOf(kv: Kv, job: string, now: number): Promise<ScheduleStatus | undefined> {
  const keys = keysOfJob(job);
  const stored = await StoredSchedule.read(kv, keys, {});
  const ticks = stored.ticks();
  if (!ticks) return undefined;
  const overdue = await stored.unqueued(ticks, stored.settledUntil(now), now - graceMs);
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
