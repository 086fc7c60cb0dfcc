// What `synod kv jobs --check` holds against a job, or against the names of `runOnce`.
import { setTimeout as sleep } from 'node:timers/promises';
import { escapeLine } from '@synod/kernel';
import type { JobRun, Kv } from '@synod/kv';
import { keptAttempts, openRunsOf, supersedes, timeOfRun, turnOf, type Turn } from '@synod/kv/internal/job-history';
import { shownName } from '@synod/lab/internal/text';

/** A run may wait so long without a worker, as during a restart. */
const unattendedMs = 30_000;
/** A worker that has no caller leaves a new run to the others for a second, so one look does not prove that there is none. */
const secondLookMs = 2_000;

/** The runs of one job, or with `job: null` the names of `runOnce`. */
export interface Series {
  readonly job: string | null;
  /** Whether the store has a schedule for the job. Only then are its ticks known to be the times of its runs. */
  readonly hasSchedule: boolean;
  /** Resolves to the newest runs, newest first. */
  readonly read: (limit: number) => Promise<JobRun[]>;
}

interface Demands {
  readonly maxAgeMs: number | undefined;
  readonly maxWaiting: number | undefined;
  /** Its runs are then meant to wait. */
  readonly isPaused: boolean;
}

/** `look` gives the store as it is at the time of the call. */
export async function problemsOf(
  look: () => Promise<Kv>,
  series: Series,
  { maxAgeMs, maxWaiting = Infinity, isPaused }: Demands,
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
  const ended = runs.filter(({ state }) => state === 'done' || state === 'failed');
  const isLate = job !== null && !isPaused && oldest !== undefined && hasWaitedLong(oldest, ended[0]);
  const blocked = isLate ? await blockedTurnOf(look, job) : undefined;
  if (blocked) {
    const since = timeOf(lastActivityOf(blocked.run));
    problems.push(`${named(blocked.run)} has waited since ${since}, and no worker takes it up${lockOf(blocked)}`);
  }

  const waiting = open.filter(({ state }) => state === 'waiting').length;
  if (waiting > maxWaiting) problems.push(`${subject} has more waiting runs than ${maxWaiting}: ${waiting}`);

  const last = newestOf(series, ended);
  if (last?.state === 'failed') problems.push(`the last run of ${subject}, ${shownName(last.id)}, has failed`);

  if (maxAgeMs === undefined) return problems;
  const doneAt = lastSuccessIn(series, runs);
  if (doneAt === undefined) problems.push(`no run of ${subject} is done with a known time`);
  else if (Date.now() - doneAt > maxAgeMs) problems.push(`${subject} was last done at ${timeOf(doneAt)}`);
  return problems;
}

/**
 * The time of the newest of these runs that is done: its tick if the job has a schedule, and otherwise its end. Without
 * a schedule, an id may name any time, such as the start of the day that the run has processed.
 */
export function lastSuccessIn(series: Series, runs: readonly JobRun[]): number | undefined {
  const done = runs.filter(({ state }) => state === 'done');
  const newest = newestOf(series, done);
  if (!newest) return undefined;
  return series.hasSchedule ? timeOfRun(newest) : newest.endedAt;
}

/** `runs` are in the order of the list, in which the run that was queued last comes first. */
function newestOf({ job }: Series, runs: readonly JobRun[]): JobRun | undefined {
  if (job === null) return runs[0];
  let newest: JobRun | undefined;
  for (const run of runs.toReversed()) {
    if (!newest || supersedes(run, newest, Date.now())) newest = run;
  }
  return newest;
}

/** The next worker starts such a run again at once, so its latest attempt is usually running, and has displaced an interrupted one. */
function isAlwaysInterrupted({ state, attempts }: JobRun): boolean {
  const ended = state === 'running' ? attempts.slice(0, -1) : attempts;
  const endedCount = ended.at(-1)?.number ?? 0;
  return endedCount >= keptAttempts && ended.every(({ outcome }) => outcome === 'interrupted');
}

/** The turn of a run begins when the run before it ends. A time far in the future is from a wrong clock, and excuses nothing. */
function hasWaitedLong(run: JobRun, before: JobRun | undefined): boolean {
  const times = [lastActivityOf(run), before?.endedAt ?? 0];
  return run.state === 'waiting' && times.every((time) => Math.abs(Date.now() - time) > unattendedMs);
}

/**
 * Resolves to undefined if the job moves on, or a worker pauses between two attempts. A held lock alone proves neither: the task
 * of a cancelled run may hang under it, and a worker whose writes are refused takes it again and again.
 */
async function blockedTurnOf(look: () => Promise<Kv>, job: string): Promise<Turn | undefined> {
  let turn = await turnOf(await look(), job);
  if (turn?.run.state !== 'waiting') return undefined;
  // A worker that has only just taken the lock gets one further look.
  for (let looksLeft = 2; looksLeft > 0; looksLeft--) {
    const before: Turn = turn;
    await sleep(secondLookMs);
    turn = await turnOf(await look(), job);
    if (turn?.revision !== before.revision) return undefined;
    if (!turn.holder) return turn;
    const isSameHolder = turn.holder.createRevision === before.holder?.createRevision;
    if (isSameHolder) return turn.isPauseDue ? undefined : turn;
  }
  return turn;
}

function lockOf({ holder }: Turn): string {
  return holder ? `; the job's lock is held by ${escapeLine(holder.value)}` : '';
}

function lastActivityOf({ queuedAt, attempts }: JobRun): number {
  const last = attempts.at(-1);
  return last?.endedAt ?? last?.startedAt ?? queuedAt;
}

/** Reads back to the newest run that is done. Any number of runs may have been queued since, also for older ticks. */
export async function backToLastDone(series: Series): Promise<JobRun[]> {
  for (let limit = 10; ; limit *= 4) {
    const runs = await series.read(limit);
    if (runs.length < limit) return runs;
    // The unread runs were queued before the last of these, so their times are no later.
    const unreadUntil = series.job === null ? -Infinity : runs.at(-1)!.queuedAt;
    if (runs.some((run) => run.state === 'done' && timeOfRun(run) >= unreadUntil)) return runs;
  }
}

export async function waitingRunsOf(kv: Kv, job: string): Promise<number> {
  const open = await openRunsOf(kv, job);
  return open.filter(({ state }) => state === 'waiting').length;
}

export function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
