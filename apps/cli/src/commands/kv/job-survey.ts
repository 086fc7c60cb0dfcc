// This file reads a store's jobs for `synod kv jobs`. `--check` and `--metrics` both take their verdict from its list of problems.
import type { JobRun, Kv } from '@synod/kv';
import { isJob, jobNames, keysOfJob, lastOutcomeOf, onceRunsOf, runsOf } from '@synod/kv/internal/job-history';
import { pauseOf, scheduleOf, type ScheduleStatus } from '@synod/kv/internal/job-history';
import { shownName } from '@synod/lab/internal/text';
import type { JobSource } from './copy.js';
import { problemsOf, waitingRunsOf, type Series } from './job-checks.js';
import { overdueProblem, type PausedJob } from './job-schedules.js';
import type { StoreChoices } from './store.js';

export interface SurveyChoices extends StoreChoices {
  readonly limit: number;
  readonly check?: boolean;
  readonly metrics?: boolean;
  /** In milliseconds. */
  readonly maxAge?: number;
  readonly maxWaiting?: number;
}

/** A finding holds the store's records of one series of runs. */
export interface Finding {
  readonly series: Series;
  /** The newest runs, up to `limit`. */
  readonly runs: readonly JobRun[];
  readonly hasMoreRuns: boolean;
  readonly pause: PausedJob | undefined;
  readonly schedule: ScheduleStatus | undefined;
}

export interface Problem {
  readonly text: string;
  /** Absent if the problem is one of the whole store. It then fails the check of every series. */
  readonly series?: Series;
}

export interface Survey {
  readonly findings: readonly Finding[];
  /** Empty if the check passes, or if none was asked for. */
  readonly problems: readonly Problem[];
}

export function asksForCheck({ check, metrics, maxAge, maxWaiting }: SurveyChoices): boolean {
  return check === true || metrics === true || maxAge !== undefined || maxWaiting !== undefined;
}

export function noRunOf(name: string | undefined): string {
  return name === undefined ? 'the store knows no run' : `the store knows no run of ${shownName(name)}`;
}

export async function survey(
  { kv, look, outage }: JobSource,
  name: string | undefined,
  choices: SurveyChoices,
): Promise<Survey> {
  const isCheck = asksForCheck(choices);
  const findings: Finding[] = [];
  const problems: Problem[] = isCheck && outage ? [{ text: outage }] : [];
  for (const series of await seriesIn(kv, name)) {
    const finding = await findingOf(kv, series, choices.limit);
    findings.push(finding);
    if (!isCheck) continue;
    for (const text of await problemsIn(look, finding, choices)) problems.push({ text, series });
  }
  // A misspelt name, a job that has never run, or a store that has lost its data must not pass for a healthy one.
  if (isCheck && findings.every(isEmpty)) problems.push({ text: noRunOf(name) });
  return { findings, problems };
}

function isEmpty({ runs, pause, schedule }: Finding): boolean {
  return runs.length === 0 && pause === undefined && schedule === undefined;
}

async function findingOf(kv: Kv, series: Series, limit: number): Promise<Finding> {
  const { job } = series;
  const withOneMore = await series.read(limit + 1);
  const listed = { series, runs: withOneMore.slice(0, limit), hasMoreRuns: withOneMore.length > limit };
  if (job === null) return { ...listed, pause: undefined, schedule: undefined };
  const stored = await pauseOf(kv, job);
  const pause = stored && { job, ...stored, waiting: await waitingRunsOf(kv, job) };
  return { ...listed, pause, schedule: await scheduleOf(kv, job, Date.now()) };
}

async function problemsIn(look: JobSource['look'], finding: Finding, choices: SurveyChoices): Promise<string[]> {
  const { series, runs, pause, schedule } = finding;
  const { maxAge, maxWaiting } = choices;
  const hasRuns = runs.length > 0;
  const demands = { maxAgeMs: maxAge, maxWaiting, isPaused: pause !== undefined };
  const problems = hasRuns ? await problemsOf(look, series, demands) : [];
  // `--max-age` says how late a job may be. Until there is a run to measure, the ticks decide.
  const checksTicks = maxAge === undefined || !hasRuns;
  if (checksTicks && schedule?.overdueTick !== undefined) problems.push(overdueProblem(schedule, choices));
  return problems;
}

/** A name means its job if there is one, and otherwise the names of `runOnce` that begin with it. */
async function seriesIn(kv: Kv, name: string | undefined): Promise<Series[]> {
  const once: Series = { job: null, hasSchedule: false, read: (limit) => onceRunsOf(kv, name ?? '', limit) };
  if (name !== undefined) return [(await isJob(kv, name)) ? await seriesOfJob(kv, name) : once];
  const ofJobs: Series[] = [];
  for (const job of await jobNames(kv)) ofJobs.push(await seriesOfJob(kv, job));
  return [...ofJobs, once];
}

async function seriesOfJob(kv: Kv, job: string): Promise<Series> {
  const hasSchedule = (await kv.get(keysOfJob(job).schedule)) !== undefined;
  return { job, hasSchedule, read: (limit) => runsWithLastOutcome(kv, job, limit) };
}

/** The last outcome stands in for its run once `keep` has passed. */
async function runsWithLastOutcome(kv: Kv, job: string, limit: number): Promise<JobRun[]> {
  // The last outcome is read before the runs, so that a run which ends in between is among them.
  const last = await lastOutcomeOf(kv, job);
  const runs = await runsOf(kv, job, limit);
  const isMissing = last !== undefined && runs.length < limit && !runs.some(({ id }) => id === last.id);
  return isMissing ? [...runs, last] : runs;
}
