import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { defaultCluster, freeAddresses, loadCluster, maxServers, type Cluster } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { homesIn, refuseTaken } from '@synod/lab/internal/cluster';
import { exampleFor, readTransactions, type Transactions } from './transaction-source.js';

/** What is said of the cluster that `synod up` and `synod run` start. */
export interface RunOptions {
  readonly servers: number | undefined;
  readonly config: string | undefined;
  readonly initial: bigint | undefined;
  readonly data: string | undefined;
}

/** All that was read of a ledger and its file before anything is started. */
export interface Setup {
  readonly cluster: Cluster;
  /** Undefined: no file was named, and the bundled example is for other servers or accounts. */
  readonly transactions: Transactions | undefined;
  /** Where the data goes; undefined: nowhere that outlives the run. */
  readonly data: string | undefined;
}

const defaultServers = 5;

/**
 * Reads everything before anything is started: the transaction file as given, else `test.csv` in the current folder,
 * else the bundled example if it fits; the cluster as configured, else as its data directory remembers it, else as many
 * servers as asked for. Rejects with `SynodError` `config` or `invalid_argument`.
 */
export async function setUp(given: string | undefined, options: RunOptions): Promise<Setup> {
  const remembered = options.data && join(resolve(options.data), 'cluster.yaml');
  const cluster = await chooseCluster(options, remembered);
  const names = { servers: cluster.servers.map(({ id }) => id), accounts: homesIn(cluster) };
  const source = given ?? (existsSync('test.csv') ? 'test.csv' : undefined);
  const transactions = source === undefined ? await exampleFor(names) : await readTransactions(source, names);
  return { cluster, transactions, data: options.data && resolve(options.data) };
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
  const addresses = count <= maxServers ? await freeAddresses(count) : []; // or it would look for more than there are
  return defaultCluster(count, { addresses, initial });
}

/** A second run on the same data is the same cluster, with other ports if somebody has taken these. */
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
  const isFree = await refuseTaken(cluster.servers).then(
    () => true,
    () => false,
  );
  return isFree ? cluster : withFreePorts(cluster);
}

async function withFreePorts(cluster: Cluster): Promise<Cluster> {
  const free = await freeAddresses(cluster.servers.length);
  return { ...cluster, servers: cluster.servers.map((server, i) => ({ ...server, address: free[i]! })) };
}
