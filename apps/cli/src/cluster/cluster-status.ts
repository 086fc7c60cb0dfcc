import { quorumSize, SynodError, type NodeId } from '@synod/kernel';
import { ServerConnection, type NodeStatus } from '@synod/transport/client';
import type { ClusterStatus, ServerStatus } from '../commands/answers/status-answer.js';
import { membersOf } from './list-members.js';
import { explainLostMajority } from './lost-majority.js';
import { findClusters, onlyCluster, type NamedServers } from './remote-cluster/find-clusters.js';

/** The gRPC status with which release 0.1.0 answers `Status`. */
const unimplemented = 12;

/**
 * Asks every member of a cluster for its status. Each step waits up to `timeoutMs` for a server. Rejects with `SynodError`
 * `unavailable` if no server responds.
 */
export async function clusterStatus(named: NamedServers, timeoutMs: number): Promise<ClusterStatus> {
  const found = onlyCluster(await findClusters(named, timeoutMs));
  const list = await membersOf(found, timeoutMs);
  const leader = 'leader' in list ? list.leader : undefined;
  const reachedAt = (id: NodeId): string | undefined =>
    found.servers.find((server) => server.id === id && found.reachedAt.includes(server.address))?.address;
  // Asked last, so that the servers have had time to notice a peer that hangs.
  const reported = await Promise.all(
    list.members.map(async (member): Promise<ServerStatus> => {
      const { id, address, state, build } = member;
      const own = state === 'down' || state === 'unreachable' ? 'down' : await ask(reachedAt(id) ?? address, timeoutMs);
      const role = 'role' in member ? (id === leader ? 'leader' : member.role) : undefined;
      if (own === 'down') return { id, address, role, state: own };
      if (own === 'up' && state === 'waiting')
        return { id, address, state: 'not-ready', problem: 'it waits to be accepted', build };
      if (own === 'up') return { id, address, role, state: own, build };
      const { problem, warning, hasMajority, height, lag, peers, commonVersion, versions } = own;
      const details = { problem, warning, hasMajority, height, lag, peers, commonVersion, versions, build };
      return { id, address, role, state: problem === undefined ? 'ready' : 'not-ready', ...details };
    }),
  );
  const addressOf = ({ id, address }: ServerStatus): string => reachedAt(id) ?? address;
  const servers = found.hasRegisters ? await explainLostMajority(reported, addressOf, timeoutMs) : reported;
  return { cluster: found.id, health: healthOf(servers), leader, servers };
}

async function ask(address: string, timeoutMs: number): Promise<NodeStatus | 'up' | 'down'> {
  const connection = new ServerConnection(address);
  try {
    return await connection.node.status({ timeoutMs });
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    if ((error.cause as { code?: unknown } | undefined)?.code === unimplemented) return 'up';
    if (error.code === 'unavailable' || error.code === 'deadline') return 'down';
    throw error;
  } finally {
    connection.close();
  }
}

function healthOf(servers: readonly ServerStatus[]): ClusterStatus['health'] {
  const working = servers.filter(({ state }) => state === 'ready' || state === 'up');
  // A server that reports no status is taken to have a majority if a majority works.
  const hasMajority = servers.some(({ state, hasMajority }) =>
    state === 'up' ? working.length >= quorumSize(servers.length) : hasMajority,
  );
  if (!hasMajority) return 'no-majority';
  const isLinked = servers.every(({ peers = [] }) => peers.every(({ problem }) => problem === undefined));
  const hasWarning = servers.some(({ warning }) => warning !== undefined);
  return working.length === servers.length && isLinked && !hasWarning ? 'healthy' : 'degraded';
}
