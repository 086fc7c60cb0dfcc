import { InvalidArgumentError, Option, type Command } from 'commander';
import { addressPattern, quote } from '@synod/cluster/vocabulary';
import { SynodError } from '@synod/kernel';
import type { NamedServers } from '../cluster/remote-cluster/find-clusters.js';
import { exitCodeHelp } from '../exit-codes.js';
import { milliseconds } from './arguments.js';
import type { ServerTarget, Target } from './target.js';

/** The flags of every command that makes one request. */
export interface RequestChoices {
  readonly host: string | undefined;
  readonly port: string | undefined;
  /** Seconds on the command line, milliseconds here. */
  readonly timeout: number;
  readonly json: boolean;
}

/** The flags that name a cluster. */
export interface ClusterChoices {
  readonly connect: string | undefined;
  readonly config: string | undefined;
}

/** The flags of a command that can address either one server or a cluster. */
export interface TargetChoices extends RequestChoices, ClusterChoices {}

const defaultTimeout = 10;

/** Adds the flags of a command that addresses exactly one server. */
export function withServer(command: Command): Command {
  command
    .option('--host <host>', 'send one request to this server only, without retries (requires --port)')
    .option('--port <port>', 'port of the server given by --host');
  return withRequest(command);
}

/** Adds `--timeout` and `--json`. */
export function withRequest(command: Command): Command {
  return command
    .addOption(
      new Option('--timeout <seconds>', 'how long to wait for a response')
        .argParser(milliseconds({ least: 0.001 }))
        .default(defaultTimeout * 1000, String(defaultTimeout)),
    )
    .option('--json', 'print the result or the error as one JSON object', false)
    .addHelpText('after', exitCodeHelp);
}

/** `--data`, which names a shared key-value store in place of `--connect` or `--config`. */
export function dataOption(
  description = 'data directory of a key-value store that runs on this host with `shared: true`',
): Option {
  const directory = (text: string): string => {
    if (text === '') throw new InvalidArgumentError('It must name a directory.');
    return text;
  };
  return new Option('--data <dir>', description).argParser(directory).conflicts(['connect', 'config']);
}

/** Adds the flags of a command that can address either one server or a cluster. */
export function withTarget(command: Command): Command {
  return withServer(command)
    .addOption(
      new Option(
        '--connect <host:port,…>',
        'addresses of one or more servers; the request is routed to the right one',
      ).conflicts(['host', 'port', 'config']),
    )
    .addOption(
      new Option(
        '--config <file>',
        'cluster.yaml or token scheme; the request is routed to the right server',
      ).conflicts(['host', 'port']),
    );
}

/** Rejects with `SynodError` `invalid_argument` or `config`. */
export async function targetIn(choices: TargetChoices): Promise<Target> {
  const { host, port, connect, config, timeout: timeoutMs } = choices;
  if (connect !== undefined) return { kind: 'cluster', servers: addressesIn(connect), timeoutMs };
  if (config !== undefined) {
    const { loadRegisterConfig } = await import('@synod/tokens'); // slow to load
    const { id: cluster, servers } = await loadRegisterConfig(config);
    return { kind: 'cluster', cluster, servers: servers.map(({ id, address }) => ({ id, address })), timeoutMs };
  }
  if (host === undefined && port === undefined) {
    throw wrong('no server given: use --host and --port for one server, or --connect or --config for a cluster');
  }
  return { kind: 'server', ...serverIn(choices) };
}

/** Throws `SynodError` `invalid_argument`. */
export function serverIn({ host, port, timeout: timeoutMs }: RequestChoices): ServerTarget {
  if (host === undefined) throw wrong('--host is required, for example --host 127.0.0.1');
  if (port === undefined) throw wrong('--port is required, for example --port 8000');
  if (!isAddress(`127.0.0.1:${port}`)) throw wrong(`--port: ${quote(port)} is not a port from 1 to 65535`);
  const address = `${host.includes(':') && !host.startsWith('[') ? `[${host}]` : host}:${port}`;
  if (!isAddress(address)) throw wrong(`--host: ${quote(host)} is not a host, for example 127.0.0.1`);
  return { address, timeoutMs };
}

/** The servers that `--connect` or `--config` names, of any kind of cluster. Rejects as `targetIn` does. */
export async function namedIn({ connect, config }: ClusterChoices, command: string): Promise<NamedServers> {
  if (connect !== undefined) return { addresses: addressesIn(connect) };
  if (config === undefined)
    throw wrong(`synod ${command}: no cluster given; use --connect host:port,… or --config FILE`);
  const [{ loadCluster }, { loadRegisterConfig }] = await Promise.all([
    import('@synod/cluster'),
    import('@synod/tokens'),
  ]);
  // A ledger's cluster.yaml has no registers, and a scheme is no cluster.yaml. The second reader reports what is wrong.
  const read = await loadCluster(config).catch(() => loadRegisterConfig(config));
  const notes = 'notes' in read ? read.notes : undefined;
  const ids = new Map(read.servers.map(({ address, id }) => [address, id]));
  return { addresses: [...ids.keys()], ids, cluster: read.id, notes };
}

/** Parses the value of `--connect`. Throws `SynodError` `invalid_argument`. */
export function addressesIn(list: string): string[] {
  const addresses = list.split(',').map((address) => address.trim());
  const bad = addresses.find((address) => !isAddress(address));
  if (bad === undefined) return addresses;
  throw wrong(`--connect: ${quote(bad)} is not host:port, for example 127.0.0.1:8000,127.0.0.1:8001`);
}

function isAddress(text: string): boolean {
  return addressPattern.test(text);
}

function wrong(message: string): SynodError {
  return new SynodError('invalid_argument', message);
}
