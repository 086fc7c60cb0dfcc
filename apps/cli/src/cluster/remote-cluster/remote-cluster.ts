import { SynodError } from '@synod/kernel';
import { twoClusters, type FoundCluster } from './find-clusters.js';
import { RemoteLedger } from './remote-ledger.js';
import { RemoteRegisters } from './remote-registers.js';

/** The running systems that were found: a ledger, registers, or both. */
export interface RemoteCluster {
  readonly ledger: RemoteLedger | undefined;
  readonly registers: RemoteRegisters | undefined;
  readonly clusters: readonly FoundCluster[];
  close(): void;
}

/** Opens the ledger and the registers that were found. Rejects with `SynodError`, leaving no connection. */
export async function openClusters(found: readonly FoundCluster[]): Promise<RemoteCluster> {
  refuseTwo(found);
  const ofLedger = found.find(({ hasLedger }) => hasLedger);
  const ofRegisters = found.find(({ hasRegisters }) => hasRegisters);
  const ledger = ofLedger && (await RemoteLedger.open(ofLedger));
  try {
    const registers = ofRegisters && (await RemoteRegisters.open(ofRegisters));
    return { ledger, registers, clusters: found, close: () => [ledger, registers].forEach((one) => one?.close()) };
  } catch (error) {
    ledger?.close();
    throw error;
  }
}

/** Refuses two ledgers, two register clusters or a shared server name, because commands would be ambiguous. */
function refuseTwo(found: readonly FoundCluster[]): void {
  for (const serves of ['hasLedger', 'hasRegisters'] as const) {
    const [one, other] = found.filter((cluster) => cluster[serves]);
    if (one && other) throw twoClusters(one, other);
  }
  const [one, other] = found;
  const shared = one?.servers.find(({ id }) => other?.servers.some((server) => server.id === id));
  if (shared && other) {
    throw wrong(`${shared.id} is a server of ${one?.id} and of ${other.id}; list the servers of only one cluster`);
  }
}

function wrong(message: string): SynodError {
  return new SynodError('config', message);
}
