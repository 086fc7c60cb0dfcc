import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline/promises';
import { Option, type Command } from 'commander';
import { SynodError } from '@synod/kernel';
import { alone } from '@synod/server/internal/alone';
import type { RepairableFault } from '@synod/server/internal/backup';
import { refusePlaceInStore } from '@synod/server/internal/backup-file';
import { remoteTls } from '@synod/transport/internal/client-tls';
import { backUpDirectory } from '../../backup/directory-backup.js';
import type { PlanChoices } from '../../backup/plan.js';
import { recover, restore, type Restored } from '../../backup/restore.js';
import { takeBackup, type TakenBackup } from '../../backup/take-backup.js';
import { verify, type Report } from '../../backup/verify.js';
import { exitCodeHelp, exitCodes, type ExitCode } from '../../exit-codes.js';
import { followLinks, isStandardOutput } from '../../files/output-file.js';
import { milliseconds, wholeNumber } from '../arguments.js';
import { request } from '../request.js';
import { addressesIn, dataOption, namedIn } from '../target-options.js';
import { writeErr, writeFound } from '../write-out.js';

type Choices<Names extends string> = Readonly<Record<Names, string> & { json: boolean }>;

interface BackupChoices extends Choices<'out'> {
  readonly connect: string | undefined;
  readonly config: string | undefined;
  readonly data: string | undefined;
  readonly timeout: number;
}

interface RecoverChoices extends Choices<'out'>, PlanChoices {
  readonly yes: boolean;
}

/** `synod backup`, `restore`, `recover` and `verify`. */
export function addBackup(program: Command, end: (code: ExitCode) => void): void {
  const backup = program
    .command('backup')
    .description('write a backup of a running cluster, or of a data directory, to a file')
    .option('--connect <host:port,…>', 'addresses of one or more servers, or client ports of a key-value store')
    .addOption(new Option('--config <file>', 'cluster.yaml or token scheme').conflicts('connect'))
    .addOption(dataOption('data directory of a key-value store or a replica, which may be running'))
    .requiredOption('--out <file>', 'file, pipe or device to write to, once the backup is complete')
    .addOption(
      new Option('--timeout <seconds>', 'how long a server may be silent')
        .argParser(milliseconds({ least: 0.1 }))
        .default(10_000, '10'),
    );
  withJson(backup).action((choices: BackupChoices) => {
    const { out, json } = choices;
    const render = (taken: TakenBackup): string[] => [
      `wrote backup ${taken.id} to ${out}: ${describe(taken)}`,
      ...taken.skipped.map((reason) => `skipped ${reason}`),
      ...taken.omissions.map((omission) => `not in the backup: ${omission}`),
      ...describeDoubts(taken),
    ];
    const take = async (): Promise<void> => {
      const taken = await backUp(choices);
      await writeFound(taken, { json, render, toStderr: isStandardOutput(out) });
    };
    return request(take, { json, end });
  });

  const restoring = program
    .command('restore')
    .description('make a single-node store, or the data directory of one server of a new cluster, from a backup')
    .argument('<file>', 'backup file; use the same one for every server')
    .option('--config <file>', 'cluster.yaml or token scheme of the new cluster; omit it for a single-node store')
    .option('--id <server>', 'server whose directory to make (with --config)')
    .requiredOption('--data <dir>', 'data directory to make; must be empty or absent')
    .option('--rename', "give a replica or a key-value store the name in --config, in place of the backup's", false)
    .addOption(bumpOption());
  withJson(restoring).action(async (file: string, choices: Choices<'data'> & PlanChoices) => {
    const { id = 'a single-node store', data, json } = choices;
    const render = (restored: Restored): string[] => [
      `restored ${id} in ${data} from backup ${restored.id} of ${restored.time}: ${describe(restored)}`,
      ...restored.omissions.map((omission) => `not in the backup: ${omission}`),
      ...describeDoubts(restored),
      ...describeChanges(restored),
    ];
    await writeFound(await restore(file, data, choices), { json, render });
  });

  const recovering = program
    .command('recover')
    .description('make a new cluster from the surviving disks of one that has lost its majority')
    .argument(
      '<dir...>',
      'surviving data directories, whose servers are stopped, and for registers also backups; they are not changed',
    )
    .requiredOption('--config <file>', 'cluster.yaml or token scheme of the new cluster')
    .requiredOption('--out <dir>', 'where to make a data directory for each server; must be empty or absent')
    .option('--yes', 'accept the possible loss of data without being asked', false)
    .addOption(bumpOption());
  withJson(recovering).action(async (survivors: string[], choices: RecoverChoices) => {
    const { out, yes, json } = choices;
    const render = (recovered: Restored): string[] => [
      'recovered; start each server with its new data directory:',
      ...Object.entries(recovered.directories).map(([server, directory]) => `  ${server}  ${directory}`),
      ...describeChanges(recovered),
    ];
    await writeFound(await recover(survivors, choices, out, (report) => confirm(report, yes)), { json, render });
  });

  const verifying = program
    .command('verify')
    .description('check the data directory of a stopped server, or a backup file, without changing it')
    .argument('<path>', 'data directory or backup file');
  withJson(verifying).action(async (path: string, { json }: Choices<never>) => {
    const report = await verify(path);
    const { findings = [] } = report;
    const isSound = findings.every(({ isMended }) => isMended);
    const verdict = `${path} ${isSound ? 'is sound' : 'needs repair'}: ${describe(report)}`;
    // A disk of registers omits something only while it copies, and must not pass for a whole one then.
    const omissions = report.system === 'registers' ? report.omissions.map((omission) => `not in it: ${omission}`) : [];
    const lines = [
      verdict,
      ...omissions,
      ...describeAge(report),
      ...findings.map(describeFinding),
      ...describeDoubts(report),
    ];
    await writeFound(report, { json, render: () => lines });
    if (!isSound) end(exitCodes.failed);
  });
}

