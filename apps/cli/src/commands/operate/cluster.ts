import { Option, type Command } from 'commander';
import { addressPattern, quote } from '@synod/cluster/vocabulary';
import { SynodError } from '@synod/kernel';
import { replaceServer } from '@synod/transport/internal/replace-server';
import type { ApplyProgress, LayoutPlan } from '@synod/transport/internal/apply-layout';
import { renderMissing, renderPlan, renderProgress } from './layout-answer.js';
import { renderAdded, renderMembers } from './member-answers.js';
import { renderReplaced } from './replace-answer.js';
import { exitCodeHelp, exitCodes, type ExitCode } from '../../exit-codes.js';
import { addServer, removeServer } from '../../cluster/change-members.js';
import { listMembers } from '../../cluster/list-members.js';
import { refuseOtherSystems } from '../../cluster/other-systems.js';
import { untilInterrupted } from '../../signals.js';
import { writeErr, writeFound } from '../write-out.js';
import { milliseconds } from '../arguments.js';
import type { RepairChoices } from './cluster-repair.js';
import { request } from '../request.js';
import { addressesIn, namedIn } from '../target-options.js';

type End = (code: ExitCode) => void;

interface ReplaceChoices {
  readonly connect: string | undefined;
  /** Seconds on the command line, milliseconds here. */
  readonly timeout: number;
  readonly json: boolean;
}

interface ClusterChoices extends ReplaceChoices {
  readonly connect: string;
}

interface ListChoices extends ReplaceChoices {
  readonly config: string | undefined;
}

interface AddChoices extends ClusterChoices {
  readonly learner?: true;
  readonly voter?: true;
}

interface ApplyChoices extends ClusterChoices {
  readonly dryRun: boolean;
  readonly allowMissing: boolean;
}

const defaultTimeoutMs = 30_000;
const listTimeoutMs = 3_000;
const repairTimeoutMs = 10_000;

/** `synod cluster`: lists, adds, removes and replaces servers, changes layouts, and repairs registers. */
export function addCluster(program: Command, end: End): void {
  const cluster = program.command('cluster').description('manage cluster membership');
  const listing = cluster
    .command('list')
    .description('show the members, and for replicas their roles, lag and snapshots')
    .option('--connect <host:port,…>', 'addresses of one or more servers; the others are discovered')
    .addOption(new Option('--config <file>', 'cluster.yaml or token scheme').conflicts('connect'));
  withOptions(listing, 'how long to wait for a server', listTimeoutMs).action((choices: ListChoices) =>
    list(choices, end),
  );
  const adding = cluster
    .command('add')
    .argument('<server>', 'name of the new server, such as S4')
    .argument('<host:port>', 'address at which the other servers reach it')
    .description('add a server to a cluster of replicas')
    .addOption(new Option('--learner', 'it applies commands but does not vote').conflicts('voter'))
    .option('--voter', 'it votes once it has caught up (default for a new server)');
  withOptions(withConnect(adding)).action((server: string, address: string, choices: AddChoices) =>
    add(server, address, choices, end),
  );
  const removing = cluster
    .command('remove')
    .argument('<server>', 'name of the server to remove, such as S4')
    .description('remove a server from a cluster of replicas');
  withOptions(withConnect(removing)).action((server: string, choices: ClusterChoices) => remove(server, choices, end));
  const replacing = cluster
    .command('replace')
    .argument('<server>', 'name of the server to replace, such as S4')
    .argument('<host:port>', 'address of the new server')
    .description('replace a permanently lost server with a new one that was started with --replacement')
    .option('--connect <host:port,…>', 'servers to contact (default: those in the configuration of the new server)');
  withOptions(replacing).action((server: string, address: string, choices: ReplaceChoices) =>
    replace(server, address, choices, end),
  );
  const applying = cluster
    .command('apply')
    .argument('<file>', 'the new cluster.yaml or token scheme')
    .description('take a running cluster of registers and tokens to new nodes, keys, readers or writers')
    .option('--dry-run', 'print the plan, and change nothing', false)
    .option('--allow-missing', 'go on without nodes that gain a role and do not answer', false);
  withOptions(withConnect(applying), 'how long to keep retrying without progress').action(
    (file: string, choices: ApplyChoices) => apply(file, choices, end),
  );
  const repairing = cluster
    .command('repair')
    .description('bring every stale copy of a register or token up to date')
    .option('--connect <host:port,…>', 'addresses of one or more servers; the others are discovered')
    .addOption(new Option('--config <file>', 'cluster.yaml or token scheme').conflicts('connect'))
    .option('--check', 'only count the stale copies, and exit with 1 if there are any', false);
  withOptions(repairing, 'how long to wait for a server', repairTimeoutMs).action((choices: RepairChoices) =>
    repair(choices, end),
  );
}

