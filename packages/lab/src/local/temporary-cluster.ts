import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePorts, readCluster, writeCluster } from '@synod/cluster';
import { makeTemporaryDirectory } from '@synod/storage/internal/temporary-directory';
import { ledgerProcesses, LocalCluster, type LocalClusterOptions } from './local-cluster.js';
import type { LocalServers } from './local-servers.js';

/** As in `cluster.yaml`; by default each server is the home of one account. */
export interface TemporaryLedger {
  readonly initial?: number;
  readonly accounts?: readonly { readonly id: string; readonly home: string; readonly initial: number }[];
}

/**
 * A hook that runs before the cluster starts. Each call of `processes` returns a new set of unstarted servers, and the
 * hook must stop those that it starts.
 */
export type BeforeStart = (processes: () => LocalServers) => Promise<void>;

export interface TemporaryStart extends Pick<LocalClusterOptions, 'serverFlags' | 'interrupted'> {
  readonly before?: BeforeStart;
}

export interface TemporaryFolder {
  readonly options: LocalClusterOptions;
  readonly remove: () => Promise<void>;
}

export interface TemporaryCluster {
  readonly local: LocalCluster;
  readonly directory: string;
  /** Ends the servers. */
  readonly stop: () => Promise<void>;
  /** Ends the servers, and removes the folder. */
  readonly close: () => Promise<void>;
}

/** Creates a temporary directory with the configuration for servers S1 to S`count`. */
export async function temporaryFolder(count: number, ledger: TemporaryLedger): Promise<TemporaryFolder> {
  const directory = makeTemporaryDirectory('synod-cluster-');
  const servers = (await freePorts(count)).map((port, i) => ({ id: `S${i + 1}`, address: `127.0.0.1:${port}` }));
  const cluster = readCluster(JSON.stringify({ cluster: 'temporary', servers, ledger }), { file: 'temporary cluster' });
  const configFile = join(directory, 'cluster.yaml');
  await writeFile(configFile, writeCluster(cluster));
  const remove = () => rm(directory, { recursive: true, force: true, maxRetries: 5 });
  return { options: { cluster, configFile, directory }, remove };
}

/**
 * Starts a cluster in a temporary directory. Its servers start rounds for their queues by themselves. Rejects with
 * `SynodError`, leaving nothing behind.
 */
export async function temporaryCluster(
  count: number,
  ledger: TemporaryLedger,
  { before, serverFlags, interrupted }: TemporaryStart = {},
): Promise<TemporaryCluster> {
  const { options, remove } = await temporaryFolder(count, ledger);
  try {
    await before?.(() => ledgerProcesses(options));
    const local = await LocalCluster.start({ ...options, serverFlags, interrupted });
    const stop = () => local.stop();
    return { local, directory: options.directory, stop, close: () => stop().then(remove) };
  } catch (error) {
    await remove();
    throw error;
  }
}
