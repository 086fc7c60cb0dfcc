import { checkWait } from '../client/locks/lock.js';
import { invalid, optionCheck } from '../client/requests.js';
import type { JobContext, JobOptions, ScheduleOptions } from './api.js';
import { checkIsObject, checkName, checkRunOptions, defaultKeep, maxKeep } from './checks.js';
import { keysOfJob, type JobKeys } from './keys.js';
import { Ticks } from './schedule/ticks.js';

/** About 25 days. */
const maxPauseMs = 2 ** 31 - 2;
const optionNames = ['ttl', 'keep', 'attempts', 'pauseMs', 'limitMs', 'overlap'];
const checkNames = {
  defineJob: optionCheck('defineJob', ...optionNames),
  scheduleJob: optionCheck('scheduleJob', ...optionNames, 'timeZone', 'missed'),
};

export type JobTask<T> = (context: JobContext) => T | PromiseLike<T>;

/** The arguments of `defineJob`, checked and with their defaults. */
export interface Definition<T> {
  readonly name: string;
  readonly keys: JobKeys;
  readonly task: JobTask<T>;
  readonly ttl: number | undefined;
  readonly keep: number;
  readonly attempts: number;
  readonly pauseMs: number;
  /** Undefined if there is none. `Infinity` also turns off the report of a stuck attempt. */
  readonly limitMs: number | undefined;
  readonly overlap: 'wait' | 'skip';
}

/** What `scheduleJob` takes beyond a definition. */
export interface Schedule {
  readonly ticks: Ticks;
  readonly missed: 'once' | 'skip';
}

export function definitionOf<T>(
  caller: keyof typeof checkNames,
  name: string,
  task: JobTask<T>,
  options: JobOptions,
): Definition<T> {
  checkName('name', name);
  checkWait(task, {});
  checkIsObject(options);
  checkNames[caller](options);
  checkRunOptions(options);
  const { ttl, keep = defaultKeep, attempts = 3, pauseMs = 1_000, limitMs, overlap = 'wait' } = options;
  // A worker has no caller to whom the store's refusal could go.
  if (ttl !== undefined && ttl > maxKeep) throw invalid('ttl', `be at most ${maxKeep} seconds`, ttl);
  if (!isPause(pauseMs)) throw invalid('pauseMs', `be 0 to ${maxPauseMs} milliseconds`, pauseMs);
  const isLimit = limitMs === undefined || (typeof limitMs === 'number' && limitMs > 0);
  if (!isLimit) throw invalid('limitMs', 'be a positive number of milliseconds, or Infinity', limitMs);
  if (overlap !== 'wait' && overlap !== 'skip') throw invalid('overlap', 'be wait or skip', overlap);
  return { name, keys: keysOfJob(name), task, ttl, keep, attempts, pauseMs, limitMs, overlap };
}

export function scheduleFrom(pattern: string, { timeZone = 'UTC', missed = 'once' }: ScheduleOptions): Schedule {
  if (missed !== 'once' && missed !== 'skip') throw invalid('missed', 'be once or skip', missed);
  return { ticks: new Ticks(pattern, timeZone), missed };
}

/** Names a run in errors and warnings. */
export function subjectOf(job: string, id: string): string {
  return `the run ${id} of the job ${job}`;
}

function isPause(ms: unknown): boolean {
  return typeof ms === 'number' && ms >= 0 && ms <= maxPauseMs;
}
