import { InvalidArgumentError, Option, type Command } from 'commander';
import { quote } from '@synod/cluster/vocabulary';
import { faultClassNames, type FaultClass } from '@synod/lab';
import { share, wholeNumber, wholeNumberFrom } from '../arguments.js';
import { addressesIn } from '../target-options.js';

/** The options of `synod record`. */
export interface RecordChoices {
  readonly history: string;
  readonly servers: number;
  readonly connect: readonly string[] | undefined;
  readonly clients: number;
  readonly keys: number;
  readonly seconds: number;
  readonly readShare: number;
  /** Operations per second; undefined for no limit. */
  readonly rate: number | undefined;
  /** Empty for a run without faults. */
  readonly faults: readonly FaultClass[];
  readonly seed: number | undefined;
  readonly check: boolean;
  readonly json: boolean;
}

export function withRecordOptions(command: Command): Command {
  return command
    .requiredOption('--history <out>', 'file to write the history to (JSON lines)')
    .addOption(new Option('--servers <n>', 'number of servers to start').argParser(wholeNumberFrom(1, 99)).default(3))
    .addOption(
      new Option('--connect <host:port,…>', 'use a running cluster instead of starting one')
        .argParser(addressesIn)
        .conflicts(['servers', 'faults']),
    )
    .addOption(
      new Option('--clients <n>', 'number of concurrent clients').argParser(wholeNumberFrom(1, 10_000)).default(16),
    )
    .addOption(new Option('--keys <n>', 'number of keys').argParser(wholeNumberFrom(1, 10_000)).default(5))
    .addOption(new Option('--seconds <n>', 'duration of the run').argParser(wholeNumberFrom(1, 86_400)).default(10))
    .addOption(
      new Option('--read-share <part>', 'fraction of operations that are reads, 0 to 1').argParser(share).default(0.5),
    )
    .addOption(
      new Option('--rate <n>', 'maximum operations per second (default: unlimited)').argParser(
        wholeNumberFrom(1, 1_000_000),
      ),
    )
    .addOption(
      new Option(
        '--faults <kinds>',
        `faults to inject into a minority of the servers: ${faultClassNames.join(', ')}, or all`,
      )
        .argParser(faultsIn)
        .default([], 'none'),
    )
    .option('--seed <n>', 'seed for operations and faults (default: random, printed at the start)', wholeNumber)
    .option('--no-check', 'skip the linearizability check')
    .option('--json', 'print one JSON object on stdout', false);
}

function faultsIn(text: string): readonly FaultClass[] {
  return namesIn(text, faultClassNames);
}

/** Parses `all`, which returns `names` itself, or some of `names` separated by commas. */
export function namesIn<Name extends string>(text: string, names: readonly Name[]): readonly Name[] {
  if (text === 'all') return names;
  const kinds = text.split(',').map((kind) => kind.trim());
  const strange = kinds.find((kind) => !(names as readonly string[]).includes(kind));
  if (strange !== undefined) {
    throw new InvalidArgumentError(`${quote(strange)} is not one of ${names.join(', ')}, or all.`);
  }
  return kinds as Name[];
}
