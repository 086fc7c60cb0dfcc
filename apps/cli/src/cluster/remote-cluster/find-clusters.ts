import { SynodError } from '@synod/kernel';
import { ServerConnection, type NodeDescription, type ServerAddress } from '@synod/transport/client';

/** How long a server may take to say who it is. */
const waitLimitMs = 5000;

/** Which servers were named; `cluster`: whose they should be, if that is known. */
export interface NamedServers {
  /** `host:port` */
  readonly addresses: readonly string[];
  readonly cluster?: string;
}

/** A cluster that runs. */
export interface FoundCluster {
  readonly id: string;
  /** All of them, in natural order. */
  readonly servers: readonly ServerAddress[];
  /** The given addresses at which it responded. */
  readonly reachedAt: readonly string[];
  readonly hasLedger: boolean;
  readonly hasRegisters: boolean;
  /** Its servers are replicas, whose membership can change. */
  readonly hasReplica: boolean;
}

/**
 * The clusters that these servers are of: one that answers tells of the others. Rejects with `SynodError` `unavailable` if
 * none answers, `config` if one is of another cluster.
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
      // The way by which a server was reached holds, whatever the cluster says of it.
      servers: known.map((one) => (one.id === server ? { id: server, address: addresses[i]! } : one)),
      reachedAt: [...(found.get(id)?.reachedAt ?? []), addresses[i]!],
      hasLedger: services.includes('synod.ledger.v1.LedgerService'),
      hasRegisters: services.includes('synod.register.v1.RegisterService'),
      hasReplica: services.includes('synod.replica.v1.ReplicaService'),
    });
  }
  if (found.size > 0) return [...found.values()];
  const errors = answers.map((answer): unknown => answer.status === 'rejected' && answer.reason);
  const refusal = errors.find((error) => error instanceof SynodError && /\bTLS\b|certificate/.test(error.message));
  if (refusal instanceof SynodError) throw refusal;
  throw new SynodError('unavailable', `no server is responding at ${addresses.join(', ')}`);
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
