import type { Cluster } from '@synod/cluster';
import { SynodError, type NodeId } from '@synod/kernel';
import { serverDirectory } from './local-servers.js';
import { askOfflineLedger } from './offline-ledger.js';

/** Every account and its home, in natural order of the accounts. */
export function homesIn(cluster: Cluster): ReadonlyMap<string, NodeId> {
  return new Map(cluster.ledger.accounts.map(({ id, home }) => [id, home]));
}

/** The same with the accounts that were opened in an earlier run, whose servers' data is in `directory`. */
export async function storedHomesIn(cluster: Cluster, directory: string): Promise<ReadonlyMap<string, NodeId>> {
  const homes = new Map(homesIn(cluster));
  for (const { id } of cluster.servers) {
    try {
      const result = await askOfflineLedger(cluster, id, serverDirectory(directory, id), { type: 'balance-map' });
      for (const { account, home } of result.type === 'balance-map' ? result.map.balances : [])
        homes.set(account, home);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error; // the server reports what is wrong with its store when it starts
    }
  }
  return homes;
}
