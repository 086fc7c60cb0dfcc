import { InvalidArgumentError, type Command } from 'commander';
import { SynodError } from '@synod/kernel';
import type { JobRun, Kv } from '@synod/kv';
import { describeAttempt, jobNames, onceRunsOf, retryRun, runsOf } from '@synod/kv/internal/job-history';
import { shownName, table } from '@synod/lab/internal/text';
import { exitCodes, type ExitCode } from '../exit-codes.js';
import { countOf } from './arguments.js';
import { keyText, onStore, withStore, type StoreChoices } from './kv-store.js';
import { writeErr, writeFound } from './write-out.js';

interface JobsChoices extends StoreChoices {
  readonly limit: number;
  readonly check?: boolean;
  /** In milliseconds. */
  readonly maxAge?: number;
}

/** The runs of one job, or with `job: null` the names of `runOnce`. */
interface Series {
  readonly job: string | null;
  /** Resolves to the newest runs, newest first. */
  readonly read: (limit: number) => Promise<JobRun[]>;
}

const unitsMs = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** `synod kv jobs`. `retry` is an argument and no subcommand, so that the flags of the store may stand anywhere. */
export function addJobCommands(group: Command, end: (code: ExitCode) => void): void {
  withStore(group.command('jobs'))
    .description('list the runs of defineJob and runOnce, or queue a run again')
    .usage('[options] [name | retry <name> <id>]')
    .argument('[words...]', 'a job, or the beginning of names of runOnce; or `retry`, a job, and the id of its run')
    .option('--limit <n>', 'the most runs to list for each job', countOf('runs'), 10)
    .option('--check', 'exit with 1 if the last run of a job has failed, or one is stuck')
    .option('--max-age <time>', 'like --check, and also if no run was done within this time, such as 90m or 26h', age)
    .action((words: string[], choices: JobsChoices) =>
      onStore(choices, end, async (kv) => {
        const [first, job, id] = words.map(keyText);
        if (words.length <= 1) return end(await listRuns(kv, first, choices));
        const isRetry = first === 'retry' && words.length === 3;
        if (!isRetry) throw new SynodError('invalid_argument', 'expected one name, or `retry NAME ID`');
        await retry(kv, job!, id!, choices);
      }),
    );
}

async function retry(kv: Kv, job: string, id: string, { json }: JobsChoices): Promise<void> {
  await retryRun(kv, job, id);
  const line = `the run ${shownName(id)} of ${shownName(job)} is queued again; a process that defines the job will run it`;
  await writeFound({ job, id, queued: true }, { json, render: () => [line] });
}

async function listRuns(kv: Kv, name: string | undefined, choices: JobsChoices): Promise<ExitCode> {
  const { limit, maxAge, json } = choices;
  const isCheck = choices.check === true || maxAge !== undefined;
  const runs: (JobRun & Pick<Series, 'job'>)[] = [];
  const problems: string[] = [];
  const backlogs: string[] = [];
  for (const series of await seriesIn(kv, name)) {
    const newest = await series.read(limit);
    runs.push(...newest.map((run) => ({ job: series.job, ...run })));
    const mayHideBacklog = newest.length === limit && newest.at(-1)!.state === 'waiting';
    if (mayHideBacklog && !json) backlogs.push(await backlogOf(series));
    if (isCheck && newest.length > 0) problems.push(...(await problemsOf(series, maxAge)));
  }
  const nothing = name === undefined ? 'the store knows no run' : `the store knows no run of ${shownName(name)}`;
  // A misspelt name, or a job whose last run has expired, must not pass for a healthy one.
  if (runs.length === 0 && isCheck) problems.push(nothing);
  const header = ['job', 'run', 'state', 'queued', 'ended', 'last attempt'];
  const render = (): string[] =>
    runs.length > 0 || isCheck ? [...table(header, runs.map(rowOf)), ...backlogs] : [nothing];
  await writeFound({ runs, ...(isCheck && { problems }) }, { json, render });
  if (!json) for (const problem of problems) writeErr(`synod: ${problem}\n`);
  return problems.length > 0 ? exitCodes.failed : exitCodes.done;
}

/** A name means its job if there is one, and otherwise the names of `runOnce` that begin with it. */
async function seriesIn(kv: Kv, name: string | undefined): Promise<Series[]> {
  const ofJob = (job: string): Series => ({ job, read: (limit) => runsOf(kv, job, limit) });
  const once: Series = { job: null, read: (limit) => onceRunsOf(kv, name ?? '', limit) };
  if (name === undefined) return [...(await jobNames(kv)).map(ofJob), once];
  const isJob = (await runsOf(kv, name, 1)).length > 0;
  return [isJob ? ofJob(name) : once];
}

async function problemsOf({ job, read }: Series, maxAgeMs: number | undefined): Promise<string[]> {
  const runs = await backToLastDone(read);
  const subject = job === null ? 'runOnce' : `the job ${shownName(job)}`;
  const problems: string[] = [];
  const stuck = runs.find(({ state }) => state === 'stuck');
  if (stuck) problems.push(`the run ${shownName(stuck.id)} of ${subject} is stuck`);
  const last = runs.find(({ state }) => state === 'done' || state === 'failed');
  if (last?.state === 'failed') problems.push(`the last run of ${subject}, ${shownName(last.id)}, has failed`);
  if (maxAgeMs === undefined) return problems;
  const doneAt = runs.find(({ state }) => state === 'done')?.endedAt;
  if (doneAt === undefined) problems.push(`no run of ${subject} is done with a known time`);
  else if (Date.now() - doneAt > maxAgeMs) problems.push(`${subject} was last done at ${timeOf(doneAt)}`);
  return problems;
}

async function backlogOf({ job, read }: Series): Promise<string> {
  const runs = await backToLastDone(read);
  const waiting = runs.filter(({ state }) => state === 'waiting');
  const current = runs.find(({ state }) => state === 'running' || state === 'stuck');
  const behind = current ? `behind ${shownName(current.id)}, which is ${current.state}` : 'and none is running';
  return `${waiting.length} runs of ${shownName(job ?? 'runOnce')} wait, ${behind}`;
}

/** Any number of waiting, skipped or failed runs may be newer than the last one that is done. */
async function backToLastDone(read: Series['read']): Promise<JobRun[]> {
  for (let limit = 10; ; limit *= 4) {
    const runs = await read(limit);
    if (runs.length < limit || runs.some(({ state }) => state === 'done')) return runs;
  }
}

function rowOf({ job, id, state, queuedAt, endedAt, attempts }: JobRun & Pick<Series, 'job'>): string[] {
  const last = attempts.at(-1);
  const times = [queuedAt, endedAt].map((time) => (time ? timeOf(time) : '-'));
  return [job === null ? '-' : shownName(job), shownName(id), state, ...times, last ? describeAttempt(last) : '-'];
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}

/** Parses a number with a unit. Without one it is in seconds, as for the other flags. */
function age(text: string): number {
  const [, count, unit] = /^(\d{1,10}(?:\.\d{1,10})?)([smhd])?$/.exec(text) ?? [];
  if (count === undefined) throw new InvalidArgumentError('Expected a time such as 90s, 30m, 26h or 8d.');
  return Number(count) * unitsMs[(unit ?? 's') as keyof typeof unitsMs];
}
