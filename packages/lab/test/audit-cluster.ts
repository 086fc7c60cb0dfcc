import type { NodeId } from '@synod/kernel';
import {
  LedgerAudit,
  type BalanceMap,
  type Holdings,
  type LedgerBlock,
  type LocalLog,
  type LoggedTransfer,
  type Transfer,
} from '@synod/ledger';
import type { LocalCluster } from '../src/local/local-cluster.js';
import { coveredHeads } from '../src/torture/covered-heads.js';
import type { TransferWorkload } from '../src/torture/transfer-workload.js';

/** The outcomes that clients received. */
export interface ClientOutcomes {
  readonly executed: readonly LoggedTransfer[];
  readonly refused: readonly Transfer[];
}

/** Everything one server shows. */
interface Shown {
  readonly server: NodeId;
  readonly blocks: readonly LedgerBlock[];
  readonly log: LocalLog;
  readonly map: BalanceMap;
}

/**
 * Checks a healed cluster against the ledger's invariants (docs/concepts/ledger.md) and against the outcomes that its
 * clients received. Returns the violations.
 */
export async function auditCluster(
  cluster: LocalCluster,
  { executed, refused }: ClientOutcomes,
): Promise<readonly string[]> {
  const audit = new LedgerAudit(cluster.cluster.ledger.accounts);
  const holdings = new Map<NodeId, Holdings>();
  const more: string[] = [];
  for (const { server, blocks, log, map } of await atOneMoment(cluster)) {
    for (const block of blocks) audit.committed(server, block);
    const last = blocks.at(-1);
    const balances = new Map(map.balances.map(({ account, spendable }) => [account, spendable]));
    holdings.set(server, { height: last?.height ?? 0, log: log.entries, balances });
    if (last?.hash !== audit.chain.at(-1)?.hash) more.push(`${server} ends with block ${last?.height}`);
    for (const { id, from } of coveredHeads(log, (account) => balances.get(account)!)) {
      more.push(`${id} is still first in the queue of ${from} although funds suffice`);
    }
  }
  for (const entry of executed) audit.acknowledged(entry);
  for (const transfer of refused) audit.refused(transfer);
  audit.ended(holdings);
  return [...audit.problems, ...more];
}

/** Lets a healed cluster come to rest after its workload has stopped, settles the unknown outcomes, and audits it. */
export async function auditAtRest(cluster: LocalCluster, workload: TransferWorkload): Promise<readonly string[]> {
  await cluster.settle(cluster.servers);
  await workload.askAgain();
  await cluster.board.until(
    cluster.servers,
    ({ status }) => !status.round && status.undecided === 0,
    'come to rest',
    20_000,
  );
  await cluster.settle(cluster.servers);
  return auditCluster(cluster, workload);
}

/**
 * Reads all servers until they agree on the height. The clients have stopped, but a queue may still start a round, and
 * any change then comes with a block.
 */
async function atOneMoment(cluster: LocalCluster): Promise<Shown[]> {
  for (;;) {
    const shown: Shown[] = [];
    for (const server of cluster.servers) {
      const log = await cluster.ledger.log(server);
      const map = await cluster.ledger.balanceMap(server);
      const blocks: LedgerBlock[] = [];
      for await (const block of cluster.ledger.blocks(server)) blocks.push(block);
      shown.push({ server, blocks, log, map });
    }
    const heights = shown.flatMap(({ blocks, log, map }) => [blocks.length, log.height, map.height]);
    if (heights.every((height) => height === heights[0])) return shown;
  }
}
