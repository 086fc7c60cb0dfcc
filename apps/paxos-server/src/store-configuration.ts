import { fingerprint, readCluster, writeCluster, type Cluster } from '@synod/cluster';
import type { StoreConfiguration } from '@synod/server';

/** Names the records of the ledger and their version. */
export const format = 'ledger-2';

/** A store keeps the `cluster.yaml` that it was created with. Addresses may change, but not members or accounts. */
export function storeConfiguration(cluster: Cluster): StoreConfiguration {
  return {
    format,
    configuration: writeCluster({ ...withoutTls(cluster), access: undefined }),
    difference: (text, location) => {
      const before = readCluster(text, { file: location });
      return fingerprint(before) === fingerprint(cluster) ? undefined : difference(before, cluster);
    },
    whenDamaged:
      'Replace the server: start it with an empty data directory and --replacement, then run `synod cluster replace`. ' +
      'Keep this directory until then. ' +
      'But if another server reports a fork, replace no server, and see docs/operating/troubleshooting.md#a-fork. ' +
      'If a majority of the disks is lost, use `synod recover` or `synod restore`.',
  };
}

/** Paths of certificates belong to a machine, not to its data. */
function withoutTls(cluster: Cluster): Cluster {
  return { ...cluster, tls: undefined, servers: cluster.servers.map((server) => ({ ...server, tls: undefined })) };
}

function difference(before: Cluster, now: Cluster): string {
  const [then, today] = [before, now].map(({ servers }) => servers.map(({ id }) => id).join(', '));
  if (then !== today) return `servers ${then}, not ${today}`;
  const accounts = new Map(now.ledger.accounts.map((account) => [account.id, account]));
  for (const { id, home, initial } of before.ledger.accounts) {
    const account = accounts.get(id);
    if (!account) return `account ${id}, which is no longer configured`;
    if (account.home !== home) return `account ${id} with home server ${home}, not ${account.home}`;
    if (account.initial !== initial) return `account ${id} with initial balance ${initial}, not ${account.initial}`;
    accounts.delete(id);
  }
  const [added] = accounts.values();
  if (!added) return 'another configuration';
  const command = `synod account open ${added.id} --home ${added.home}`;
  return `no account ${added.id}: remove it from the file, start the servers and run \`${command}\``;
}
