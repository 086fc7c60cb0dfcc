// Reads the stored runs of jobs, for `Job.runs` and `synod kv jobs`. It needs no definition of a job.
import type { CallOptions } from '@synod/replica';
import { isQueued } from '../../client/locks/queue.js';
import type { Entry, Kv } from '../../protocol/api.js';
import type { JobAttempt, JobRun } from '../api.js';
import {
  needsPause,
  openAttemptOf,
  outcomeWithoutRunner,
  parseRecord,
  type RunRecord,
  type StoredAttempt,
} from '../attempts.js';
import { jobInKey, jobPrefixes, keysOfJob, oncePrefixes } from '../../protocol/job-keys.js';
import { parsePause, type Pause } from '../pause.js';

export { describeAttempt, keptAttempts } from '../attempts.js';
export { keysOfJob } from '../../protocol/job-keys.js';
export { supersedes, timeOfRun } from '../run-time.js';
export { idOfTick, tickInId } from '../schedule/ticks.js';
export { scheduleOf, type ScheduleStatus } from '../schedule/schedule-status.js';

/** A run, and the revision at which it was first queued. */
interface Ordered {
  readonly run: JobRun;
  readonly order: number;
}

/** The newest runs of a job, newest first. */
export async function runsOf(kv: Kv, job: string, limit: number, options: CallOptions = {}): Promise<JobRun[]> {
  const open = await openRunsInOrder(kv, job, options);
  const ended = await newestEnded(kv, keysOfJob(job).ended, limit, options);
  // A run that has ended between the two reads is in both lists. The map keeps its ended version.
  const byId = new Map([...open, ...ended].map((each) => [each.run.id, each]));
  const newest = newestFirst([...byId.values()]).slice(0, limit);
  return newest.map(({ run }) => run);
}

/** The runs of a job that have not ended, in the order in which workers take them. */
export async function openRunsOf(kv: Kv, job: string): Promise<JobRun[]> {
  const open = await openRunsInOrder(kv, job, {});
  return open.map(({ run }) => run);
}

async function openRunsInOrder(kv: Kv, job: string, options: CallOptions): Promise<Ordered[]> {
  const { queue, contenders } = await queueOf(kv, job, options);
  return queue.map((entry) => orderedOf(entry, keysOfJob(job).open, contenders));
}

/** The keys of a job's open runs and those of its lock, each oldest first. */
async function queueOf(kv: Kv, job: string, options: CallOptions): Promise<Record<'queue' | 'contenders', Entry[]>> {
  const keys = keysOfJob(job);
  // The lock is read at the same revision, because it tells a running attempt from a lost one.
  const gets = [keys.open, `${keys.lock}/`].map((get) => ({ get, prefix: true }));
  const { results } = await kv.transaction({ then: gets }, options);
  const [queue = [], contenders = []] = results.map((entries) =>
    entries.toSorted((a, b) => a.createRevision - b.createRevision),
  );
  return { queue, contenders };
}

/** The newest run of a job that is done or has failed. It outlasts `keep`. Workers of 0.5.0 do not record it. */
export async function lastOutcomeOf(kv: Kv, job: string): Promise<JobRun | undefined> {
  const entry = await kv.get(keysOfJob(job).last);
  const record = entry && parseRecord(entry.value);
  return record?.end && record.id !== undefined ? runOf(record.id, record, []) : undefined;
}

/** The oldest unfinished run of a job, which is the only one that workers may attempt. */
export interface Turn {
  readonly run: JobRun;
  /** The revision at which the run's record was last written. It changes whenever a worker records a step. */
  readonly revision: number;
  /** The lock entry of the worker that holds the job's lock, if any. */
  readonly holder: Entry | undefined;
  /**
   * Whether a backoff applies before the run's next attempt; its time may have passed already. During a backoff a
   * worker holds the lock without running the task, for a time that depends on its own `pauseMs`.
   */
  readonly isPauseDue: boolean;
}

export async function turnOf(kv: Kv, job: string): Promise<Turn | undefined> {
  const { queue, contenders } = await queueOf(kv, job, {});
  const [entry] = queue;
  if (!entry) return undefined;
  const record = parseRecord(entry.value);
  const { run } = orderedOf(entry, keysOfJob(job).open, contenders);
  const isPauseDue = needsPause(record) && !openAttemptOf(record);
  return { run, revision: entry.modRevision, holder: contenders[0], isPauseDue };
}

/** Reads the pause of a job. Resolves to undefined if the job is not paused. */
export async function pauseOf(kv: Kv, job: string): Promise<Pause | undefined> {
  const entry = await kv.get(keysOfJob(job).paused);
  return entry && parsePause(entry.value);
}

/** Whether the store has a run, a last outcome, a schedule or a pause for this job. */
export async function isJob(kv: Kv, job: string): Promise<boolean> {
  const { open, ended, last, schedule, paused } = keysOfJob(job);
  const prefixes = [open, ended].map((key) => ({ key, prefix: true, createRevision: 0 }));
  const keys = [last, schedule, paused].map((key) => ({ key, createRevision: 0 }));
  const { succeeded: areAllAbsent } = await kv.transaction({ if: [...prefixes, ...keys] });
  return !areAllAbsent;
}

