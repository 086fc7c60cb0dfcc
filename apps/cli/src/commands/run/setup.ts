import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { defaultCluster, freeAddresses, loadCluster, maxServers, type Cluster } from '@synod/cluster';
import { escapeLine, SynodError } from '@synod/kernel';
import { homesIn, onFreePorts, storedHomesIn } from '@synod/lab/internal/cluster';
import { exampleFor, readTransactions, type Transactions } from './transaction-source.js';

/** The flags that describe the cluster which `synod up` and `synod run` start. */
export interface RunOptions {
  readonly servers: number | undefined;
  readonly config: string | undefined;
  readonly initial: bigint | undefined;
  readonly data: string | undefined;
}

/** A ledger's configuration and transaction file, read before anything is started. */
export interface Setup {
  readonly cluster: Cluster;
  /** Undefined: no file was named, and the bundled example is for other servers or accounts. */
  readonly transactions: Transactions | undefined;
  /** The data directory; undefined for a temporary one. */
  readonly data: string | undefined;
}

const defaultServers = 5;
export const defaultFile = 'test.csv';

/** The transaction file to read now; undefined for the bundled example. */
export function pathToPlay(given: string | undefined): string | undefined {
  return given ?? (existsSync(defaultFile) ? defaultFile : undefined);
}

/**
 * Reads all input before anything is started. The transaction file is `given`, else `./test.csv`, else the bundled
 * example if it fits. The cluster comes from `--config`, else from the data directory, else from `--servers`. Rejects
 * with `SynodError` `config` or `invalid_argument`.
 */
export async function setUp(given: string | undefined, options: RunOptions): Promise<Setup> {
  const remembered = options.data && join(resolve(options.data), 'cluster.yaml');
  const cluster = await chooseCluster(options, remembered);
  const source = pathToPlay(given);
  const hasRun = source !== undefined && remembered && existsSync(remembered);
  const accounts = hasRun ? await storedHomesIn(cluster, dirname(remembered)) : homesIn(cluster);
  const names = { servers: cluster.servers.map(({ id }) => id), accounts };
  const mayChooseServers = options.config === undefined;
  const explain = (error: SynodError, text: string): SynodError => {
    const advice = configurationAdvice(escapeLine(source ?? ''), text);
    if (advice !== undefined) return new SynodError(error.code, `${error.message}\n${advice}`, { cause: error });
    return mayChooseServers ? withServersAdvice(error, text, cluster, Boolean(hasRun)) : error;
  };
  const transactions = source === undefined ? await exampleFor(names) : await readTransactions(source, names, explain);
  return { cluster, transactions, data: options.data && resolve(options.data) };
}

/** Names the flag for a configuration, in YAML or JSON, that was given in place of a transaction file. */
function configurationAdvice(path: string, text: string): string | undefined {
  const hasKey = (key: string): boolean => new RegExp(`(^|[{,])[ \\t-]*["']?${key}["']? *:`, 'm').test(text);
  if (hasKey('writer') || hasKey('tokens') || hasKey('registers')) {
    return `The file describes tokens or registers: start them with synod up --registers ${path}`;
  }
  return hasKey('servers') ? `The file describes a cluster: pass it as --config ${path}` : undefined;
}

/** Names `--servers` if a transaction file is refused for servers beyond the last one. */
function withServersAdvice(error: SynodError, text: string, { servers }: Cluster, hasRun: boolean): SynodError {
  const numbers = new Set(Array.from(text.matchAll(/\bS([1-9]\d?)\b/g), ([, number]) => Number(number)));
  const beyond = [...numbers].filter((number) => number > servers.length);
  if (!beyond.some((number) => error.message.includes(`"S${number}"`))) return error;
  const last = Math.max(...beyond);
  const flags = hasRun ? `--servers ${last} and a new directory for --data` : `--servers ${last}`;
  return new SynodError(error.code, `${error.message}\nThe file names S${last}: run it with ${flags}`, {
    cause: error,
  });
}

async function chooseCluster(options: RunOptions, remembered: string | undefined): Promise<Cluster> {
  const { servers, config, initial } = options;
  if (config !== undefined) {
    if (servers !== undefined || initial !== undefined) {
      throw new SynodError('config', '--config already defines the servers and balances; omit --servers and --initial');
    }
    return loadCluster(config);
  }
  if (remembered && existsSync(remembered)) return rememberedCluster(remembered, options);
  const count = servers ?? defaultServers;
  const addresses = count <= maxServers ? await freeAddresses(count) : []; // defaultCluster rejects a larger count
  return defaultCluster(count, { addresses, initial });
}

/** Loads the cluster of an earlier run on the same data. It gets new ports if the old ones are in use. */
async function rememberedCluster(path: string, { servers, initial }: RunOptions): Promise<Cluster> {
  const cluster = await loadCluster(path);
  const count = cluster.servers.length;
  if (servers !== undefined && servers !== count) {
    throw new SynodError('config', `--servers ${servers}: ${dirname(path)} holds a cluster of ${count} servers`);
  }
  if (initial !== undefined && initial !== cluster.ledger.initial) {
    throw new SynodError(
      'config',
      `--initial ${initial}: ${dirname(path)} holds a cluster with an initial balance of ${cluster.ledger.initial}`,
    );
  }
  return onFreePorts(cluster);
}
