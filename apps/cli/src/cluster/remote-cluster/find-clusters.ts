import { SynodError } from '@synod/kernel';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { ServerConnection, type NodeDescription, type ServerAddress } from '@synod/transport/client';
import { explainPort, portStateAt } from '../absence.js';

/** How long a server may take to describe itself. */
const waitLimitMs = 5000;

/** The servers that the user named, and the id of their cluster if it is known. */
export interface NamedServers {
  /** `host:port` */
  readonly addresses: readonly string[];
  readonly cluster?: string;
  /** The id of the server at each address, if they come from a file. */
  readonly ids?: ReadonlyMap<string, string>;
  /** What the reader of their file has ignored. */
  readonly notes?: readonly string[] | undefined;
}

/** A running cluster. */
export interface FoundCluster {
  readonly id: string;
  /** All its servers, in natural order. */
  readonly servers: readonly ServerAddress[];
  /** The given addresses at which it responded. */
  readonly reachedAt: readonly string[];
  readonly hasLedger: boolean;
  readonly hasRegisters: boolean;
  /** Its servers are replicas, whose membership can change. */
  readonly hasReplica: boolean;
}

/**
 * Finds the clusters that these servers belong to. One responding server is enough to discover its peers. Rejects with
 * `SynodError` `unavailable` if none responds, or `config` if one belongs to another cluster than `cluster`.
 */
export async function findClusters(
  { addresses, cluster }: NamedServers,
  timeoutMs = waitLimitMs,
): Promise<readonly FoundCluster[]> {
  const answers = await Promise.allSettled(addresses.map((address) => describe(address, timeoutMs)));
  const denial = answers.find((answer) => answer.status === 'rejected' && isDenial(answer.reason));
  if (denial?.status === 'rejected') throw denial.reason;
  const found = new Map<string, FoundCluster>();
  for (const [i, answer] of answers.entries()) {
    if (answer.status === 'rejected') continue;
    const { cluster: id, server, servers, services } = answer.value;
    if (cluster !== undefined && id !== cluster) {
      throw new SynodError('config', `${addresses[i]} is a server of cluster ${id}, not of ${cluster}`);
    }
    const known = found.get(id)?.servers ?? servers;
    found.set(id, {
      id,
      // Prefer the address at which a server was reached to the one that the cluster advertises.
      servers: known.map((one) => (one.id === server ? { id: server, address: addresses[i]! } : one)),
      reachedAt: [...(found.get(id)?.reachedAt ?? []), addresses[i]!],
      hasLedger: services.includes('synod.ledger.v1.LedgerService'),
      hasRegisters: services.includes('synod.register.v1.RegisterService'),
      hasReplica: services.includes('synod.replica.v1.ReplicaService'),
    });
  }
  if (found.size > 0) return [...found.values()];
  const errors = answers.map((answer): unknown => answer.status === 'rejected' && answer.reason);
  const refusal = errors.find((error) => connectionErrors.of(error).isAboutTls);
  if (refusal instanceof SynodError) throw refusal;
  const otherPort = addresses.find((_, i) => connectionErrors.of(errors[i]).isUnknownMethod);
  if (otherPort !== undefined) {
    const message = `${otherPort} is a client port, or another program's: give a server's peer address, as in cluster.yaml`;
    throw connectionErrors.with(new SynodError('unavailable', message), { isUnknownMethod: true });
  }
  const explained = await Promise.all(addresses.map((address) => withFinding(address, timeoutMs)));
  throw new SynodError('unavailable', `no server is responding at ${explained.join(', ')}`);
}

/** A refused connection is what "no server" suggests anyway. Any other finding is added to the address. */
async function withFinding(address: string, timeoutMs: number): Promise<string> {
  const state = await portStateAt(address, timeoutMs);
  return state === 'refused' ? address : `${address} (${explainPort(state)})`;
}

function isDenial(error: unknown): boolean {
  return error instanceof SynodError && error.code === 'permission_denied';
}

/** Returns the only cluster found. Throws `SynodError` `config` if there are several. */
export function onlyCluster([one, other]: readonly FoundCluster[]): FoundCluster {
  if (!other) return one!;
  throw twoClusters(one!, other);
}

export function twoClusters(one: FoundCluster, other: FoundCluster): SynodError {
  const message = `the servers belong to two clusters, ${one.id} and ${other.id}; list the servers of only one`;
  return new SynodError('config', message);
}

/** Asks the server at an address to describe itself. */
export async function describe(address: string, timeoutMs: number): Promise<NodeDescription> {
  const connection = new ServerConnection(address);
  try {
    return await connection.node.describe({ timeoutMs });
  } finally {
    connection.close();
  }
}
