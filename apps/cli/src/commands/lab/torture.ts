import { randomInt } from 'node:crypto';
import { Argument, Option, type Command } from 'commander';
import { SynodError } from '@synod/kernel';
import { faultClassNames, type FaultClass } from '@synod/lab';
import {
  kvTorture,
  ledgerTorture,
  registerTorture,
  renderReport,
  replicaFaultClasses,
  replicaTorture,
  torture,
  type ReplicaFaultClass,
  type TortureVerdict,
} from '@synod/lab/internal/torture';
import { exitCodes, type ExitCode } from '../../exit-codes.js';
import { isStandardOutput, withOutputFile } from '../../files/output-file.js';
import { untilSignal } from '../../signals.js';
import { writeErr, writeFound } from '../write-out.js';
import { wholeNumber, wholeNumberFrom } from '../arguments.js';
import { namesIn } from './record-options.js';

interface TortureChoices {
  readonly servers: number;
  readonly seconds: number;
  readonly faults: readonly (FaultClass | ReplicaFaultClass)[];
  readonly rate: number | undefined;
  readonly history: string | undefined;
  readonly dump: string | undefined;
  readonly seed: number | undefined;
  readonly json: boolean;
}

/** Each with a rate that two cores can bear. */
const systems = {
  register: { ...registerTorture, perSecond: 200 },
  ledger: { ...ledgerTorture, perSecond: 60 },
  replica: { ...replicaTorture, perSecond: 200 },
  kv: { ...kvTorture, perSecond: 200 },
};

const allFaults = [...faultClassNames, ...replicaFaultClasses];

/** `synod torture register|ledger|replica|kv`: real servers under clients and all faults at once, and a verdict. */
export function addTorture(program: Command, end: (code: ExitCode) => void): void {
  program
    .command('torture')
    .description('inject faults into a real cluster under load and verify the result')
    .addArgument(new Argument('<system>', 'system to test').choices(Object.keys(systems)))
    .addOption(new Option('--servers <n>', 'number of servers to start').argParser(wholeNumberFrom(3, 9)).default(3))
    .addOption(new Option('--seconds <n>', 'duration of the run').argParser(wholeNumberFrom(1, 86_400)).default(60))
    .addOption(
      new Option(
        '--faults <kinds>',
        `faults to inject: ${faultClassNames.join(', ')}; replica, kv: also ${replicaFaultClasses.join(', ')}; or all`,
      )
        .argParser((text) => namesIn(text, allFaults))
        .default(allFaults, 'all'),
    )
    .addOption(
      new Option('--rate <n>', 'maximum operations per second (default: 200; ledger: 60)').argParser(
        wholeNumberFrom(1, 100_000),
      ),
    )
    .option('--history <out>', 'register, replica, kv: file to write the history to (JSON lines)')
    .option('--dump <out>', 'ledger: file to write the dump to (JSON)')
    .option('--seed <n>', 'seed for operations and faults (default: random, printed at the start)', wholeNumber)
    .option('--json', 'print one JSON object on stdout', false)
    .action(async (system: keyof typeof systems, choices: TortureChoices) => end(await runTorture(system, choices)));
}

async function runTorture(system: keyof typeof systems, choices: TortureChoices): Promise<ExitCode> {
  const { output, perSecond } = systems[system];
  const other = output === 'dump' ? 'history' : 'dump';
  if (choices[other] !== undefined) {
    throw new SynodError(
      'invalid_argument',
      `--${other} does not apply to torture ${system}, which writes a ${output}; use --${output} OUT`,
    );
  }
  const { servers, seconds, faults, rate = perSecond, seed = randomInt(2 ** 32), json } = choices;
  const classes = faults.filter((name) => !isReplicaOnly(name));
  const replicaClasses = faults.filter(isReplicaOnly);
  const hasReplicas = system === 'replica' || system === 'kv';
  if (!hasReplicas && faults !== allFaults && replicaClasses.length > 0) {
    throw new SynodError(
      'invalid_argument',
      `--faults ${replicaClasses.join(',')} applies only to torture replica and kv`,
    );
  }
  const began = performance.now();
  const log = (line: string): void => {
    const at = ((performance.now() - began) / 1000).toFixed(1).padStart(7);
    writeErr(`${at}  ${line}\n`);
  };
  log(
    `${system}, ${servers} servers, ${seconds} s, faults ${(hasReplicas ? faults : classes).join(',')}, seed ${seed}`,
  );
  const path = choices[output];
  const report = await withOutputFile(path, async (file) => {
    const found = await torture(systems[system], {
      ...{ servers, seconds, classes, replicaClasses, perSecond: rate, seed, log },
      output: file,
      interrupted: untilSignal(),
    });
    // The command to repeat must not name the temporary file of a pipe.
    if (!found.kept || !path || !file) return found;
    return { ...found, kept: { ...found.kept, again: found.kept.again.replace(file, () => path) } };
  });
  await writeFound(report, { json, render: renderReport, toStderr: isStandardOutput(path) });
  return exitCodeOfVerdict[report.verdict];
}

function isReplicaOnly(name: string): name is ReplicaFaultClass {
  return (replicaFaultClasses as readonly string[]).includes(name);
}

const exitCodeOfVerdict: Readonly<Record<TortureVerdict, ExitCode>> = {
  good: exitCodes.done,
  violated: exitCodes.failed,
  incomplete: exitCodes.failed,
  unknown: exitCodes.unknown,
};
