import { once } from 'node:events';
import { createServer } from 'node:net';
import { freeAddresses, type Cluster } from '@synod/cluster';
import { SynodError } from '@synod/kernel';

/**
 * Checks that the servers' addresses are free, because another listener would be mistaken for the server. Rejects with
 * `SynodError` `config`.
 */
export async function refuseTaken(
  servers: readonly { readonly id: string; readonly address: string }[],
): Promise<void> {
  for (const { id, address } of servers) {
    const problem = await problemAt(address);
    if (problem === undefined) continue;
    throw new SynodError('config', `${id === address ? '' : `${id}: `}${problem}; nothing was started`);
  }
}

/** Returns the cluster as it is if all its addresses are free, and otherwise with new ports for all servers. */
export async function onFreePorts(cluster: Cluster): Promise<Cluster> {
  const problems = await Promise.all(cluster.servers.map(({ address }) => problemAt(address)));
  if (problems.every((problem) => problem === undefined)) return cluster;
  const free = await freeAddresses(cluster.servers.length);
  return { ...cluster, servers: cluster.servers.map((server, i) => ({ ...server, address: free[i]! })) };
}

/** Why no server could listen at an address; undefined if one can. */
export async function problemAt(address: string): Promise<string | undefined> {
  const colon = address.lastIndexOf(':');
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  const server = createServer();
  try {
    await once(server.listen({ host, port: Number(address.slice(colon + 1)) }), 'listening');
    return undefined;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EADDRINUSE') return `address ${address} is already in use`;
    return `cannot listen on ${address} on this machine (${code})`;
  } finally {
    await new Promise((resolve) => server.close(resolve));
  }
}