/** The names of all jobs that have a run, a last outcome, a schedule or a pause in the store, in order. */
export async function jobNames(kv: Kv): Promise<string[]> {
  const names = new Set<string>();
  const { open, ended, last, schedule, paused } = jobPrefixes;
  for (const prefix of [open, ended, last, schedule, paused]) {
    for (const { key } of await kv.list(prefix, { keysOnly: true })) names.add(jobInKey(key, prefix));
  }
  return [...names].sort();
}

/**
 * The newest names of `runOnce` that begin with a prefix, as runs with those ids. Nothing takes such a run up by
 * itself, so one that is not done counts as failed once no caller holds or waits for its lock. Release 0.4.0 records
 * neither attempts nor times, so its runs have the time 0.
 */
export async function onceRunsOf(kv: Kv, prefix: string, limit: number): Promise<JobRun[]> {
  const newest = { sortBy: 'modRevision', reverse: true, limit } as const;
  const orders = new Map<string, number>();
  for (const kind of [oncePrefixes.record, oncePrefixes.attempts]) {
    for (const { key, modRevision } of await kv.list(kind + prefix, newest)) {
      const name = key.slice(kind.length);
      orders.set(name, Math.max(modRevision, orders.get(name) ?? 0));
    }
  }
  const names = [...orders.keys()].sort((a, b) => orders.get(b)! - orders.get(a)!).slice(0, limit);
  return Promise.all(names.map((name) => onceRunOf(kv, name)));
}

/**
 * Reads enough ended runs to include the `limit` most recently queued. The store can sort them only by when they ended,
 * and a long or retried run ends after runs that were queued later, so this may need several, growing reads.
 */
async function newestEnded(kv: Kv, prefix: string, limit: number, options: CallOptions): Promise<Ordered[]> {
  for (let count = limit + 1; ; count *= 4) {
    const entries = await kv.list(prefix, { ...options, sortBy: 'createRevision', reverse: true, limit: count });
    const runs = newestFirst(entries.map((entry) => orderedOf(entry, prefix, [])));
    if (entries.length < count) return runs;
    // Every unread run ended, and so was queued, before the last entry of this page ended. If `limit` runs were queued
    // since then, no unread run can be newer than they are.
    const isEnough = runs[limit - 1]!.order >= entries.at(-1)!.createRevision;
    if (isEnough) return runs;
  }
}

async function onceRunOf(kv: Kv, name: string): Promise<JobRun> {
  const lock = oncePrefixes.lock + name;
  const { results } = await kv.transaction({
    then: [
      { get: oncePrefixes.record + name },
      { get: oncePrefixes.attempts + name },
      { get: `${lock}/`, prefix: true },
    ],
  });
  const done = results[0]?.[0];
  const entry = results[1]?.[0];
  const keysBelowLock = results[2] ?? [];
  // The prefix also covers the locks of longer names, such as `NAME/step`.
  const contenders = keysBelowLock.filter((key) => isQueued(lock, key));
  const run = runOf(name, parseRecord(entry?.value ?? ''), contenders);
  const last = run.attempts.at(-1);
  if (done) return { ...run, state: 'done', endedAt: last?.endedAt ?? last?.startedAt };
  const hasNoCaller = run.state === 'waiting' && contenders.length === 0;
  return hasNoCaller ? { ...run, state: 'failed', endedAt: last?.endedAt ?? last?.startedAt } : run;
}

function orderedOf(entry: Entry, prefix: string, contenders: readonly Entry[]): Ordered {
  const record = parseRecord(entry.value);
  const run = runOf(entry.key.slice(prefix.length), record, contenders);
  return { run, order: record.order ?? entry.createRevision };
}

function runOf(id: string, record: RunRecord, contenders: readonly Entry[]): JobRun {
  const { queuedAt, end } = record;
  const open = openAttemptOf(record);
  const hasRunner = contenders.some(({ createRevision }) => createRevision === open?.token);
  const attempts = record.attempts.map((attempt) => {
    const isAbandoned = attempt === open && !hasRunner;
    return shown(isAbandoned ? { ...attempt, outcome: outcomeWithoutRunner(attempt) } : attempt);
  });
  if (end) return { id, state: end.state, queuedAt, endedAt: end.at, attempts };
  if (!hasRunner) return { id, state: 'waiting', queuedAt, attempts };
  return { id, state: open?.outcome === 'stuck' ? 'stuck' : 'running', queuedAt, attempts };
}

function shown({ number, host, pid, startedAt, endedAt, outcome, error }: StoredAttempt): JobAttempt {
  const end = endedAt === undefined ? {} : { endedAt };
  const failure = error === undefined ? {} : { error };
  return { number, host, pid, startedAt, ...end, outcome, ...failure };
}

function newestFirst(runs: Ordered[]): Ordered[] {
  return runs.sort((a, b) => b.order - a.order);
}
