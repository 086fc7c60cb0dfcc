import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { readCluster, writeCluster, type Cluster } from '@synod/cluster';
import type { RegisterConfig } from '@synod/tokens';
import { LocalCluster } from './local-cluster.js';
import { LocalRegisters } from './local-registers.js';
import { refuseTaken } from './refuse-taken.js';
import { useLocalTls } from '../cluster/client-tls.js';

/** Where servers are started. */
export interface Place {
  /** Holds their data. */
  readonly directory: string;
  /** Gives up whatever is done there when it rejects. */
  readonly interrupted: Promise<never>;
}

/** Registers, and the file that says so: `cluster.yaml`, or a replication scheme. */
export interface RegisterSetup {
  readonly config: RegisterConfig;
  readonly configFile: string;
}

/** What runs: one of the two, or both. */
export interface Started {
  readonly ledger: LocalCluster | undefined;
  readonly registers: LocalRegisters | undefined;
  stop(): Promise<void>;
}

/**
 * Starts the servers of a ledger that plays files, and keeps its `cluster.yaml` for a later run on the same data.
 * Rejects with `SynodError` `config` if an address can not be had.
 */
export async function startLedger(cluster: Cluster, { directory, interrupted }: Place): Promise<LocalCluster> {
  useLocalTls(cluster);
  await refuseTaken(cluster.servers);
  const configFile = join(directory, 'cluster.yaml');
  const restore = await keepConfig(configFile, cluster);
  const serverFlags = ['--queue-rounds', 'on-request'];
  try {
    return await LocalCluster.start({ cluster, configFile, directory, serverFlags, interrupted });
  } catch (error) {
    await restore(); // the data may be another cluster's, or in use: whose file that is needs it
    throw error;
  }
}

/** Writes it, unless a file that says the same is there already: it may be an operator's own. Returns what undoes that. */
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
 * Starts what there is: the ledger first. Nothing is left of it if the registers can not be started. Rejects with
 * `SynodError` `config`, having started nothing, if an address can not be had.
 */
export async function startAll(
  { cluster, registers: setup }: { readonly cluster?: Cluster; readonly registers?: RegisterSetup },
  place: Place,
): Promise<Started> {
  if (setup) useLocalTls(setup.config);
  if (setup) await refuseTaken(setup.config.servers);
  const ledger = cluster && (await startLedger(cluster, place));
  try {
    const registers = setup && (await startRegisters(setup, place));
    return { ledger, registers, stop: async () => void (await Promise.all([ledger?.stop(), registers?.stop()])) };
  } catch (error) {
    await ledger?.stop();
    throw error;
  }
}

/** In a folder of their own: a ledger of an earlier run may have left servers of the same names. */
async function startRegisters(
  setup: RegisterSetup,
  { directory: parent, interrupted }: Place,
): Promise<LocalRegisters> {
  const directory = join(parent, 'registers');
  await mkdir(directory, { recursive: true });
  return LocalRegisters.start({ ...setup, directory, interrupted });
}
