import { connect, type ConnectOptions } from '@synod/client';
import { quote } from '@synod/cluster/vocabulary';
import { SynodError } from '@synod/kernel';
import { FaultyServers } from '../nemesis/faulty-servers.js';
import type { NemesisOptions } from '../nemesis/nemesis.js';
import { clientSubject, type KeyKind } from './client-subject.js';
import { findKeys } from './found-keys.js';
import { temporaryRegisters, type TemporaryRegisters, type TemporaryRegistersOptions } from './temporary-registers.js';
import type { Subject } from './workload.js';

/** The timeout of each operation, so that a recording never hangs. */
const timeoutMs = 3000;
/** The limit on client instances. Each has its own connections and its own view of which servers respond. */
const mostClients = 8;

/** A running cluster, with all that a recording needs. */
export interface RecordedCluster {
  /** For display. */
  readonly name: string;
  readonly subjects: readonly Subject[];
  readonly keys: readonly string[];
  /** The keys that may have a value already. */
  readonly used: readonly string[];
  /** Where to inject faults; undefined if the servers were started elsewhere. */
  readonly breakable: Pick<NemesisOptions, 'breakable' | 'replicaSets'> | undefined;
  /** Rejects with `SynodError` when a server exits unexpectedly. */
  readonly failed: Promise<never>;
  /** Ends what was started. */
  readonly close: () => Promise<void>;
}

export interface OwnClusterOptions extends TemporaryRegistersOptions {
  readonly clients: number;
  /** The seed for `FaultyServers`. */
  readonly seed: number;
}

/** Servers on this machine, into which faults can be injected. */
export interface OwnCluster extends RecordedCluster, Pick<TemporaryRegisters, 'local' | 'directory' | 'stop'> {
  readonly faulty: FaultyServers;
}

/** Starts a temporary register cluster. Rejects with `SynodError`. */
export async function ownCluster(options: OwnClusterOptions): Promise<OwnCluster> {
  const { local, keys, directory, stop, close } = await temporaryRegisters(options);
  const { config, servers } = local;
  const faulty = new FaultyServers({ local, lostDisk: 'recovers', seed: options.seed });
  const clients = clientsOf('register', options.clients, { servers: config.servers, cluster: config.id });
  return {
    ...clients,
    name: `${servers.length} servers`,
    keys,
    used: [],
    local,
    faulty,
    directory,
    breakable: { breakable: faulty, replicaSets: [servers] },
    failed: faulty.failed,
    stop: async () => {
      clients.close();
      faulty.failpoints.close();
      await stop();
    },
    close: async () => {
      clients.close();
      faulty.failpoints.close();
      await close();
    },
  };
}

export interface FoundClusterOptions {
  /** `host:port` of some of its servers. */
  readonly addresses: readonly string[];
  readonly clients: number;
  readonly keys: number;
}

/** Connects to a running cluster and chooses its keys. Rejects with `SynodError`. */
export async function foundCluster({ addresses, clients, keys: count }: FoundClusterOptions): Promise<RecordedCluster> {
  const { kind, keys, used } = await findKeys(addresses, count);
  if (keys.length === 0)
    throw new SynodError('config', `${quote(addresses.join())}: no registers are configured there`);
  const { subjects, close } = clientsOf(kind, clients, { servers: addresses });
  const failed = new Promise<never>(() => {});
  return { subjects, name: addresses.join(', '), keys, used, breakable: undefined, failed, close: async () => close() };
}

function clientsOf(kind: KeyKind, count: number, options: ConnectOptions) {
  const clients = Array.from({ length: Math.min(count, mostClients) }, (_, i) => {
    // Every second client reads directly from the replicas.
    return connect({ ...options, timeoutMs, readFrom: i % 2 === 0 ? 'server' : 'replicas' });
  });
  return {
    subjects: clients.map((client) => clientSubject(client, kind)),
    close: () => {
      for (const client of clients) client.close();
    },
  };
}
