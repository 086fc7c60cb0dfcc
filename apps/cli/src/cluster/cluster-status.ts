import { quorumSize, SynodError, type NodeId } from '@synod/kernel';
import { olderBuild, type SeenBuild } from '@synod/kernel/internal/build-info';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { ServerConnection, type NodeStatus } from '@synod/transport/client';
import type { FixedMember, MemberList } from '../commands/operate/member-answers.js';
import type { ClusterStatus, ServerStatus } from '../commands/operate/status-answer.js';
import { explainAbsence, portStateAt } from './absence.js';
import { membersOf } from './list-members.js';
import { explainLostMajority } from './lost-majority.js';
import {
  describe,
  findClusters,
  onlyCluster,
  type FoundCluster,
  type NamedServers,
} from './remote-cluster/find-clusters.js';
import { explainSplits } from './split-group.js';

/** What is found at a member's address. */
type Occupant =
  | { readonly type: 'member'; readonly build: SeenBuild | undefined }
  | { readonly type: 'absent'; readonly problem: string | undefined };

/**
 * Asks every member of a cluster for its status. Each step waits up to `timeoutMs` for a server. Rejects with `SynodError`
 * `unavailable` if no server responds.
 *
 * @param servesClients - Tells whether a server that is silent at its peer address answers clients.
 */
export async function clusterStatus(
  named: NamedServers,
  timeoutMs: number,
  servesClients?: (id: NodeId) => boolean,
): Promise<ClusterStatus> {
  const found = onlyCluster(await findClusters(named, timeoutMs));
  const list = await membersOrWaiting(found, timeoutMs);
  const leader = 'leader' in list ? list.leader : undefined;
  const reachedAt = (id: NodeId): string | undefined =>
    found.servers.find((server) => server.id === id && found.reachedAt.includes(server.address))?.address;
  const clusterIds = new Map<NodeId, string | undefined>();
  // Asked last, so that the servers have had time to notice a peer that hangs.
  const reported = await Promise.all(
    list.members.map(async (member): Promise<ServerStatus> => {
      const { id, address, state } = member;
      const role = 'role' in member ? (id === leader ? 'leader' : member.role) : undefined;
      const askedAt = reachedAt(id) ?? address;
      // The list also lacks an answer from a replica that runs, but is starting or has not joined.
      const hasAnswered = state !== 'down' && state !== 'unreachable';
      const finding: Occupant = hasAnswered
        ? { type: 'member', build: member.build }
        : await lookFor(found.id, id, askedAt, timeoutMs);
      if (finding.type === 'absent') return { id, address, role, state: 'down', problem: finding.problem };
      const { build } = finding;
      const own = await ask(askedAt, timeoutMs);
      if (own === 'down') return { id, address, role, state: own };
      if (own === 'up' && state === 'waiting')
        return { id, address, state: 'not-ready', problem: 'it waits to be accepted', build };
      if (own === 'up') return { id, address, role, state: own, build };
      clusterIds.set(id, own.founding);
      const { problem, warning, hasMajority, height, lag, peers, commonVersion, versions } = own;
      const details = { problem, warning, hasMajority, height, lag, peers, commonVersion, versions, build };
      return { id, address, role, state: problem === undefined ? 'ready' : 'not-ready', ...details };
    }),
  );
  const addressOf = ({ id, address }: ServerStatus): string => reachedAt(id) ?? address;
  const withAbsenceExplained = async (server: ServerStatus): Promise<ServerStatus> => {
    if (server.state !== 'down' || server.problem !== undefined) return server;
    const port = await portStateAt(addressOf(server), timeoutMs);
    return { ...server, problem: explainAbsence(server.id, port, reported, servesClients?.(server.id)) };
  };
  let servers: readonly ServerStatus[] = await Promise.all(reported.map(withAbsenceExplained));
  if (found.hasRegisters) {
    const withId = reported.flatMap((server) => {
      const founding = clusterIds.get(server.id);
      return founding ? [{ id: server.id, address: addressOf(server), founding }] : [];
    });
    servers = await explainLostMajority(servers, addressOf, timeoutMs);
    servers = await explainSplits(servers, withId, timeoutMs);
  }
  return { cluster: found.id, health: healthOf(servers), leader, servers };
}

/** If no server knows the members yet, those that have responded are listed, so that they can say what they wait for. */
async function membersOrWaiting(found: FoundCluster, timeoutMs: number): Promise<MemberList> {
  try {
    return await membersOf(found, timeoutMs);
  } catch (error) {
    if (!(error instanceof SynodError) || error.code !== 'not_ready') throw error;
    const asked = found.reachedAt.map(async (address): Promise<FixedMember> => {
      const { server, disk, build = olderBuild } = await describe(address, timeoutMs);
      return { id: server, address, state: 'waiting', disk, build };
    });
    return { cluster: found.id, members: await Promise.all(asked) };
  }
}

async function lookFor(cluster: string, id: NodeId, address: string, timeoutMs: number): Promise<Occupant> {
  try {
    const own = await describe(address, timeoutMs);
    if (own.cluster === cluster && own.server === id) return { type: 'member', build: own.build ?? olderBuild };
    const step = `stop that server, and start ${id} with this cluster's configuration`;
    return { type: 'absent', problem: `${own.server} of cluster ${own.cluster} runs at its address: ${step}` };
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    const { isAboutTls, isUnknownMethod } = connectionErrors.of(error);
    if (isUnknownMethod) return { type: 'absent', problem: "its address is a client port, or another program's" };
    const isRefusal = isAboutTls || error.code === 'permission_denied';
    return { type: 'absent', problem: isRefusal ? error.message : undefined };
  }
}

async function ask(address: string, timeoutMs: number): Promise<NodeStatus | 'up' | 'down'> {
  const connection = new ServerConnection(address);
  try {
    return await connection.node.status({ timeoutMs });
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    // Release 0.1.0 reports no status.
    if (connectionErrors.of(error).isUnknownMethod) return 'up';
    if (error.code === 'unavailable' || error.code === 'deadline') return 'down';
    throw error;
  } finally {
    connection.close();
  }
}

export function healthOf(servers: readonly ServerStatus[]): ClusterStatus['health'] {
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
