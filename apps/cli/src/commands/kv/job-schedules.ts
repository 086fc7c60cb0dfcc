// What `synod kv jobs` says about a schedule and a pause.
import { escapeLine } from '@synod/kernel';
import { counted } from '@synod/kernel/internal/narrator';
import type { ScheduleStatus } from '@synod/kv/internal/job-history';
import { shownName } from '@synod/lab/internal/text';
import { timeOf } from './job-checks.js';
import { jobsCommand } from './job-commands.js';
import type { StoreChoices } from './store.js';

export interface PausedJob {
  readonly job: string;
  /** In Unix milliseconds; 0 if the store does not say. */
  readonly since: number;
  /** The number of runs that start when the job is resumed. */
  readonly waiting: number;
}

export function scheduleLine({ job, pattern, timeZone, nextTick, overdueTick, dropped }: ScheduleStatus): string {
  const parts = [`schedule of ${shownName(job)}: ${pattern} in ${timeZone}`, `next tick ${timeOf(nextTick)}`];
  if (overdueTick !== undefined) parts.push(`overdue since ${timeOf(overdueTick)}`);
  if (dropped) parts.push(`last dropped tick ${timeOf(dropped.last)}`);
  return escapeLine(parts.join(', '));
}

export function pauseLine({ job, since, waiting }: PausedJob, choices: StoreChoices): string {
  const time = since === 0 ? '' : ` since ${timeOf(since)}`;
  const runs = waiting === 0 ? '' : `, with ${counted(waiting, 'waiting run')}`;
  return escapeLine(`${shownName(job)} is paused${time}${runs}; ${jobsCommand(['resume', job], choices)} ends that`);
}

export function overdueProblem({ job, overdueTick }: ScheduleStatus, choices: StoreChoices): string {
  const problem = `no worker has queued the tick ${timeOf(overdueTick!)} of the job ${shownName(job)}`;
  const command = jobsCommand(['retire', job], choices);
  return `${problem}. Start or restart a worker that schedules it. To retire the job instead, run ${command}`;
}
