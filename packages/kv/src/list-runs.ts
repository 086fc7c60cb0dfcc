import type { FullKv } from './protocol/api.js';
import type { JobRun, JobRunsOptions } from './jobs/api.js';
import { jobsOf } from './jobs/client-jobs.js';

/**
 * Lists the runs of a job that the store remembers, newest first, as {@link Job.runs} gives them. Unlike
 * {@link defineJob}, it does not make this process a worker, so it suits a dashboard. An unknown job has no runs.
 *
 * @param kv - A client from {@link openKv} or `startTestKv`.
 * @throws {@link SynodError} `invalid_argument`, or the error of an outage.
 *
 * @example
 * ```ts
 * import { defineJob, listRuns, openKv } from '@synod/kv';
 *
 * const kv = await openKv({ memory: true });
 * await defineJob(kv, 'invoices', () => {}).run('monday');
 * const [run] = await listRuns(kv, 'invoices', { limit: 1 });
 * console.log(run?.id, run?.state); // monday done
 * await kv.close();
 * ```
 */
export async function listRuns(kv: FullKv, job: string, options: JobRunsOptions = {}): Promise<JobRun[]> {
  return jobsOf(kv).listRuns(job, options);
}
