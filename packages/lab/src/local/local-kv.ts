import { createRequire } from 'node:module';
import { join } from 'node:path';
import { freePorts, type Cluster } from '@synod/cluster';
import { SynodError, type NodeId } from '@synod/kernel';
import { openKv, type Kv } from '@synod/kv';
import type { TlsFiles } from '@synod/transport/internal/client-tls';
import { keepConfig, type Place } from './start-servers.js';
import { binOf } from './bin-of.js';
import { LocalServers } from './local-servers.js';
import { useLocalTls } from './local-tls.js';
import { problemAt, refuseTaken } from './refuse-taken.js';
import { startTimeoutMs } from './server-processes.js';

const etcdPort = 2379;

const require = createRequire(import.meta.url);

/** Processes of `synod-kv-server` on this machine, and clients for them. */
export interface LocalKv {
  readonly cluster: Cluster;
  /** The `cluster.yaml` that the servers read. */
  readonly configFile: string;
  /** The certificates with which the clients connect. */
  readonly tls: TlsFiles | undefined;
  readonly processes: LocalServers;
  /** Each server's client address, and a client that uses only that server. */
  readonly servers: readonly { readonly id: NodeId; readonly address: string; readonly kv: Kv }[];
  /** Uses any server that responds. */
  readonly kv: Kv;
  stop(): Promise<void>;
}

/**
 * Starts the servers in `directory`, which must exist, and waits until each has answered a read. The client ports count up from
 * `firstPort`. Rejects with `SynodError` `config` if an address is taken, or `unavailable` if a server does not start.
 */
export async function startKv(
  cluster: Cluster,
  firstPort: number | undefined,
  { directory, interrupted }: Place,
): Promise<LocalKv> {
  const tls = useLocalTls(cluster);
  const clients = await clientAddresses(cluster, firstPort);
  await refuseTaken([...cluster.servers, ...clients]);
  const open = (endpoints: readonly string[]) => openKv({ endpoints, tls: tls?.options });
  const servers = await Promise.all(clients.map(async (one) => ({ ...one, kv: await open([one.address]) })));
  const kv = await open(clients.map(({ address }) => address));
  const configFile = join(directory, 'cluster.yaml');
  const processes = new LocalServers({
    servers: cluster.servers,
    module: binOf(require.resolve('@synod/kv-server/package.json')),
    args: (id, data) => [
      ...['--config', configFile, '--id', id, '--data', data, '--allow-faults', '--quiet'],
      ...['--client', clients.find((one) => one.id === id)!.address],
    ],
    directory,
  });
  const stop = async (): Promise<void> => {
    await Promise.all([kv, ...servers.map(({ kv }) => kv)].map((client) => client.close()));
    await processes.stop();
  };
  const restore = await keepConfig(configFile, cluster);
  try {
    for (const id of processes.servers) processes.start(id);
    const reads = servers.map(({ kv }) => kv.leases({ timeoutMs: startTimeoutMs }));
    const ready = Promise.all(reads).then(() => {});
    await Promise.race([interrupted, processes.untilReady(processes.servers, ready)]);
    return { cluster, configFile, tls: tls?.files, processes, servers, kv, stop };
  } catch (error) {
    await stop();
    await restore();
    throw error;
  }
}

/** A client port is on the host of the peer port, because the server's certificate is for that name. */
async function clientAddresses(
  { servers }: Cluster,
  firstPort: number | undefined,
): Promise<{ id: NodeId; address: string }[]> {
  if (firstPort !== undefined && firstPort + servers.length > 65_536) {
    throw new SynodError('config', `--client-port ${firstPort}: ${servers.length} servers need ports beyond 65535`);
  }
  const taken = new Set(servers.map(({ address }) => address));
  const clients = [];
  let next = firstPort ?? etcdPort;
  for (const { id, address: peer } of servers) {
    let address: string;
    do address = peer.replace(/\d+$/, String(firstPort === 0 ? (await freePorts(1))[0] : next++));
    while (!firstPort && (taken.has(address) || (await problemAt(address))?.endsWith('in use')));
    if (taken.has(address)) throw new SynodError('config', `--client-port ${firstPort}: ${address} is a peer address`);
    taken.add(address);
    clients.push({ id, address });
  }
  return clients;
}
