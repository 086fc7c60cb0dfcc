import { inspect } from 'node:util';
import type { AccessConfig, Cluster, ClusterServer } from '@synod/cluster';
import { addressPattern } from '@synod/cluster/vocabulary';
import { readOptions, SynodError, type GivenOptions, type NodeId, type OptionNames } from '@synod/kernel';
import { jsonOf } from '@synod/kernel/internal/arguments';
import type { ServerTlsOptions } from '@synod/rpc/server';
import { diskIoModes, type DiskIo } from '@synod/storage';
import { runOptionNames as namesOfRunOptions } from './internal/run-option-names.js';
import { isLogLevel, loggerMethods, logLevels, type Logger, type LogLevel } from './observation/log.js';

/** The options that every kind of server has. */
export interface RunOptions {
  /** The directory for the store and the log file. It is created if it is missing. */
  readonly dataDirectory: string;
  /** `host:port` to bind. Default: the server's address in `cluster`. */
  readonly listen?: string;
  /** `host:port` to bind for health and metrics. Default: the server's admin address in `cluster`, if it has one. */
  readonly admin?: string;
  /**
   * The access rules, by certificate name. The cluster's servers need no rule to act as peers. Anything else that no
   * rule allows is denied. Needs TLS. Default: the cluster's `access` section, and without one every caller may do
   * everything.
   */
  readonly access?: AccessConfig | undefined;
  /**
   * Lets clients of the admin service inject faults, such as dropping messages or killing the process at a failpoint.
   * Default false.
   */
  readonly allowFaults?: boolean;
  /** Failpoints armed from the start, `name` or `name:hits`. Needs `allowFaults`. */
  readonly failpoints?: readonly string[];
  /** With `none`, the server has no links to peers until the admin service allows them. Default `all`. */
  readonly links?: 'all' | 'none';
  /** The lowest level of events that are logged. Default `info`. */
  readonly logLevel?: LogLevel;
  /** `server.log` is rotated when a line would take it beyond this size; 0: never. Default 16 MiB. */
  readonly logMaxBytes?: number;
  /** How many rotated log files are kept, at least 1. Default 4. */
  readonly logFiles?: number;
  /** Receives every event at or above `logLevel`, as the log file does. `console` works. Errors that it throws are ignored. */
  readonly logger?: Logger;
  /** Whether the log goes to standard output as well. Default false. */
  readonly console?: boolean;
  /**
   * Which disk IO may run on the event loop while the server serves. `auto`: all of it, but syncs only while they are
   * quick, or short compared with a turn of the loop. `async-writes`: only reads; a SIGKILL may then lose the last
   * lines of the log. `async`: none; the store is also held in memory. Default `auto`.
   */
  readonly diskIo?: DiskIo;
  /**
   * Turns on mutual TLS for peers and clients: `{ ca, cert, key }` as PEM, where `cert` names this server's id. Servers
   * that use `discover` may share one certificate instead. Pass a function that returns the three to renew certificates
   * without a restart. `false` means no TLS, and is refused if the cluster has a `tls` section. Default: the files that
   * this section names, or else no TLS.
   */
  readonly tls?: ServerTlsOptions;
}

export interface ServerOptions extends RunOptions {
  /** The cluster that the server belongs to. */
  readonly cluster: Pick<Cluster, 'id' | 'servers' | 'tls' | 'access'>;
  /** This server's id, which must be one of `cluster.servers`. */
  readonly id: NodeId;
}

/**
 * The type that a function which starts a server accepts for its options `O`. `Added` names the options that came after
 * the first release, whose names an existing program may already use for settings of its own.
 */
export type GivenRunOptions<O extends RunOptions, Added extends keyof O = never> = GivenOptions<
  O,
  Added | 'access' | 'logMaxBytes' | 'logFiles' | 'logger' | 'diskIo' | 'tls'
>;

export const runOptionNames: OptionNames<RunOptions> = namesOfRunOptions;

/**
 * Returns the options as a plain object, and drops invalid values of newer options with a warning. A program written
 * for the first release may use such a name for a setting of its own, and must keep working. Dropping a value never
 * turns off TLS or access control.
 */