function describeAge({ counterSum, time }: Report & { readonly time?: string }): string[] {
  if (counterSum === undefined) return [];
  const sum = `the counters of its writes add up to ${counterSum}; a disk or backup with a higher sum has writes that it lacks`;
  return time === undefined ? [sum] : [`it was taken at ${time}`, sum];
}

function describeDoubts({ doubts = [] }: Pick<Report, 'doubts'>): string[] {
  return doubts.map((doubt) => `warning: ${doubt}`);
}

async function backUp({ connect, config, data, out, timeout }: BackupChoices): Promise<TakenBackup> {
  refusePlaceInStore(existsSync(out) ? followLinks(out) : out);
  if (data !== undefined) return backUpDirectory(data, out);
  if (connect !== undefined) return takeBackup(addressesOrUrlsIn(connect), out, timeout);
  if (config !== undefined) {
    const { addresses, cluster, ids } = await namedIn({ connect, config }, 'backup');
    return takeBackup(addresses, out, timeout, cluster, ids);
  }
  throw new SynodError(
    'invalid_argument',
    'synod backup: no store given; use --connect host:port,… or --data DIR, or --config FILE',
  );
}

/** Client ports are often written as URLs. */
function addressesOrUrlsIn(list: string): string[] {
  if (list.includes('https://') && remoteTls().ca === undefined)
    throw new SynodError('config', '--connect: TLS needs --ca');
  return addressesIn(list.replace(/\bhttps?:\/\//g, ''));
}

function bumpOption(): Option {
  const description =
    'raise the revision of a key-value store by n, so that fencing tokens keep rising and older watches end; ' +
    'n must exceed the revisions that are lost, and be the same for every server';
  return new Option('--bump-revision <n>', description).argParser(wholeNumber);
}

/** How the new cluster differs from the old one, and what to beware of. */
function describeChanges({ cluster, restoredAs, generation, revision, warnings }: Restored): string[] {
  const lines: string[] = [];
  const hasNewName = restoredAs !== cluster && restoredAs !== alone.cluster;
  if (hasNewName) lines.push(`the cluster is now named ${restoredAs}`);
  if (revision !== undefined) {
    lines.push(`it starts at revision ${revision}, with all earlier ones compacted, as generation ${generation}`);
  }
  return [...lines, ...warnings.map((warning) => `warning: ${warning}`)];
}

/** How many keys or accounts a line names. `--json` has all. */
const namesShown = 5;

function describeFinding({ message, names }: RepairableFault): string {
  if (names.length === 0) return message;
  const shown = names.slice(0, namesShown).map((name) => JSON.stringify(name));
  return `${message} (${shown.join(', ')}${names.length > namesShown ? ', …' : ''})`;
}

function withJson(command: Command): Command {
  return command
    .option('--json', 'print the result or the error as one JSON object', false)
    .addHelpText('after', exitCodeHelp);
}

function describe({ system, cluster, summary, servers }: Report): string {
  if (cluster === alone.cluster) return `single-node store, ${summary}`;
  return `${system} of cluster ${cluster}, ${summary}, from ${servers.join(', ')}`;
}

async function confirm(report: Report, yes: boolean): Promise<void> {
  writeErr(`found: ${describe(report)}\n${report.omissions.map((loss) => `may be lost: ${loss}\n`).join('')}`);
  for (const doubt of describeDoubts(report)) writeErr(`${doubt}\n`);
  if (yes) return;
  if (!process.stdin.isTTY)
    throw new SynodError('invalid_argument', 'nothing was done: pass --yes to accept this loss');
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const closed = new Promise<string>((resolve) => terminal.once('close', () => resolve('')));
  const question = terminal.question('Are all old servers stopped, and do you accept this loss? [y/N] ');
  const answer = await Promise.race([question.catch(() => ''), closed]);
  terminal.close();
  if (!/^y(es)?$/i.test(answer.trim())) throw new SynodError('cancelled', 'nothing was done');
}
