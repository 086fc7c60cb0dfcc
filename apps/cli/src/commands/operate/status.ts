import { SynodError } from '@synod/kernel';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { Option, type Command } from 'commander';
import { clusterStatus } from '../../cluster/cluster-status.js';
import type { NamedServers } from '../../cluster/remote-cluster/find-clusters.js';
import { exitCodes, type ExitCode } from '../../exit-codes.js';
import { renderStatus, type ClusterStatus } from './status-answer.js';
import { milliseconds } from '../arguments.js';
import { credentialsOf, storeUser, userOption } from '../etcd-user.js';
import { request } from '../request.js';
import { dataOption, namedIn, type ClusterChoices } from '../target-options.js';
import { writeFound } from '../write-out.js';

interface StatusChoices extends ClusterChoices {
  readonly data: string | undefined;
  readonly user: string | undefined;
  /** Seconds on the command line, milliseconds here. */
  readonly timeout: number;
  readonly json: boolean;
}

const exitCodeOfHealth = { healthy: exitCodes.done, degraded: exitCodes.failed, 'no-majority': exitCodes.unreachable };

const help = `
Exit codes:
  ${exitCodeOfHealth.healthy}  healthy: every member is ready, and all links work
  ${exitCodeOfHealth.degraded}  degraded: there is a majority, but a member or a link does not work, or there is a warning
  ${exitCodes.usage}  invalid flag or configuration
  ${exitCodes.refused}  the request was refused
  ${exitCodeOfHealth['no-majority']}  no majority, or no server responds`;

/** `synod status`: the health of a running cluster, for people and for monitors. */
export function addStatus(program: Command, end: (code: ExitCode) => void): void {
  program
    .command('status')
    .description('show the health of a running cluster')
    .option('--connect <host:port,…>', 'addresses of one or more servers; the others are discovered')
    .addOption(new Option('--config <file>', 'cluster.yaml or token scheme').conflicts('connect'))
    .addOption(dataOption())
    .addOption(userOption())
    .addOption(
      new Option('--timeout <seconds>', 'how long to wait for a server')
        .argParser(milliseconds({ least: 0.1 }))
        .default(3_000, '3'),
    )
    .option('--json', 'print the result or the error as one JSON object', false)
    .addHelpText('after', help)
    .action((choices: StatusChoices) =>
      request(
        async () => {
          const status = await statusOf(choices);
          await writeFound(status, { json: choices.json, render: renderStatus });
          end(exitCodeOfHealth[status.health]);
        },
        { json: choices.json, end },
      ),
    );
}

/** The addresses may be peer addresses or client ports. */
async function statusAt(named: NamedServers, { timeout: timeoutMs, user }: StatusChoices): Promise<ClusterStatus> {
  const login = credentialsOf(user, storeUser);
  try {
    return await clusterStatus(named, timeoutMs);
  } catch (error) {
    if (!connectionErrors.of(error).isUnknownMethod) throw error;
    const { clientPortStatus } = await import('../../cluster/client-port-status.js'); // slow to load
    const status = await clientPortStatus(named.addresses, timeoutMs, login);
    if (status) return status;
    const advice = `For an etcd with passwords, check --user and ${storeUser.variable}`;
    throw new SynodError('unavailable', `${(error as Error).message}. ${advice}`, { cause: error });
  }
}

async function statusOf(choices: StatusChoices): Promise<ClusterStatus> {
  if (choices.data === undefined) return statusAt(await namedIn(choices, 'status'), choices);
  const { sharedStatus } = await import('../../cluster/shared-store.js'); // slow to load
  return sharedStatus(choices.data, choices.timeout);
}