export function usableOptions(given: GivenRunOptions<ServerOptions>): ServerOptions {
  const options = { ...readOptions(given as ServerOptions, { ...runOptionNames, cluster: true, id: true }, 'tls') };
  if ((options.tls as unknown) === false) {
    if (options.cluster.tls) throw wrong('tls', 'is false, but the cluster has a tls section: remove one of them');
    delete options.tls;
  }
  const ignoreUnless = (name: keyof RunOptions, isUsable: boolean, must: string): void => {
    if (isUsable || options[name] === undefined) return;
    const value = inspect(options[name], { depth: 0, breakLength: Infinity });
    process.emitWarning(`${name} is ignored: it must ${must}, got ${value}`, { code: 'SYNOD_IGNORED_OPTION' });
    delete options[name];
  };
  const { diskIo, logMaxBytes, logFiles, logger, access, tls, cluster } = options;
  ignoreUnless('diskIo', diskIoModes.includes(diskIo!), `be one of ${diskIoModes.join(', ')}`);
  ignoreUnless('logMaxBytes', isCount(logMaxBytes, 0), 'be a whole number of at least 0');
  ignoreUnless('logFiles', isCount(logFiles, 1), 'be a whole number of at least 1');
  const isLogger = loggerMethods.every((method) => typeof logger?.[method] === 'function');
  ignoreUnless('logger', isLogger, `have the methods ${loggerMethods.join(', ')}`);
  const hasTls = tls !== undefined || cluster.tls !== undefined;
  ignoreUnless('access', hasTls || looksLikeAccess(access), 'have admins, peers or clients');
  return options;
}

/**
 * Whether a value seems to be meant as access rules. An empty object counts, because it denies access to all clients
 * and admins.
 */
function looksLikeAccess(access: unknown): boolean {
  if (typeof access !== 'object' || access === null || Array.isArray(access)) return false;
  return Object.keys(access).length === 0 || ['admins', 'peers', 'clients'].some((key) => key in access);
}

/**
 * Validates the options, and returns this server's entry of the cluster's configuration. Throws `SynodError` `config`,
 * with one line that names the wrong option and says how to correct it.
 */
export function checkOptions(options: ServerOptions): ClusterServer {
  const { cluster, id, dataDirectory, listen, admin, failpoints = [], allowFaults } = options;
  const names = cluster.servers.map((server) => server.id);
  const own = cluster.servers.find((server) => server.id === id);
  if (!own) {
    throw wrong('id', `there is no server ${jsonOf(id)} in cluster ${cluster.id}: write ${names.join(', ')}`);
  }
  if (!dataDirectory) throw wrong('data directory', 'is empty: write its path');
  if (typeof dataDirectory !== 'string') throw wrong('data directory', `must be a path, got ${typeof dataDirectory}`);
  const { logLevel = 'info' } = options;
  if (!isLogLevel(logLevel)) {
    throw wrong('logLevel', `must be one of ${logLevels.join(', ')}, got ${jsonOf(logLevel)}`);
  }
  if (listen !== undefined) checkListen(listen, names.length);
  if (admin !== undefined) checkAddress('admin', admin);
  if (failpoints.length > 0 && !allowFaults)
    throw wrong('failpoints', 'requires fault injection to be enabled (--allow-faults)');
  return { ...own, admin: admin ?? own.admin };
}

/**
 * Throws `SynodError` `config` if an address in `join` is not `host:port`, or if a joining server listens on port 0.
 */
export function checkJoin({ listen }: ServerOptions, join: readonly string[]): void {
  for (const address of join) {
    if (addressPattern.test(address)) continue;
    throw wrong('join', `${jsonOf(address)} is not host:port, for example 127.0.0.1:7001`);
  }
  if (listen !== undefined) checkListen(listen, 1 + join.length);
}

function isCount(value: number | undefined, least: number): boolean {
  return Number.isSafeInteger(value) && value! >= least;
}

function checkListen(listen: string, servers: number): void {
  const port = checkAddress('listen', listen);
  if (port === 0 && servers > 1)
    throw wrong('listen', 'port 0 picks a random port that the other servers cannot find: use a fixed port');
}

/** Checks that an address has the form `host:port`, and returns the port. */
function checkAddress(option: string, address: string): number {
  const port = Number(/^.+:(\d{1,5})$/.exec(address)?.[1]);
  if (port <= 65_535) return port;
  throw wrong(option, `${jsonOf(address)} is not host:port, for example 127.0.0.1:7001`);
}

function wrong(option: string, what: string): SynodError {
  return new SynodError('config', `${option}: ${what}`);
}
