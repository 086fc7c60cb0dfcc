import { binOf } from './bin-of.js';
import { LocalServers, type LocalServersOptions } from './local-servers.js';

/** How long processes may take to start on a busy machine. */
export const startTimeoutMs = 60_000;

/** How to start the servers of a ledger or of registers. */
export interface StartOptions {
  /** The file that the servers read: a `cluster.yaml`, or for registers also a replication scheme. */
  readonly configFile: string;
  /** Holds one data directory per server. */
  readonly directory: string;
  /** Flags for every server, as its `--help` names them. Faults are always allowed. */
  readonly serverFlags?: readonly string[];
  /** Aborts the start when it rejects. */
  readonly interrupted?: Promise<never>;
}

/** The processes of a server program, none of them started. `manifest` is the path of the program's package.json. */
export function serverProcesses(
  manifest: string,
  servers: LocalServersOptions['servers'],
  { configFile, directory, serverFlags = [] }: StartOptions,
): LocalServers {
  return new LocalServers({
    servers,
    module: binOf(manifest),
    args: (id, data) => ['--config', configFile, '--id', id, '--data', data, '--allow-faults', ...serverFlags],
    directory,
  });
}

/** Waits for a cluster's start. If that fails or is interrupted, stops the cluster, so that no process is left behind. */
export async function awaitStart(
  cluster: { stop(): Promise<void> },
  started: Promise<void>,
  interrupted: Promise<never> | undefined,
): Promise<void> {
  try {
    await Promise.race([started, interrupted ?? new Promise<never>(() => {})]);
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}
