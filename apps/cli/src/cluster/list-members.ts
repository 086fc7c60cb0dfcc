import { SynodError } from '@synod/kernel';
import { olderBuild } from '@synod/kernel/internal/build-info';
import type { ServerAddress } from '@synod/transport/client';
import type { FixedMember, MemberList } from '../commands/operate/member-answers.js';
import {
  describe,
  findClusters,
  onlyCluster,
  type FoundCluster,
  type NamedServers,
} from './remote-cluster/find-clusters.js';
import { RemoteReplicas } from './remote-cluster/remote-replicas.js';

/**
 * Lists the members of the cluster that these servers belong to, and waits up to `timeoutMs` for each. Needs no majority. Rejects
 * with `SynodError` `unavailable` if no server responds.
 */
export async function listMembers(named: NamedServers, timeoutMs: number): Promise<MemberList> {
  const list = await membersOf(onlyCluster(await findClusters(named, timeoutMs)), timeoutMs);
  // The list is about membership, so an upgrade does not change it. `synod status` has the builds.
  return { ...list, members: list.members.map((member) => ({ ...member, build: undefined })) } as MemberList;
}

/** Asks every member of a cluster, and waits up to `timeoutMs` for each. */
export async function membersOf(found: FoundCluster, timeoutMs: number): Promise<MemberList> {
  if (!found.hasReplica) {
    const members = await Promise.all(found.servers.map((server) => fixedMember(found.id, server, timeoutMs)));
    return { cluster: found.id, members };
  }
  const replicas = new RemoteReplicas(found);
  try {
    const { overview } = await replicas.inspect(timeoutMs);
    if (overview.members.length > 0) return overview;
    throw new SynodError(
      'not_ready',
      `no server at ${found.reachedAt.join(', ')} knows the members of ${found.id} yet`,
    );
  } finally {
    replicas.close();
  }
}

async function fixedMember(cluster: string, { id, address }: ServerAddress, timeoutMs: number): Promise<FixedMember> {
  const own = await describe(address, timeoutMs).catch(() => undefined);
  if (own?.cluster !== cluster || own.server !== id) return { id, address, state: 'down', disk: undefined };
  return {
    id,
    address,
    state: own.waits ? 'waiting' : 'up',
    disk: own.disk || undefined,
    build: own.build ?? olderBuild,
  };
}
