import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { readCluster, writeCluster, type Cluster } from '@synod/cluster';
import type { RegisterConfig } from '@synod/tokens';
import { LocalCluster } from './local-cluster.js';
import { LocalRegisters } from './local-registers.js';
import { refuseTaken } from './refuse-taken.js';
import { useLocalTls } from './local-tls.js';

/** Where servers are started. */
export interface Place {
  /** Holds their data. */
  readonly directory: string;
  /** Aborts the work when it rejects. */
  readonly interrupted: Promise<never>;
}

/** A register configuration and its file: `cluster.yaml` or a replication scheme. */
export interface RegisterSetup {
  readonly config: RegisterConfig;
  readonly configFile: string;
}

/** How rounds for pending transfers are started. A file plays reproducibly only with `on-request`. */
export type QueueRounds = 'automatic' | 'on-request';

/** The running systems: a ledger, registers or both. */
export interface Started {
  readonly ledger: LocalCluster | undefined;
  readonly registers: LocalRegisters | undefined;
  /** Lines for the user, if the token servers of `--tokens` have failed to start. */
  readonly whyNoTokens?: readonly string[];
  stop(): Promise<void>;
}

/**
 * Starts the servers of a ledger, and keeps its `cluster.yaml` for a later run on the same data.
 * Rejects with `SynodError` `config` if an address is not available.
 */
export async function startLedger(
  cluster: Cluster,
  { directory, interrupted }: Place,
  queueRounds: QueueRounds = 'on-request',
): Promise<LocalCluster> {
  useLocalTls(cluster);
  await refuseTaken(cluster.servers);
  const configFile = join(directory, 'cluster.yaml');
  const restore = await keepConfig(configFile, cluster);
  const serverFlags = ['--queue-rounds', queueRounds];
  try {
    return await LocalCluster.start({ cluster, configFile, directory, serverFlags, interrupted });
  } catch (error) {
    await restore(); // the directory may belong to another cluster, which needs its own file
    throw error;
  }
}

/** Writes the configuration unless the file is equivalent, as it may be an operator's own. Returns an undo function. */
export async function keepConfig(path: string, cluster: Cluster): Promise<() => Promise<void>> {
  const before = existsSync(path) ? await readFile(path, 'utf8') : undefined;
  if (before !== undefined && says(before, cluster)) return async () => {};
  await writeFile(path, writeCluster(cluster));
  return () => (before === undefined ? rm(path) : writeFile(path, before));
}

function says(text: string, cluster: Cluster): boolean {
  try {
    return isDeepStrictEqual(readCluster(text, { file: 'cluster.yaml' }), cluster);
  } catch {
    return false;
  }
}

/**
 * Starts the ledger and then the registers, each if given. Stops the ledger if the registers fail to start. Rejects
 * with `SynodError` `config`, having started nothing, if an address is not available.
 */
export async function startAll(
  { cluster, registers: setup }: { readonly cluster?: Cluster; readonly registers?: RegisterSetup },
  place: Place,
  queueRounds?: QueueRounds,
): Promise<Started> {
  if (setup) useLocalTls(setup.config);
  if (setup) await refuseTaken(setup.config.servers);
  const ledger = cluster && (await startLedger(cluster, place, queueRounds));
  try {
    const registers = setup && (await startRegisters(setup, place));
    const stop = async (): Promise<void> => {
      await Promise.all([ledger?.stop(), registers?.stop()]);
    };
    return { ledger, registers, stop };
  } catch (error) {
    await ledger?.stop();
    throw error;
  }
}

/** Uses a subdirectory, because an earlier ledger may have left data under the same server names. */
async function startRegisters(
  setup: RegisterSetup,
  { directory: parent, interrupted }: Place,
): Promise<LocalRegisters> {
  const directory = join(parent, 'registers');
  await mkdir(directory, { recursive: true });
  return LocalRegisters.start({ ...setup, directory, interrupted });
}
