// The status of a key-value store that is reached through etcd's protocol: at a client port, or at a shared store's socket.
import { SynodError } from '@synod/kernel';
import { openKv, type RemoteOptions } from '@synod/kv';
import { unfinishedKey } from '@synod/kv/internal/import';
import { alone } from '@synod/server/internal/alone';
import { remoteTls, tlsOptionsOf } from '@synod/transport/internal/client-tls';
import type { ClusterStatus, ServerStatus } from '../commands/operate/status-answer.js';
import { storeUser } from '../commands/etcd-user.js';
import { writeErr } from '../commands/write-out.js';
import { clusterStatus, healthOf } from './cluster-status.js';
import { RemoteKvServers, type ServersOverview } from './remote-cluster/remote-kv-servers.js';

/** How etcd's protocol reports the lack of a majority among a server's errors. */
const noLeader = 'etcdserver: no leader';
/** Marks the error of a Synod server whose disk hangs. */
const stalled = ' is stalled: ';

type User = Pick<RemoteOptions, 'user' | 'password'>;

/** Undefined if none of the addresses is a client port. */
export async function clientPortStatus(
  addresses: readonly string[],
  timeoutMs: number,
  login: User,
): Promise<ClusterStatus | undefined> {
  const credentials = login.user === undefined ? undefined : { name: login.user, password: login.password! };
  const servers = await RemoteKvServers.find(addresses, credentials);
  if (!servers) return undefined;
  const overview = await servers.inspect(timeoutMs).finally(() => servers.close());
  if (overview.members.length === 0) {
    const problem = `the server at ${addresses.join(', ')} is waiting to join its cluster`;
    throw new SynodError('not_ready', `${problem}: give its peer address to see why`);
  }
  const isSingleNode = overview.members.every(({ address }) => address === alone.address);
  if (isSingleNode) {
    const members = overview.members.map((member) => ({ ...member, ...overview.clientPorts.get(member.id) }));
    return statusFrom({ ...overview, cluster: alone.cluster, members });
  }
  return (
    (await statusAtPeerPorts(overview, timeoutMs)) ??
    statusFrom(await withImportWarning(overview, addresses, timeoutMs, login))
  );
}

/** etcd serves half a copy, and knows nothing of the key that marks it. */
async function withImportWarning(
  overview: ServersOverview,
  endpoints: readonly string[],
  timeoutMs: number,
  login: User,
): Promise<ServersOverview> {
  // Only Synod reports a build, and it warns of an unfinished import by itself.
  if (overview.members.some(({ build }) => build !== undefined)) return overview;
  const kv = await openKv({ endpoints, tls: tlsOptionsOf(remoteTls()), timeoutMs, ...login });
  const marker = await kv.get(unfinishedKey, { stale: true }).catch((error: SynodError) => {
    // A caller who may not read the key still gets the status, and its exit code.
    const advice =
      error.code === 'permission_denied'
        ? `. Give a --user who may read it, with the password in ${storeUser.variable}`
        : '';
    writeErr(
      `synod: cannot tell whether an import is unfinished, because ${unfinishedKey} cannot be read: ${error.message}${advice}\n`,
    );
  });
  await kv.close();
  if (!marker) return overview;
  const warning = 'an import is unfinished, so keys are missing: wait for `synod kv import`, or run it again';
  const errors = new Map(overview.members.map(({ id }) => [id, [...(overview.errors?.get(id) ?? []), warning]]));
  return { ...overview, errors };
}

/** The peer ports know more, such as the state of the links. Undefined if this client cannot use them. */
async function statusAtPeerPorts({ members }: ServersOverview, timeoutMs: number): Promise<ClusterStatus | undefined> {
  // Only a server of Synod that has responded has a build.
  const responders = members.filter(({ build }) => build !== undefined);
  const addresses = responders.map(({ address }) => address);
  try {
    return await clusterStatus({ addresses }, timeoutMs, (server) => responders.some(({ id }) => id === server));
  } catch (error) {
    if (error instanceof SynodError) return undefined;
    throw error;
  }
}

/** What the client ports alone tell. */
export function statusFrom({ cluster, leader, members, errors }: ServersOverview): ClusterStatus {
  const servers = members.map(({ id, address, role, state, build }): ServerStatus => {
    if (state !== 'up') return { id, address, state: 'down', problem: 'no client port of it responds' };
    const reported = errors?.get(id) ?? [];
    const hasMajority = !reported.includes(noLeader);
    const problem = reported.find((error) => error.includes(stalled)) ?? (hasMajority ? undefined : 'no majority');
    const warning = reported.filter((error) => error !== noLeader && error !== problem).join('; ') || undefined;
    const server = { id, address, role: id === leader ? ('leader' as const) : role, hasMajority, warning, build };
    return problem === undefined ? { ...server, state: 'ready' } : { ...server, state: 'not-ready', problem };
  });
  return { cluster, health: healthOf(servers), leader, servers };
}
