import { InvalidArgumentError, Option, type Command } from 'commander';
import { SynodError } from '@synod/kernel';
import type { FullKv, JobRun, Kv } from '@synod/kv';
import { describeAttempt, jobNames, lastOutcomeOf, onceRunsOf, runsOf } from '@synod/kv/internal/job-history';
import { isJob, pauseOf, scheduleOf, type ScheduleStatus } from '@synod/kv/internal/job-history';
import { shownName, table } from '@synod/lab/internal/text';
import { exitCodes, type ExitCode } from '../exit-codes.js';
import { countOf, wholeNumber } from './arguments.js';
import { backToLastDone, lastSuccessIn, problemsOf, timeOf, waitingRunsOf, type Series } from './kv-job-checks.js';
import { changeJob, jobWords } from './kv-job-commands.js';
import type { JobSource } from './kv-copy.js';
import type { JobFacts, StoreFacts } from './kv-job-metrics.js';
import { overdueProblem, pauseLine, scheduleLine, type PausedJob } from './kv-job-schedules.js';
import { clientOf, keyText, onStore, storeIn, useAndClose, withStore, type StoreChoices } from './kv-store.js';
import { request } from './request.js';
import { writeErr, writeFound, writeOut } from './write-out.js';

interface JobsChoices extends StoreChoices {
  readonly limit: number;
  readonly check?: boolean;
  readonly metrics?: boolean;
  /** In milliseconds. */
  readonly maxAge?: number;
  readonly maxWaiting?: number;
}

/** The owner of a shared store may exit just as it is asked, and the next one may be slow to step in. */
const takeoverTries = 3;
const unitsMs = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** `synod kv jobs`. A word such as `retry` is an argument and no subcommand, so that the flags of the store may stand anywhere. */
export function addJobCommands(group: Command, end: (code: ExitCode) => void): void {
  withStore(group.command('jobs'))
    .description(
      'list the runs and schedules of jobs and the runs of runOnce, or run, retry, pause, resume or retire a job',
    )
    .usage('[options] [name | run <job> [id] | retry <job> <id> | pause <job> | resume <job> | retire <job>]')
    .argument('[words...]', 'a job, or the beginning of names of runOnce; or what to do, a job, and the id of its run')
    .option('--limit <n>', 'the most runs to list for each job', countOf('runs'), 10)
    .option(
      '--check',
      'exit with 1 if the last run of a job has failed, one is stuck or has no worker, or a tick is overdue',
    )
    .option(
      '--max-age <time>',
      'like --check, and also if the newest done run is older than this, such as 90m or 26h',
      age,
    )
    .option('--max-waiting <n>', 'like --check, and also if more runs of a job than this are waiting', wholeNumber)
    .addOption(new Option('--metrics', 'print the facts of --check for Prometheus, and exit with 0').conflicts('json'))
    .action((words: string[], choices: JobsChoices) => {
      if (choices.metrics) return request(() => printMetrics(words, choices), { json: false, end });
      if (words.length <= 1) {
        const list = async (source: JobSource): Promise<void> =>
          end(await listRuns(source, words.map(keyText)[0], choices));
        return request(() => withSource(choices, list), { json: choices.json, end });
      }
      return onStore(choices, end, (kv) => changeJob(kv, words.map(keyText), choices));
    });
}

/** Somebody asks about jobs above all when no worker runs. So with `--data`, the store's files stand in for its socket. */
async function withSource(choices: JobsChoices, use: (source: JobSource) => Promise<void>): Promise<void> {
  const deadline = performance.now() + choices.timeout;
  let kv: FullKv | undefined;
  for (let tries = 1; !kv; tries++) {
    try {
      kv = await clientOf(storeIn(choices));
    } catch (error) {
      const isUnserved = error instanceof SynodError && error.code === 'unavailable';
      if (choices.data === undefined || !isUnserved) throw error;
      const { copyOf } = await import('./kv-copy.js'); // slow to load
      const copy = await copyOf(choices.data);
      if (!copy) throw error;
      // Only a check waits for an owner that has not appeared yet, because it would raise a false alarm.
      const awaitsOwner = copy.hasOwner || (copy.outage !== undefined && asksForCheck(choices));
      const mayBeTakeover = awaitsOwner && tries < takeoverTries && performance.now() < deadline;
      if (!mayBeTakeover) return use(copy);
    }
  }
  await useAndClose(kv, (client) => use({ kv: client, look: async () => client, outage: undefined }));
}

