import type { FullKv } from './protocol/api.js';
import type { Job, JobContext, JobOptions } from './jobs/api.js';
import { jobsOf } from './jobs/client-jobs.js';

/**
 * Makes this process a worker of a job, until the client closes or `signal` fires. Once `run(id)` of any process has
 * reached the store, the processes that define the job work on that run until it ends, even across a deploy, a crash or
 * a restart of all processes.
 *
 * Runs of one job wait in order, and do not overlap unless a task goes on after it has lost its lock. A task can start
 * several times for one run, so make its effects safe to repeat.
 *
 * @param kv - A client from {@link openKv} or `startTestKv`.
 * @throws {@link SynodError} `invalid_argument`, or `cancelled` if the client is closed.
 *
 * @example
 * ```ts
 * import { defineJob, openKv } from '@synod/kv';
 *
 * const kv = await openKv({ memory: true });
 * const invoices = defineJob(kv, 'invoices', ({ id }) => `sent for ${id}`);
 * console.log(await invoices.run('monday')); // { ran: true, value: 'sent for monday' }
 * console.log(await invoices.run('monday')); // { ran: false }
 * await kv.close();
 * ```
 */
export function defineJob<T>(
  kv: FullKv,
  name: string,
  task: (context: JobContext) => T | PromiseLike<T>,
  options: JobOptions = {},
): Job<T> {
  return jobsOf(kv).defineJob(name, task, options);
}
