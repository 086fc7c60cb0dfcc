import type { LedgerCluster, LedgerView } from '@synod/lab';
import type { LocalLog } from '@synod/ledger';
import { pendingReasons } from '@synod/ledger/internal/pending-reasons';

/** Why each of the pending transfers in a server's log waits now. */
export async function presentReasons(log: LocalLog, cluster: LedgerCluster, view: LedgerView): Promise<string[]> {
  const { server, pending } = log;
  if (pending.length === 0) return [];
  const isRunning = cluster.isRunning(server);
  const balances = isRunning ? (await view.balanceMap(server)).balances : [];
  // A report may still list a peer that has just been killed.
  const connected = cluster.running(cluster.board.get(server)?.status.connected ?? []);
  return pendingReasons(pending, { home: server, isRunning, connected, servers: cluster.servers.length, balances });
}