function asksForCheck({ check, metrics, maxAge, maxWaiting }: JobsChoices): boolean {
  return check === true || metrics === true || maxAge !== undefined || maxWaiting !== undefined;
}

async function listRuns(
  { kv, look, outage }: JobSource,
  name: string | undefined,
  choices: JobsChoices,
): Promise<ExitCode> {
  const { limit, json } = choices;
  const isCheck = asksForCheck(choices);
  const runs: (JobRun & Pick<Series, 'job'>)[] = [];
  const problems: string[] = isCheck && outage ? [outage] : [];
  const backlogs: string[] = [];
  const schedules: ScheduleStatus[] = [];
  const paused: PausedJob[] = [];
  const shortened: Series['job'][] = [];
  for (const series of await seriesIn(kv, name)) {
    const withOneMore = await series.read(limit + 1);
    const newest = withOneMore.slice(0, limit);
    if (withOneMore.length > limit) shortened.push(series.job);
    const pause = series.job === null ? undefined : await pauseOf(kv, series.job);
    if (pause) paused.push({ job: series.job!, ...pause, waiting: await waitingRunsOf(kv, series.job!) });
    runs.push(...newest.map((run) => ({ job: series.job, ...run })));
    const mayHideBacklog = newest.length === limit && newest.at(-1)!.state === 'waiting';
    if (mayHideBacklog && !json) backlogs.push(await backlogOf(series));
    const schedule = series.job === null ? undefined : await scheduleOf(kv, series.job, Date.now());
    if (schedule) schedules.push(schedule);
    const seen = { hasRuns: newest.length > 0, isPaused: pause !== undefined, schedule };
    if (isCheck) problems.push(...(await checkSeries(look, series, seen, choices)));
  }
  const nothing = name === undefined ? 'the store knows no run' : `the store knows no run of ${shownName(name)}`;
  // A misspelt name, or a job that has never run, must not pass for a healthy one.
  if (runs.length === 0 && schedules.length === 0 && paused.length === 0 && isCheck) problems.push(nothing);
  const header = ['job', 'run', 'state', 'queued', 'ended', 'last attempt'];
  const listed = runs.length > 0 || isCheck ? [...table(header, runs.map(rowOf)), ...backlogs] : [nothing];
  const notes = shortened.map(
    (job) => `the list of ${shownName(job ?? 'runOnce')} is shortened to its newest ${limit}; --limit shows more`,
  );
  // Scripts read the rows of a list, and monitors the errors of a check, so the notes go to the other stream.
  const below = [
    ...(isCheck ? notes : []),
    ...schedules.map(scheduleLine),
    ...paused.map((each) => pauseLine(each, choices)),
  ];
  const lists = Object.entries({ schedules, paused, shortened }).filter(([, list]) => list.length > 0);
  const found = { runs, ...Object.fromEntries(lists), ...(isCheck && { problems }) };
  await writeFound(found, { json, render: () => [...listed, ...below] });
  if (!json && !isCheck) for (const note of notes) writeErr(`synod: ${note}\n`);
  const lacksJob = name !== undefined && jobWords.includes(name) && runs.length === 0 && lists.length === 0;
  if (lacksJob && !json) writeErr(`synod: nothing was changed; to ${name} a job, give its name after \`${name}\`\n`);
  if (outage && !isCheck) writeErr(`synod: ${outage}\n`);
  if (!json) for (const problem of problems) writeErr(`synod: ${problem}\n`);
  return problems.length > 0 ? exitCodes.failed : exitCodes.done;
}

/** The facts about a job that the caller of `checkSeries` has read already. */
interface Seen {
  readonly hasRuns: boolean;
  readonly isPaused: boolean;
  readonly schedule: ScheduleStatus | undefined;
}

async function checkSeries(
  look: JobSource['look'],
  series: Series,
  seen: Seen,
  choices: JobsChoices,
): Promise<string[]> {
  const { hasRuns, isPaused, schedule } = seen;
  const { maxAge, maxWaiting } = choices;
  const problems = hasRuns ? await problemsOf(look, series, { maxAgeMs: maxAge, maxWaiting, isPaused }) : [];
  // `--max-age` says how late a job may be. Until there is a run to measure, the ticks decide.
  const checksTicks = maxAge === undefined || !hasRuns;
  if (checksTicks && schedule?.overdueTick !== undefined) problems.push(overdueProblem(schedule, choices));
  return problems;
}

