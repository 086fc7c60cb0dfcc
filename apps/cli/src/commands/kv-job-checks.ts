// What `synod kv jobs --check` holds against a job, or against the names of `runOnce`.
import { setTimeout as sleep } from 'node:timers/promises';
import type { JobRun, Kv } from '@synod/kv';
import { hasActiveWorker, keptAttempts, openRunsOf } from '@synod/kv/internal/job-history';
import { shownName } from '@synod/lab/internal/text';

/** A run may wait so long without a worker, as during a restart. */
const unattendedMs = 30_000;
/** A worker that has no caller leaves a new run to the others for a second, so one look does not prove that there is none. */
const secondLookMs = 2_000;

/** The runs of one job, or with `job: null` the names of `runOnce`. */
export interface Series {
  readonly job: string | null;
  /** Resolves to the newest runs, newest first. */
  readonly read: (limit: number) => Promise<JobRun[]>;
}

/** `look` gives the store as it is at the time of the call. */
export async function problemsOf(
  look: () => Promise<Kv>,
  series: Series,
  maxAgeMs: number | undefined,
): Promise<string[]> {
  const { job } = series;
  const subject = job === null ? 'runOnce' : `the job ${shownName(job)}`;
  const runs = await backToLastDone(series);
  // A run that was retried may be older than the last one that is done.
  const open = job === null ? runs : await openRunsOf(await look(), job);
  const problems: string[] = [];
  const named = ({ id }: JobRun): string => `the run ${shownName(id)} of ${subject}`;

  const stuck = open.find(({ state }) => state === 'stuck');
  if (stuck) problems.push(`${named(stuck)} is stuck`);

  const repeating = open.find(isAlwaysInterrupted);
  if (repeating) problems.push(`${named(repeating)} was interrupted at least ${keptAttempts} times in a row`);

  const [oldest] = open;
  if (job !== null && oldest && (await isUnattended(look, job, oldest)))
    problems.push(`${named(oldest)} has waited since ${timeOf(lastActivityOf(oldest))}, and no worker takes it up`);

  const last = runs.find(({ state }) => state === 'done' || state === 'failed');
  if (last?.state === 'failed') problems.push(`the last run of ${subject}, ${shownName(last.id)}, has failed`);

  if (maxAgeMs === undefined) return problems;
  const doneAt = runs.find(({ state }) => state === 'done')?.endedAt;
  if (doneAt === undefined) problems.push(`no run of ${subject} is done with a known time`);
  else if (Date.now() - doneAt > maxAgeMs) problems.push(`${subject} was last done at ${timeOf(doneAt)}`);
  return problems;
}

/** The next worker starts such a run again at once, so its latest attempt is usually running, and has displaced an interrupted one. */
function isAlwaysInterrupted({ state, attempts }: JobRun): boolean {
  const ended = state === 'running' ? attempts.slice(0, -1) : attempts;
  const endedCount = ended.at(-1)?.number ?? 0;
  return endedCount >= keptAttempts && ended.every(({ outcome }) => outcome === 'interrupted');
}

/** `run` is the oldest open one, whose turn it is. A worker also holds the job's lock while it pauses between two attempts. */
async function isUnattended(look: () => Promise<Kv>, job: string, run: JobRun): Promise<boolean> {
  const hasWaitedLong = run.state === 'waiting' && Date.now() - lastActivityOf(run) > unattendedMs;
  if (!hasWaitedLong || (await hasActiveWorker(await look(), job))) return false;
  await sleep(secondLookMs);
  const kv = await look();
  if (await hasActiveWorker(kv, job)) return false;
  const [oldest] = await openRunsOf(kv, job);
  return oldest?.id === run.id && lastActivityOf(oldest) === lastActivityOf(run);
}

function lastActivityOf({ queuedAt, attempts }: JobRun): number {
  const last = attempts.at(-1);
  return last?.endedAt ?? last?.startedAt ?? queuedAt;
}

/** Any number of waiting, skipped or failed runs may be newer than the last one that is done. */
export async function backToLastDone({ read }: Series): Promise<JobRun[]> {
  for (let limit = 10; ; limit *= 4) {
    const runs = await read(limit);
    if (runs.length < limit || runs.some(({ state }) => state === 'done')) return runs;
  }
}

export function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
