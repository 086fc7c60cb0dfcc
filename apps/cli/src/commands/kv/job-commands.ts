// The words of `synod kv jobs` that change a job.
import { SynodError } from '@synod/kernel';
import { counted } from '@synod/kernel/internal/narrator';
import { commandLine } from '@synod/kernel/internal/command-line';
import type { Kv } from '@synod/kv';
import { idMeantBy, pauseJob, queueRun, resumeJob, retireJob, retryRun } from '@synod/kv/internal/job-commands';
import { idOfTick, keysOfJob, pauseOf, scheduleOf, tickInId, turnOf } from '@synod/kv/internal/job-history';
import { shownName } from '@synod/lab/internal/text';
import { timeOf, waitingRunsOf } from './job-checks.js';
import type { StoreChoices } from './store.js';
import { writeFound } from '../write-out.js';

/** What a command has done, for `--json` and in words. */
interface Report {
  readonly found: object;
  readonly lines: readonly string[];
}

export const jobWords: readonly string[] = ['run', 'retry', 'pause', 'resume', 'retire'];

export async function changeJob(kv: Kv, words: readonly string[], choices: StoreChoices): Promise<void> {
  const { found, lines } = await carryOut(kv, words, choices);
  await writeFound(found, { json: choices.json, render: () => [...lines] });
}

function carryOut(kv: Kv, words: readonly string[], choices: StoreChoices): Promise<Report> {
  const [word, job = '', id] = words;
  if (word === 'run' && words.length <= 3) return run(kv, job, id, choices);
  if (word === 'retry' && words.length === 3) return retry(kv, job, id!, choices);
  if (word === 'pause' && words.length === 2) return pause(kv, job, choices);
  if (word === 'resume' && words.length === 2) return resume(kv, job, choices);
  if (word === 'retire' && words.length === 2) return retire(kv, job);
  const commands = '`run NAME [ID]`, `retry NAME ID`, `pause NAME`, `resume NAME` or `retire NAME`';
  throw new SynodError('invalid_argument', `expected one name, or ${commands}`);
}

/** `synod kv jobs` with these words for the same store, in backticks. */
export function jobsCommand(words: readonly string[], choices: StoreChoices): string {
  return kvCommand(['jobs'], words, choices);
}

function kvCommand(
  command: readonly string[],
  words: readonly string[],
  { connect, data, user }: StoreChoices,
): string {
  const flags = data === undefined ? ['--connect', connect] : ['--data', data];
  if (user !== undefined) flags.push('--user', user);
  return `\`${commandLine(['synod', 'kv', ...command], words, flags)}\``;
}

async function run(kv: Kv, job: string, given: string | undefined, choices: StoreChoices): Promise<Report> {
  const next = await nextStepOf(kv, job, choices);
  const hasSchedule = (await scheduleOf(kv, job, Date.now())) !== undefined;
  const id = await queueRun(kv, job, given, Date.now);
  const lines = [`the run ${shownName(id)} of ${shownName(job)} is queued; ${next}`];
  if (hasSchedule && given !== undefined && tickInId(id) === undefined) {
    lines.push('that id is no tick, so the check counts the run as the newest; to make up a night, give YYYY-MM-DD');
  }
  return { found: { job, id, queued: true }, lines };
}

async function retry(kv: Kv, job: string, given: string, choices: StoreChoices): Promise<Report> {
  const id = await idMeantBy(kv, job, given);
  const next = await nextStepOf(kv, job, choices);
  await retryRun(kv, job, id);
  const line = `the run ${shownName(id)} of ${shownName(job)} is queued again; ${next}`;
  return { found: { job, id, queued: true }, lines: [line] };
}

/** It is read before the change, so that its failure cannot hide that a run was queued. */
async function nextStepOf(kv: Kv, job: string, choices: StoreChoices): Promise<string> {
  if (!(await pauseOf(kv, job))) return 'a process that defines the job will run it';
  return `the job is paused, so it waits for ${jobsCommand(['resume', job], choices)}`;
}

async function pause(kv: Kv, job: string, choices: StoreChoices): Promise<Report> {
  const hasSchedule = (await scheduleOf(kv, job, Date.now())) !== undefined;
  await pauseJob(kv, job, Date.now);
  const turn = await turnOf(kv, job);
  const running = turn && turn.run.state !== 'waiting' ? turn.run.id : undefined;
  const effect = hasSchedule ? 'its schedule queues no tick and no attempt starts' : 'no attempt starts';
  const cancel = kvCommand(['delete', '--prefix'], [keysOfJob(job).open], choices);
  const lines = [
    `${shownName(job)} is paused: ${effect} until ${jobsCommand(['resume', job], choices)}`,
    'calls of `run`, as by another scheduler, still queue their runs, which wait and all start after the resume',
    `to cancel all runs that have not ended before you resume, use ${cancel}`,
    'workers of 0.7.0 and earlier ignore the pause',
  ];
  if (running !== undefined) lines.push(`the run ${shownName(running)} is still running, and may finish`);
  return { found: { job, paused: true, running }, lines };
}

async function resume(kv: Kv, job: string, choices: StoreChoices): Promise<Report> {
  // The runs are counted first, because they start as soon as the pause ends.
  const waiting = await waitingRunsOf(kv, job);
  const { wasPaused, skipped, dropped, changedAt } = await resumeJob(kv, job, Date.now);
  const released = wasPaused && waiting > 0 ? waiting : undefined;
  const found = { job, paused: false, wasPaused, skipped, dropped, released };
  if (!wasPaused) return { found, lines: [`${shownName(job)} was not paused`] };
  const lines = [`${shownName(job)} is resumed`];
  if (released) lines.push(`that releases ${counted(released, 'waiting run')}`);
  if (dropped) lines.push(`missed before the pause, and not caught up: ${spanOf(dropped)}`);
  if (changedAt)
    lines.push(`the schedule was changed at ${timeOf(changedAt)}; ticks of the former one are not caught up`);
  if (skipped) lines.push(`in the pause, and not caught up: ${spanOf(skipped)}`);
  const latest = skipped ?? dropped;
  if (latest) lines.push(`to make up a tick, use ${jobsCommand(['run', job, idOfTick(latest.last)], choices)}`);
  return { found, lines };
}

function spanOf({ first, last }: Record<'first' | 'last', number>): string {
  if (first === last) return `the tick ${idOfTick(first)}`;
  return `the ticks from ${idOfTick(first)} to ${idOfTick(last)}`;
}

async function retire(kv: Kv, job: string): Promise<Report> {
  const { droppedRuns, hadSchedule } = await retireJob(kv, job);
  const removed = hadSchedule ? 'its schedule, its pause' : 'its pause';
  const effect = hadSchedule ? 'go on queuing its ticks' : 'can queue new runs';
  const lines = [
    `${shownName(job)} is retired: ${removed} and the records of its runs are removed`,
    `dropped ${counted(droppedRuns, 'waiting run')}`,
    `workers that still have the job ${effect}, so remove it from your program too`,
  ];
  return { found: { job, retired: true, droppedRuns }, lines };
}
