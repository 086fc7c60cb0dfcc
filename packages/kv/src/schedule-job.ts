import type { FullKv } from './protocol/api.js';
import type { Job, JobContext, ScheduleOptions } from './jobs/api.js';
import { jobsOf } from './jobs/client-jobs.js';

/**
 * Runs a task on a cron schedule, in one of many processes. This is {@link defineJob} with a clock: at each time that
 * the pattern matches (a tick), one of the processes that call this queues a run, whose id is the tick's
 * `toISOString()`. If no process was running at a tick, the next one to start by default catches up the latest that was
 * missed.
 *
 * The schedule keeps the process alive until the client closes or `signal` fires. A task can start several times for
 * one run, so make it safe to repeat.
 *
 * @param kv - A client from {@link openKv} or `startTestKv`.
 * @param pattern - Minute, hour, day, month and day of the week. A sixth field in front of them gives the second.
 * Nicknames such as `@daily` work too.
 * @throws {@link SynodError} `invalid_argument` for a wrong pattern, time zone or option, or `cancelled` if the client
 * is closed.
 *
 * @example
 * ```ts
 * import { openKv, scheduleJob } from '@synod/kv';
 *
 * const kv = await openKv({ memory: true });
 * scheduleJob(kv, 'invoices', '0 6 * * *', ({ id }) => console.log(`sending for ${id}`), { timeZone: 'Europe/Berlin' });
 * // When the service stops:
 * await kv.close({ graceMs: 10_000 });
 * ```
 */
export function scheduleJob<T>(
  kv: FullKv,
  name: string,
  pattern: string,
  task: (context: JobContext) => T | PromiseLike<T>,
  options: ScheduleOptions = {},
): Job<T> {
  return jobsOf(kv).scheduleJob(name, pattern, task, options);
}
