// What `synod status` and `synod tui` show of the servers of a shared store.
import { join } from 'node:path';
import { SynodError } from '@synod/kernel';
import { attachShared, type AttachedStore } from '@synod/kv/internal/attach';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { alone } from '@synod/server/internal/alone';
import type { ClusterStatus } from '../commands/operate/status-answer.js';
import { statusFrom } from './client-port-status.js';
import { clusterStatus } from './cluster-status.js';
import { findClusters, onlyCluster } from './remote-cluster/find-clusters.js';
import { RemoteKvServers, type ServersOverview } from './remote-cluster/remote-kv-servers.js';
import { RemoteReplicas } from './remote-cluster/remote-replicas.js';

export type Servers = Pick<RemoteKvServers, 'inspect' | 'close'>;

/** In a cluster the socket only names the members, which are then asked at their peer addresses. */
export async function sharedStatus(dataDirectory: string, timeoutMs: number): Promise<ClusterStatus> {
  const store = await attachShared({ dataDirectory, timeoutMs });
  try {
    if (store.peers.length > 0) return await statusAtPeerPorts(store, timeoutMs);
    const servers = await serversOf(store, dataDirectory);
    const overview = await servers.inspect(timeoutMs).finally(() => servers.close());
    return statusFrom(overview);
  } finally {
    await store.kv.close();
  }
}

/** The server that answers at the socket runs, so its silence at the peer address is blamed on the network. */
async function statusAtPeerPorts({ socket, peers }: AttachedStore, timeoutMs: number): Promise<ClusterStatus> {
  const atSocket = await RemoteKvServers.findAt(socket);
  const self = atSocket?.responder;
  atSocket?.close();
  try {
    return await clusterStatus({ addresses: peers }, timeoutMs, (id) => id === self);
  } catch (error) {
    const { isAboutTls, isUnknownMethod } = connectionErrors.of(error);
    const isSilence = error instanceof SynodError && error.code === 'unavailable' && !isAboutTls && !isUnknownMethod;
    if (self === undefined || !isSilence) throw error;
    const finding = `${self} runs, and answers at its socket, but no server is responding at ${peers.join(', ')}`;
    const advice = 'check the firewall and the network, and whether the peer ports need TLS (--ca)';
    throw new SynodError('unavailable', `${finding}: ${advice}`, { cause: error });
  }
}

/** Rejects with `SynodError` `unavailable` if the store has stopped. */
export async function serversOf(store: AttachedStore, dataDirectory: string): Promise<Servers> {
  const atSocket = await RemoteKvServers.findAt(store.socket);
  if (!atSocket) throw new SynodError('unavailable', `the shared store in ${dataDirectory} does not respond`);
  const socket = join(dataDirectory, 'shared', 'socket');
  const replicas = await replicasAt(store.peers);
  const inspect = async (timeoutMs: number): Promise<ServersOverview> => {
    const [own, ofPeers] = await Promise.all([atSocket.inspect(timeoutMs), replicas?.inspect(timeoutMs)]);
    const clientPorts = new Map(own.clientPorts);
    for (const [id, port] of clientPorts) {
      if (port.address === store.socket.address) clientPorts.set(id, { ...port, address: socket });
    }
    if (store.peers.length > 0) return { ...own, ...ofPeers?.overview, clientPorts };
    const members = own.members.map((member) => ({ ...member, address: socket }));
    return { ...own, cluster: alone.cluster, members, clientPorts };
  };
  const close = (): void => {
    atSocket.close();
    replicas?.close();
  };
  return { inspect, close };
}

/** The other members may have no client port. Undefined if no peer port responds either, as without certificates. */
async function replicasAt(addresses: readonly string[]): Promise<RemoteReplicas | undefined> {
  if (addresses.length === 0) return undefined;
  try {
    return new RemoteReplicas(onlyCluster(await findClusters({ addresses })));
  } catch (error) {
    if (error instanceof SynodError) return undefined;
    throw error;
  }
}
