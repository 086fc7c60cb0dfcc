import type { Command } from 'commander';
import { quote } from '@synod/cluster/vocabulary';
import { escapeLine, SynodError } from '@synod/kernel';
import { readTextFile } from '@synod/kernel/text';
import { readSchedule, Tape, type Schedule } from '@synod/simulator';
import { systemNamed } from '@synod/lab/internal/simulate';
import { inFile } from '@synod/lab/internal/text';
import { exitCodes, type ExitCode } from '../../exit-codes.js';
import { isStandardOutput, saveFile } from '../../files/output-file.js';
import { stepThrough } from '../../shell/replay/step-through.js';
import { timelineOf } from '../../shell/replay/timeline-of.js';
import { writeErr, writeOut } from '../write-out.js';

interface ReplayChoices {
  readonly step: boolean;
  readonly timeline: string | undefined;
}

/** `synod replay TRACE`: replays a simulated run, at once or step by step. */
export function addReplay(program: Command, end: (code: ExitCode) => void): void {
  program
    .command('replay')
    .description('replay a simulation schedule deterministically')
    .argument('<trace>', 'schedule file written by synod simulate')
    .option('--step', 'step through the run interactively, forwards and backwards', false)
    .option('--timeline <out>', 'write messages and states as JSON, in the timeline export format')
    .action(async (trace: string, choices: ReplayChoices) => end(await replay(trace, choices)));
}

async function replay(path: string, { step, timeline }: ReplayChoices): Promise<ExitCode> {
  const schedule = await load(path);
  const system = systemNamed(schedule.system);
  const tape = await Tape.of(system, schedule);
  if (timeline !== undefined) await saveFile('--timeline', timeline, timelineOf(system, schedule, tape));
  if (step) await stepThrough(tape);
  const line = `${tape.violation?.message ?? `${escapeLine(path)}: no violation in ${tape.length} steps`}\n`;
  if (isStandardOutput(timeline)) writeErr(line);
  else await writeOut(line);
  return tape.violation ? exitCodes.failed : exitCodes.done;
}

async function load(path: string): Promise<Schedule> {
  try {
    const schedule = readSchedule(await readTextFile(path, { maxMiB: 128, format: 'JSON' }));
    const { operations } = systemNamed(schedule.system);
    for (const [i, { type }] of (schedule.operations as readonly { readonly type?: string }[]).entries()) {
      if (type !== undefined && operations.includes(type)) continue;
      const none = `operations[${i}].type: ${quote(type)} is not one of ${operations.join(', ')}`;
      throw new SynodError('invalid_argument', `schedule: ${none}`);
    }
    return schedule;
  } catch (error) {
    throw inFile(path, error, 'a schedule');
  }
}
