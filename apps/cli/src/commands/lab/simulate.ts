import { writeFile } from 'node:fs/promises';
import { Argument, InvalidArgumentError, Option, type Command } from 'commander';
import { quote } from '@synod/cluster/vocabulary';
import { faultKinds, missing, writeSchedule, type Coverage, type FaultKind, type PlanOptions } from '@synod/simulator';
import { overusedExcuses } from '@synod/simulator/internal/excuses';
import { openWritable } from '@synod/server/writable';
import {
  grouped,
  renderSimulation,
  simulateSeeds,
  systemNamed,
  systems,
  type SeedRange,
  type SeedsResult,
  type SimulationReport,
} from '@synod/lab/internal/simulate';
import { exitCodes, type ExitCode } from '../../exit-codes.js';
import { isStandardOutput, withOutputFile } from '../../files/output-file.js';
import { untilSignal } from '../../signals.js';
import { writeFound } from '../write-out.js';
import { milliseconds, wholeNumber } from '../arguments.js';

interface SimulateChoices {
  readonly seeds: SeedRange;
  readonly servers: number | undefined;
  readonly faults: readonly FaultKind[] | undefined;
  readonly seconds: number | undefined;
  readonly trace: string | undefined;
  readonly json: boolean;
}

/** With at least this many seeds, a gap in coverage is a failure. Fewer seeds may miss rare events. */
const seedsThatMeetAll = 100;

/** `synod simulate`: runs a whole system under faults, once for each seed. */
export function addSimulate(program: Command, end: (code: ExitCode) => void): void {
  program
    .command('simulate')
    .description('run a system under faults with simulated time, network and disks, and check its invariants')
    .addArgument(new Argument('<system>', 'system to simulate').choices(Object.keys(systems)))
    .addOption(
      new Option('--seeds <a..b>', 'seed or range of seeds to run')
        .argParser(seedRange)
        .default({ from: 1, to: 100 }, '1..100'),
    )
    .addOption(
      new Option('--servers <n>', 'number of servers, 2 to 9 (default: 3, 4 or 5, depending on the seed)').argParser(
        servers,
      ),
    )
    .addOption(
      new Option(
        '--faults <kinds>',
        `faults to inject: ${faultKinds.join(', ')} (default: all that the system tolerates)`,
      ).argParser(faults),
    )
    .addOption(
      new Option('--seconds <n>', 'simulated duration of each run (default: 30)').argParser(
        milliseconds({ least: 30, most: 3600 }),
      ),
    )
    .option('--trace <out>', 'file for the schedule of a violation, or of the first seed if there is no violation')
    .option('--json', 'print one JSON object on stdout', false)
    .action(async (system: string, choices: SimulateChoices) => end(await simulate(system, choices)));
}

async function simulate(name: string, choices: SimulateChoices): Promise<ExitCode> {
  const { seeds: range, servers: nodes, faults, seconds: forMs, json } = choices;
  const options = { nodes, faults, forMs };
  const report = await withOutputFile(choices.trace, async (output) => {
    if (output !== undefined) await (await openWritable('--trace', output)).close(); // fail early
    const began = performance.now();
    const progress = (coverage: Coverage): void => printProgress(coverage, range, began);
    const result = await simulateSeeds(name, range, options, {
      interrupted: untilSignal(),
      progress,
      shrinking: printShrinking,
    });
    clearProgress();
    return reportOf(name, choices, options, result, (performance.now() - began) / 1000, output);
  });
  await writeFound(report, { json, render: renderSimulation, toStderr: isStandardOutput(choices.trace) });
  const provesTooLittle = report.never.length > 0 || report.overused !== undefined;
  return report.violation || provesTooLittle ? exitCodes.failed : exitCodes.done;
}

/** Builds the report, and writes the schedule of the violation, or of the first seed if `--trace` is given. */
async function reportOf(
  name: string,
  { seeds: range, trace }: SimulateChoices,
  options: PlanOptions,
  { coverage, violation }: SeedsResult,
  seconds: number,
  output: string | undefined,
): Promise<SimulationReport> {
  const system = systemNamed(name);
  const file = trace ?? `synod-${name}-${violation?.seed}.json`;
  if (violation) await writeFile(output ?? file, writeSchedule(violation.schedule));
  else if (output) await writeFile(output, writeSchedule(system.plan(range.from, options)));
  const isWhole = !violation && coverage.seeds >= seedsThatMeetAll;
  const found = violation && { ...violation, file, replay: `synod replay ${file}` };
  const never = isWhole ? missing(coverage, system, options.faults) : [];
  const overused = violation ? [] : overusedExcuses(coverage, system, options);
  const report = { system: name, range, seconds, ...coverage, never, violation: found };
  return overused.length > 0 ? { ...report, overused } : report;
}

function printProgress({ seeds }: Coverage, { from, to }: SeedRange, began: number): void {
  if (!process.stderr.isTTY) return;
  const perSecond = Math.round(seeds / ((performance.now() - began) / 1000));
  process.stderr.write(
    `\r\u001b[K${grouped(seeds)} of ${grouped(to - from + 1)} seeds, ${grouped(perSecond)} per second`,
  );
}

function printShrinking({ seed, what }: { readonly seed: number; readonly what: string }): void {
  clearProgress();
  process.stderr.write(`seed ${seed} fails: ${what}\nshrinking its schedule, which can take minutes\n`);
}

function clearProgress(): void {
  if (process.stderr.isTTY) process.stderr.write('\r\u001b[K');
}

function seedRange(text: string): SeedRange {
  const [first = '', last = first, ...more] = text.split('..');
  const [from, to] = [wholeNumber(first), wholeNumber(last)];
  if (more.length > 0 || from > to)
    throw new InvalidArgumentError('Expected one seed or a range, for example 1..10000.');
  return { from, to };
}

function servers(text: string): number {
  const count = wholeNumber(text);
  if (count < 2 || count > 9) throw new InvalidArgumentError('Expected a number from 2 to 9.');
  return count;
}

function faults(text: string): readonly FaultKind[] {
  const kinds = text.split(',').map((kind) => kind.trim());
  const strange = kinds.find((kind) => !(faultKinds as readonly string[]).includes(kind));
  if (strange !== undefined)
    throw new InvalidArgumentError(`${quote(strange)} is not one of ${faultKinds.join(', ')}.`);
  return kinds as FaultKind[];
}
