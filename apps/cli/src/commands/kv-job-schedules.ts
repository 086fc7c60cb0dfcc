// What `synod kv jobs` says about a schedule.
import { escapeLine } from '@synod/kernel';
import { commandLine } from '@synod/kernel/internal/command-line';
import type { ScheduleStatus } from '@synod/kv/internal/job-history';
import { shownName } from '@synod/lab/internal/text';
import { timeOf } from './kv-job-checks.js';
import type { StoreChoices } from './kv-store.js';

export function scheduleLine({ job, pattern, timeZone, nextTick, overdueTick, dropped }: ScheduleStatus): string {
  const parts = [`schedule of ${shownName(job)}: ${pattern} in ${timeZone}`, `next tick ${timeOf(nextTick)}`];
  if (overdueTick !== undefined) parts.push(`overdue since ${timeOf(overdueTick)}`);
  if (dropped) parts.push(`last dropped tick ${timeOf(dropped.last)}`);
  return escapeLine(parts.join(', '));
}

export function overdueProblem({ job, key, overdueTick }: ScheduleStatus, choices: StoreChoices): string {
  const { connect, data, user } = choices;
  const flags = data === undefined ? ['--connect', connect] : ['--data', data];
  if (user !== undefined) flags.push('--user', user);
  const command = commandLine(['synod', 'kv', 'delete'], [key], flags);
  const problem = `no worker has queued the tick ${timeOf(overdueTick!)} of the job ${shownName(job)}`;
  return `${problem}. Start or restart a worker that schedules it. To retire the schedule instead, run \`${command}\``;
}
