import { InvalidArgumentError, Option, type Command } from 'commander';
import { SynodError } from '@synod/kernel';
import type { FullKv, JobRun, Kv } from '@synod/kv';
import { describeAttempt } from '@synod/kv/internal/job-history';
import { shownName, table } from '@synod/lab/internal/text';
import { exitCodes, type ExitCode } from '../../exit-codes.js';
import { countOf, wholeNumber } from '../arguments.js';
import { backToLastDone, lastSuccessIn, timeOf, waitingRunsOf, type Series } from './job-checks.js';
import { changeJob, jobWords } from './job-commands.js';
import type { JobSource } from './copy.js';
import type { JobFacts, StoreFacts } from './job-metrics.js';
import { pauseLine, scheduleLine } from './job-schedules.js';
import { asksForCheck, noRunOf, survey, type Survey, type SurveyChoices } from './job-survey.js';
import { clientOf, keyText, onStore, storeIn, useAndClose, withStore } from './store.js';
import { request } from '../request.js';
import { writeErr, writeFound, writeOut } from '../write-out.js';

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
    .action((words: string[], choices: SurveyChoices) => {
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
async function withSource(choices: SurveyChoices, use: (source: JobSource) => Promise<void>): Promise<void> {
  const deadline = performance.now() + choices.timeout;
  let kv: FullKv | undefined;
  for (let tries = 1; !kv; tries++) {
    try {
      kv = await clientOf(storeIn(choices));
    } catch (error) {
      const isUnserved = error instanceof SynodError && error.code === 'unavailable';
      if (choices.data === undefined || !isUnserved) throw error;
      const { copyOf } = await import('./copy.js'); // slow to load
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

async function listRuns(source: JobSource, name: string | undefined, choices: SurveyChoices): Promise<ExitCode> {
  const { limit, json } = choices;
  const isCheck = asksForCheck(choices);
  const { outage } = source;
  const surveyed = await survey(source, name, choices);
  const { findings } = surveyed;
  const problems = surveyed.problems.map(({ text }) => text);
  const runs = findings.flatMap((each) => each.runs.map((run) => ({ job: each.series.job, ...run })));
  const schedules = findings.flatMap(({ schedule }) => schedule ?? []);
  const paused = findings.flatMap(({ pause }) => pause ?? []);
  const shortened = findings.filter(({ hasMoreRuns }) => hasMoreRuns).map(({ series }) => series.job);
  const backlogs: string[] = [];
  for (const { series, runs: newest } of findings) {
    const mayHideBacklog = newest.length === limit && newest.at(-1)!.state === 'waiting';
    if (mayHideBacklog && !json) backlogs.push(await backlogOf(series));
  }
  const header = ['job', 'run', 'state', 'queued', 'ended', 'last attempt'];
  const listed = runs.length > 0 || isCheck ? [...table(header, runs.map(rowOf)), ...backlogs] : [noRunOf(name)];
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

/** A store that fails is reported as a metric, because an error would leave the last good file in place. */
async function printMetrics(words: readonly string[], choices: SurveyChoices): Promise<void> {
  if (words.length > 1) throw new SynodError('invalid_argument', '--metrics takes at most the name of one job');
  const [name] = words.map(keyText);
  let facts: StoreFacts = { hasAnswered: false, passesCheck: false, jobs: [] };
  try {
    await withSource(choices, async (source) => {
      if (source.outage) writeErr(`synod: ${source.outage}\n`);
      const surveyed = await survey(source, name, choices);
      facts = {
        hasAnswered: source.outage === undefined,
        passesCheck: surveyed.problems.length === 0,
        jobs: await factsOfJobs(source.kv, name, surveyed),
      };
    });
  } catch (error) {
    if (!(error instanceof SynodError) || error.code === 'config') throw error;
    writeErr(`synod: ${error.message}\n`);
  }
  const { metricsText } = await import('./job-metrics.js'); // the other commands do not load it
  await writeOut(metricsText({ store: choices.data ?? choices.connect, name }, facts, Date.now()));
}

async function factsOfJobs(kv: Kv, name: string | undefined, { findings, problems }: Survey): Promise<JobFacts[]> {
  const facts: JobFacts[] = [];
  for (const { series, pause } of findings) {
    const { job } = series;
    // The names of `runOnce` are no job. They get a label only if the caller has named their beginning.
    const label = job ?? name;
    if (label === undefined) continue;
    const runs = await backToLastDone(series);
    facts.push({
      name: label,
      lastSuccess: lastSuccessIn(series, runs),
      passesCheck: !problems.some((problem) => problem.series === undefined || problem.series === series),
      waiting: job === null ? runs.filter(({ state }) => state === 'waiting').length : await waitingRunsOf(kv, job),
      isPaused: pause !== undefined,
    });
  }
  return facts;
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