/** A store that fails is reported as a metric, because an error would leave the last good file in place. */
async function printMetrics(words: readonly string[], choices: JobsChoices): Promise<void> {
  if (words.length > 1) throw new SynodError('invalid_argument', '--metrics takes at most the name of one job');
  const [name] = words.map(keyText);
  let facts: StoreFacts = { hasAnswered: false, jobs: [] };
  try {
    await withSource(choices, async (source) => {
      if (source.outage) writeErr(`synod: ${source.outage}\n`);
      facts = { hasAnswered: source.outage === undefined, jobs: await factsOfJobs(source, name, choices) };
    });
  } catch (error) {
    if (!(error instanceof SynodError) || error.code === 'config') throw error;
    writeErr(`synod: ${error.message}\n`);
  }
  const { metricsText } = await import('./kv-job-metrics.js'); // the other commands do not load it
  await writeOut(metricsText({ store: choices.data ?? choices.connect, name }, facts, Date.now()));
}

async function factsOfJobs(
  { kv, look, outage }: JobSource,
  name: string | undefined,
  choices: JobsChoices,
): Promise<JobFacts[]> {
  const facts: JobFacts[] = [];
  for (const series of await seriesIn(kv, name)) {
    const { job } = series;
    // The names of `runOnce` are no job. They get a label only if the caller has named their beginning.
    const label = job ?? name;
    if (label === undefined) continue;
    const runs = await backToLastDone(series);
    const hasRuns = runs.length > 0;
    const isPaused = job !== null && (await pauseOf(kv, job)) !== undefined;
    const schedule = job === null ? undefined : await scheduleOf(kv, job, Date.now());
    const problems = await checkSeries(look, series, { hasRuns, isPaused, schedule }, choices);
    const isKnown = hasRuns || isPaused || schedule !== undefined;
    facts.push({
      name: label,
      lastSuccess: lastSuccessIn(series, runs),
      passesCheck: isKnown && outage === undefined && problems.length === 0,
      waiting: job === null ? runs.filter(({ state }) => state === 'waiting').length : await waitingRunsOf(kv, job),
      isPaused,
    });
  }
  return facts;
}

/** A name means its job if there is one, and otherwise the names of `runOnce` that begin with it. */
async function seriesIn(kv: Kv, name: string | undefined): Promise<Series[]> {
  const ofJob = (job: string): Series => ({ job, read: (limit) => runsWithLastOutcome(kv, job, limit) });
  const once: Series = { job: null, read: (limit) => onceRunsOf(kv, name ?? '', limit) };
  if (name === undefined) return [...(await jobNames(kv)).map(ofJob), once];
  return [(await isJob(kv, name)) ? ofJob(name) : once];
}

/** The last outcome stands in for its run once `keep` has passed. */
async function runsWithLastOutcome(kv: Kv, job: string, limit: number): Promise<JobRun[]> {
  // It is read first, so that a run which ends meanwhile is among the others.
  const last = await lastOutcomeOf(kv, job);
  const runs = await runsOf(kv, job, limit);
  const isMissing = last !== undefined && runs.length < limit && !runs.some(({ id }) => id === last.id);
  return isMissing ? [...runs, last] : runs;
}

async function backlogOf(series: Series): Promise<string> {
  const runs = await backToLastDone(series);
  const waiting = runs.filter(({ state }) => state === 'waiting');
  const current = runs.find(({ state }) => state === 'running' || state === 'stuck');
  const behind = current ? `behind ${shownName(current.id)}, which is ${current.state}` : 'and none is running';
  return `${waiting.length} runs of ${shownName(series.job ?? 'runOnce')} wait, ${behind}`;
}

function rowOf({ job, id, state, queuedAt, endedAt, attempts }: JobRun & Pick<Series, 'job'>): string[] {
  const last = attempts.at(-1);
  const times = [queuedAt, endedAt].map((time) => (time ? timeOf(time) : '-'));
  return [job === null ? '-' : shownName(job), shownName(id), state, ...times, last ? describeAttempt(last) : '-'];
}

/** Parses a number with a unit. Without one it is in seconds, as for the other flags. */
function age(text: string): number {
  const [, count, unit] = /^(\d{1,10}(?:\.\d{1,10})?)([smhd])?$/.exec(text) ?? [];
  if (count === undefined) throw new InvalidArgumentError('Expected a time such as 90s, 30m, 26h or 8d.');
  return Number(count) * unitsMs[(unit ?? 's') as keyof typeof unitsMs];
}
