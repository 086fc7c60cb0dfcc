import type { AccessConfig, Cluster, ClusterServer } from '@synod/cluster';
import { addressPattern } from '@synod/cluster/vocabulary';
import { SynodError, type NodeId } from '@synod/kernel';
import type { ServerTlsOptions } from '@synod/rpc/server';
import { diskIoModes, type DiskIo } from '@synod/storage';
import { isLogLevel, loggerMethods, logLevels, type Logger, type LogLevel } from './observation/log.js';

/** How a server runs, whatever it serves. */
export interface RunOptions {
  /** Holds the store and the log; made if it is absent. */
  readonly dataDirectory: string;
  /** `host:port` to bind. Default: the server's address in `cluster`. */
  readonly listen?: string;
  /** `host:port` to bind for health and metrics. Default: the server's admin address in `cluster`, if it has one. */
  readonly admin?: string;
  /**
   * Who may do what, by certificate name; everything else is denied. Needs `tls`. Default: the cluster's `access` section,
   * and without one every caller may do everything.
   */
  readonly access?: AccessConfig | undefined;
  /** Lets clients of the admin service lose messages and kill the process at a failpoint. Default false. */
  readonly allowFaults?: boolean;
  /** Failpoints armed from the start, `name` or `name:hits`. Needs `allowFaults`. */
  readonly failpoints?: readonly string[];
  /** `none`: without links to peers until the admin service is told otherwise. Default `all`. */
  readonly links?: 'all' | 'none';
  /** What is logged. Default `info`. */
  readonly logLevel?: LogLevel;
  /** `server.log` is rotated before it grows beyond this size; 0: never. Default 16 MiB. */
  readonly logMaxBytes?: number;
  /** How many rotated log files are kept, at least 1. Default 4. */
  readonly logFiles?: number;
  /** Receives every event at or above `logLevel`, as the log file does. `console` works. Errors that it throws are ignored. */
  readonly logger?: Logger;
  /** Whether the log goes to standard output as well. Default false. */
  readonly console?: boolean;
  /**
   * Which disk IO may run on the event loop while the server serves. `auto`: all of it, syncs only while the disk is
   * quick. `async-writes`: only reads; a SIGKILL may then lose the last lines of the log. `async`: none; the store is
   * also held in memory. Default `auto`.
   */
  readonly diskIo?: DiskIo;
  /**
   * Turns on mutual TLS for peers and clients: `{ ca, cert, key }` as PEM, where `cert` names this server's id. Pass a
   * function that returns them to renew certificates without a restart.
   */
  readonly tls?: ServerTlsOptions;
}

export interface ServerOptions extends RunOptions {
  /** Whose member the server is. */
  readonly cluster: Pick<Cluster, 'id' | 'servers' | 'tls' | 'access'>;
  /** Which of its servers this one is. */
  readonly id: NodeId;
}

/**
 * Returns what the cluster says about the server. Throws `SynodError` `config`, one line naming the option and what
 * would be right.
 */
export function checkOptions(options: ServerOptions): ClusterServer {
  const { cluster, id, dataDirectory, listen, admin, failpoints = [], allowFaults } = options;
  const names = cluster.servers.map((server) => server.id);
  const own = cluster.servers.find((server) => server.id === id);
  if (!own) {
    throw wrong('id', `there is no server ${JSON.stringify(id)} in cluster ${cluster.id}: write ${names.join(', ')}`);
  }
  if (!dataDirectory) throw wrong('data directory', 'is empty: write its path');
  if (typeof dataDirectory !== 'string') throw wrong('data directory', `must be a path, got ${typeof dataDirectory}`);
  const { diskIo = 'auto', logLevel = 'info' } = options;
  if (!isLogLevel(logLevel)) {
    throw wrong('logLevel', `must be one of ${logLevels.join(', ')}, got ${JSON.stringify(logLevel)}`);
  }
  if (!diskIoModes.includes(diskIo)) {
    throw wrong('diskIo', `must be one of ${diskIoModes.join(', ')}, got ${JSON.stringify(diskIo)}`);
  }
  checkCount('logMaxBytes', options.logMaxBytes, 0);
  checkCount('logFiles', options.logFiles, 1);
  if (options.logger !== undefined) checkLogger(options.logger);
  if (listen !== undefined) checkListen(listen, names.length);
  if (admin !== undefined) checkAddress('admin', admin);
  if (failpoints.length > 0 && !allowFaults)
    throw wrong('failpoints', 'requires fault injection to be enabled (--allow-faults)');
  return { ...own, admin: admin ?? own.admin };
}

/** Throws `SynodError` `config` if the server cannot join a cluster through these addresses. */
export function checkJoin({ listen }: ServerOptions, join: readonly string[]): void {
  for (const address of join) {
    if (addressPattern.test(address)) continue;
    throw wrong('join', `${JSON.stringify(address)} is not host:port, for example 127.0.0.1:7001`);
  }
  if (listen !== undefined) checkListen(listen, 1 + join.length);
}

function checkCount(option: string, value: number | undefined, least: number): void {
  if (value === undefined || (Number.isSafeInteger(value) && value >= least)) return;
  throw wrong(option, `must be a whole number of at least ${least}, got ${String(value)}`);
}

function checkLogger(logger: Logger | null): void {
  const missing = loggerMethods.filter((method) => typeof logger?.[method] !== 'function');
  if (missing.length === 0) return;
  throw wrong('logger', `must have the methods ${loggerMethods.join(', ')}, but lacks ${missing.join(', ')}`);
}

function checkListen(listen: string, servers: number): void {
  const port = checkAddress('listen', listen);
  if (port === 0 && servers > 1)
    throw wrong('listen', 'port 0 picks a random port that the other servers cannot find: use a fixed port');
}

/** Returns its port. */
function checkAddress(option: string, address: string): number {
  const port = Number(/^.+:(\d{1,5})$/.exec(address)?.[1]);
  if (port <= 65_535) return port;
  throw wrong(option, `${JSON.stringify(address)} is not host:port, for example 127.0.0.1:7001`);
}

function wrong(option: string, what: string): SynodError {
  return new SynodError('config', `${option}: ${what}`);
}
