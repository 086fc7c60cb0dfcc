// The record of attempts that `runOnce` and `defineJob` keep for each run, and how it changes. It does no IO.
import { inspect } from 'node:util';
import { SynodError } from '@synod/kernel';
import type { JobAttempt, JobRun } from './api.js';

/** A record keeps so many of the latest attempts, and the start of each error. */
export const keptAttempts = 10;
const keptErrorLength = 300;
const neverCalled = 'its task was never called';

/** The process that makes an attempt. */
export type Runner = Pick<JobAttempt, 'host' | 'pid'>;

export interface StoredAttempt extends JobAttempt {
  /** The token of the lock under which the attempt runs, which no other attempt has. */
  readonly token: number;
  /**
   * The attempt's process has begun to close its client, or to stop working for the job. If it then dies, the attempt
   * counts as interrupted, and not as lost.
   */
  readonly isStopping?: boolean;
}

/** The state of one run. It is stored as JSON, so later releases may only add fields. */
export interface RunRecord {
  readonly queuedAt: number;
  /** The latest attempts, oldest first. */
  readonly attempts: readonly StoredAttempt[];
  /** How many attempts have failed or were lost. For a job, `synod kv jobs retry` resets the count. */
  readonly failures: number;
  /** The token of a complete attempt that has lost its lock. The next holder records the run as done, and starts nothing. */
  readonly completedBy?: number | undefined;
  /** Only for `runOnce`: how many starts the callers that wait together have made. */
  readonly round?: number;
  /**
   * Only for a job: the revision at which the run was first queued, once that is no longer its key's create revision.
   */
  readonly order?: number;
  /** Only for a job: how the run has ended, and when. */
  readonly end?: { readonly state: EndState; readonly at: number };
  /** The id of the run. Set only in a job's last outcome, whose key does not include the id. */
  readonly id?: string | undefined;
}

export type EndState = Extract<JobRun['state'], 'done' | 'failed' | 'skipped'>;

/** How one attempt has ended. */
export interface Ending {
  readonly token: number;
  readonly outcome: Exclude<JobAttempt['outcome'], 'running' | 'stuck'>;
  readonly endedAt: number;
  readonly error?: string | undefined;
}

/** Builds the `Ending` of an attempt. It includes a summary of `error`, unless the attempt is done. */
export function endingOf(token: number, outcome: Ending['outcome'], endedAt: number, error?: unknown): Ending {
  const ending = { token, outcome, endedAt };
  return outcome === 'done' ? ending : { ...ending, error: summaryOf(error) };
}

/** The end of an attempt that was stopped, or has lost its lock, while its start was being recorded. */
export function uncalledEnding(token: number, endedAt: number): Ending {
  return { token, outcome: 'interrupted', endedAt, error: neverCalled };
}

export function isUncalled({ outcome, error }: Ending | JobAttempt): boolean {
  return outcome === 'interrupted' && error === neverCalled;
}

export function newRecord(queuedAt: number): RunRecord {
  return { queuedAt, attempts: [], failures: 0 };
}

/** Parses a stored record. A malformed value reads as a new record, so that it cannot block the job permanently. */
export function parseRecord(value: string): RunRecord {
  try {
    const record = JSON.parse(value) as RunRecord;
    const hasAttempts = record.attempts.every((attempt) => typeof attempt.number === 'number');
    if (hasAttempts && typeof record.failures === 'number') return record;
  } catch {
    // The value is not JSON, or does not have the shape of a record.
  }
  return newRecord(0);
}

export function attemptOf({ attempts }: RunRecord, token: number): StoredAttempt | undefined {
  return attempts.find((attempt) => attempt.token === token);
}

/** The attempt whose end is not recorded. Only the latest can be one. */
export function openAttemptOf({ attempts }: RunRecord): StoredAttempt | undefined {
  const latest = attempts.at(-1);
  return latest?.outcome === 'running' || latest?.outcome === 'stuck' ? latest : undefined;
}

export function withStart(record: RunRecord, token: number, { host, pid }: Runner, startedAt: number): RunRecord {
  const number = (record.attempts.at(-1)?.number ?? 0) + 1;
  const attempt: StoredAttempt = { number, host, pid, startedAt, outcome: 'running', token };
  return { ...record, attempts: [...record.attempts, attempt].slice(-keptAttempts) };
}

/** A status that a process adds to the record of its attempt while the task is still running. */
export type Note = { readonly outcome: 'stuck' } | { readonly isStopping: true };

/**
 * Adds a note to the attempt with this token. Returns the same object if that attempt has ended, or already has the
 * note.
 */
export function withNote(record: RunRecord, token: number, note: Note): RunRecord {
  const open = openAttemptOf(record);
  if (open?.token !== token) return record;
  const isNoted = 'outcome' in note ? open.outcome === note.outcome : open.isStopping;
  return isNoted ? record : withAttempt(record, { ...open, ...note });
}

/**
 * Records the end of an attempt, and counts it if it is a failure. Returns the same object if the attempt is unknown or
 * has already ended. There are two exceptions: an ended attempt may prove to be done, and a lost one may prove never to
 * have called its task.
 */
export function withEnding(record: RunRecord, ending: Ending): RunRecord {
  const attempt = attemptOf(record, ending.token);
  if (!attempt) return record;
  if (isUncalled(ending)) return withUncalled(record, attempt, ending);
  const isOpen = attempt === openAttemptOf(record);
  const provesDone = ending.outcome === 'done' && attempt.outcome !== 'done';
  if (!isOpen && !provesDone) return record;
  const ended = withAttempt(record, { ...attempt, ...ending });
  return isFailure(ending) ? { ...ended, failures: record.failures + 1 } : ended;
}