function withConnect(command: Command): Command {
  return command.requiredOption(
    '--connect <host:port,…>',
    'addresses of one or more servers; the others are discovered',
  );
}

function withOptions(command: Command, timeout = 'how long to keep retrying', timeoutMs = defaultTimeoutMs): Command {
  return command
    .addOption(
      new Option('--timeout <seconds>', timeout)
        .argParser(milliseconds({ least: 1 }))
        .default(timeoutMs, String(timeoutMs / 1000)),
    )
    .option('--json', 'print the result or the error as one JSON object', false)
    .addHelpText('after', exitCodeHelp);
}

function list({ timeout, json, ...choices }: ListChoices, end: End): Promise<void> {
  return request(
    async () => {
      const members = await listMembers(await namedIn(choices, 'cluster list'), timeout);
      await writeFound(members, { json, render: renderMembers });
    },
    { json, end },
  );
}

function add(id: string, address: string, choices: AddChoices, end: End): Promise<void> {
  const { connect, timeout, json, voter, learner = voter ? false : undefined } = choices;
  return request(
    async () => {
      checkAddress(address);
      const answer = await addServer(addressesIn(connect), { id, address, learner }, timeout);
      await writeFound(answer, { json, render: renderAdded });
    },
    { json, end },
  );
}

function remove(server: string, { connect, timeout, json }: ClusterChoices, end: End): Promise<void> {
  return request(
    async () => {
      await removeServer(addressesIn(connect), server, timeout);
      await writeFound({ server, removed: true }, { json, render: () => [`${server} was removed`] });
    },
    { json, end },
  );
}

function replace(server: string, address: string, choices: ReplaceChoices, end: End): Promise<void> {
  const { connect, timeout: timeoutMs, json } = choices;
  return request(
    async () => {
      checkAddress(address);
      const ask = connect === undefined ? undefined : addressesIn(connect);
      const onWait = json ? undefined : (message: string): void => writeErr(`${message}\n`);
      const outcome = await replaceServer({ server, address, ask, timeoutMs, onWait });
      await writeFound(outcome.answer, { json, render: () => renderReplaced(outcome) });
    },
    { json, end },
  );
}

function apply(file: string, choices: ApplyChoices, end: End): Promise<void> {
  return request(() => untilInterrupted((signal) => applyFile(file, choices, signal)), { json: choices.json, end });
}

async function applyFile(file: string, choices: ApplyChoices, signal: AbortSignal): Promise<void> {
  const { connect, timeout: timeoutMs, json, dryRun, allowMissing: allowsMissing } = choices;
  const [{ loadRegisterConfig }, { applyLayout }] = await Promise.all([
    import('@synod/tokens'),
    import('@synod/transport/internal/apply-layout'),
  ]);
  let plan: LayoutPlan | undefined;
  const confirm = async (found: LayoutPlan): Promise<boolean> => {
    plan = found;
    if (!json) await writeFound(found, { json, render: renderPlan });
    return !dryRun;
  };
  const ask = addressesIn(connect);
  // The file of another system, or its servers, would otherwise get an error about a detail.
  const explain = async (error: unknown): Promise<never> => {
    if (plan === undefined && !signal.aborted) await refuseOtherSystems(ask, 'apply');
    throw error;
  };
  const config = await loadRegisterConfig(file).catch(explain);
  const onProgress = (progress: ApplyProgress): void => writeErr(`${renderProgress(progress)}\n`);
  const order = { config, ask, timeoutMs, allowsMissing, confirm, signal };
  const { layout, missing } = await applyLayout(json ? order : { ...order, onProgress }).catch(explain);
  const result = dryRun ? 'dry run: nothing was changed' : `layout ${layout} is in force`;
  await writeFound({ ...plan, layout, missing, dryRun }, { json, render: () => [result] });
  if (missing.length > 0 && !json) writeErr(`${renderMissing(missing, dryRun)}\n`);
}

function repair(choices: RepairChoices, end: End): Promise<void> {
  const run = async (signal: AbortSignal): Promise<void> => {
    const { repairCluster } = await import('./cluster-repair.js');
    const { isUpToDate } = await repairCluster(choices, signal);
    if (!isUpToDate) end(exitCodes.failed);
  };
  return request(() => untilInterrupted(run), { json: choices.json, end });
}

function checkAddress(address: string): void {
  if (addressPattern.test(address)) return;
  throw new SynodError('invalid_argument', `${quote(address)} is not host:port, for example 127.0.0.1:7001`);
}