/**
 * Ends an attempt whose task was never called, and takes it out of `failures` and `round`, even if the next holder of
 * the lock has already counted it as lost.
 */
function withUncalled(record: RunRecord, attempt: StoredAttempt, ending: Ending): RunRecord {
  if (attempt.outcome !== 'running' && attempt.outcome !== 'lost') return record;
  const { failures, round = 0 } = record;
  // A retry resets `failures`, and a new group of `runOnce` callers resets `round`. So a counter includes this attempt
  // only if the later attempts do not account for all of it.
  const later = record.attempts.filter(({ number }) => number > attempt.number);
  const isAmongFailures = attempt.outcome === 'lost' && later.filter(isFailure).length < failures;
  const isInRound = later.filter((each) => !isUncalled(each)).length < round;
  return {
    ...withAttempt(record, { ...attempt, ...ending }),
    ...(isAmongFailures && { failures: failures - 1 }),
    ...(isInRound && { round: round - 1 }),
  };
}

function isFailure({ outcome }: Ending | JobAttempt): boolean {
  return outcome === 'failed' || outcome === 'lost';
}

/** Whether a backoff (the job's `pauseMs`) applies before the run's next attempt. */
export function needsPause({ failures, attempts }: RunRecord): boolean {
  return failures > 0 && attempts.at(-1)?.outcome !== 'interrupted';
}

/**
 * Marks the run as completed by an attempt that has lost its lock. Returns the same object if the record already has a
 * completion, or does not know the attempt.
 */
export function withCompletion(record: RunRecord, ending: Ending): RunRecord {
  const isNews = record.completedBy === undefined && attemptOf(record, ending.token) !== undefined;
  return isNews ? { ...withEnding(record, ending), completedBy: ending.token } : record;
}

/**
 * Ends the unfinished attempt, if there is one, as lost or interrupted. Only the next holder of the lock may do that.
 */
export function withoutRunner(record: RunRecord, now: number): RunRecord {
  const open = openAttemptOf(record);
  return open ? withEnding(record, { token: open.token, outcome: outcomeWithoutRunner(open), endedAt: now }) : record;
}

export function outcomeWithoutRunner({ isStopping }: StoredAttempt): Ending['outcome'] {
  return isStopping ? 'interrupted' : 'lost';
}

/**
 * Summarises an error in one line for the record. A first line such as `fetch failed` says too little, so the error's
 * code and its first cause follow.
 */
function summaryOf(error: unknown): string {
  const line = lineWithCodeOf(error);
  // The message of a `SynodError` usually describes its cause already.
  if (error instanceof SynodError) return line;
  const cause = causeOf(error);
  if (cause === undefined) return line;
  // A connection that has failed on every address gives an `AggregateError` without a message, so use its first error.
  const first = propertyOf(cause, 'message') === '' ? (causeOf(cause) ?? cause) : cause;
  const reason = lineWithCodeOf(first);
  return line.includes(reason) ? line : `${line}, caused by: ${reason}`;
}

function lineWithCodeOf(error: unknown): string {
  const line = firstLineOf(error).replace(/^(AggregateError.*):\s*$/, '$1');
  const code = error instanceof SynodError ? undefined : propertyOf(error, 'code');
  const isCode = typeof code === 'string' || typeof code === 'number';
  return isCode && !line.includes(String(code)) ? `${line} (${firstLineOf(String(code))})` : line;
}

function causeOf(error: unknown): unknown {
  return propertyOf(error, 'cause') ?? propertyOf(propertyOf(error, 'errors'), '0');
}

/** Reads a property without ever throwing. A task may throw any value, also one whose getters throw. */
function propertyOf(value: unknown, name: string): unknown {
  try {
    return typeof value === 'object' ? (value as Record<string, unknown> | null)?.[name] : undefined;
  } catch {
    return undefined;
  }
}

/** The first line of whatever a task has thrown. */
export function firstLineOf(error: unknown): string {
  const text = textOf(error).trim();
  const [line = ''] = text.split(/[\r\n]/, 1);
  return line.length > keptErrorLength ? `${line.slice(0, keptErrorLength)}…` : line;
}

/** For example `attempt 2 (web-1, process 4711) has failed: no such table`. */
export function describeAttempt({ number, host, pid, outcome, error }: JobAttempt): string {
  const phrases = {
    running: 'is running',
    stuck: 'is stuck',
    done: 'is done',
    failed: 'has failed',
    interrupted: 'was interrupted',
    lost: 'was lost with its process or its lock',
  };
  const reason = error === undefined ? '' : `: ${error}`;
  return `attempt ${number} (${host}, process ${pid}) ${phrases[outcome]}${reason}`;
}

function withAttempt(record: RunRecord, changed: StoredAttempt): RunRecord {
  const attempts = record.attempts.map((attempt) => (attempt.token === changed.token ? changed : attempt));
  return { ...record, attempts };
}

function textOf(error: unknown): string {
  if (typeof error === 'string') return error;
  try {
    const { message } = (error ?? {}) as { readonly message?: unknown };
    const hasMessage = typeof message === 'string' && message.trim() !== '';
    return hasMessage ? message : inspect(error, { breakLength: Infinity });
  } catch {
    return 'a value that throws when it is read';
  }
}
