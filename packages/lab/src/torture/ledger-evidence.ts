import { toJson } from '@synod/client';
import type { NodeId } from '@synod/kernel';
import { auditDump } from '../check/audit-dump.js';
import { readDump } from '../check/read-dump.js';
import { LedgerView } from '../cluster/ledger-view.js';
import type { LocalCluster } from '../local/local-cluster.js';
import { dumpLedger, type DumpedServer, type LedgerDump, type SubmittedTransfer } from '../check/ledger-dump.js';
import { coveredHeads } from './covered-heads.js';
import type { TransferWorkload } from './transfer-workload.js';

const statementMs = 60_000;

/** The state of a ledger at rest, and what is wrong with it. */
export interface LedgerEvidence {
  /** A ledger dump (docs/reference/fault-tests.md). */
  readonly dump: string;
  readonly problems: readonly string[];
  /** Transfers that were acknowledged, and were stored only on a lost disk. */
  readonly transfersLost: number;
}

/** `lost`: servers without a disk. */
export async function examineLedger(
  local: LocalCluster,
  workload: TransferWorkload,
  lost: ReadonlySet<NodeId>,
): Promise<LedgerEvidence> {
  const view = new LedgerView(local);
  const left = local.servers.filter((server) => !lost.has(server));
  const { dump, heads, statements } = await atOneHeight(local, left, async () => {
    const dump = await dumpLedger(view, answered(workload), { lost });
    const heads = (await Promise.all(left.map((server) => headsOf(view, server)))).flat();
    return { dump, heads, statements: await wrongStatements(local, workload, dump) };
  });
  const text = toJson(dump);
  const chains = left.map((server) => dump.servers[server]!);
  const executed = executedIn(chains);
  const committed = executedIn(chains.map((chain) => ({ ...chain, local: [] })));
  return {
    dump: text,
    problems: [
      ...auditDump(readDump(text), local.cluster.ledger.accounts),
      ...left.flatMap((server) =>
        tipOf(dump.servers[server]!) === tipOf(chains[0]!) ? [] : `${server} has a different chain from ${left[0]}`,
      ),
      ...heads,
      ...statements,
      ...workload.contradictions,
      ...workload.outOfOrder(executed),
      ...workload.committed.flatMap(({ value }) =>
        committed.has(value.id) ? [] : `${value.id} was reported as committed but is not in any block`,
      ),
    ],
    transfersLost: workload.executed.filter(({ owner, value }) => lost.has(owner) && !executed.has(value.id)).length,
  };
}

function* answered({ byOutcome }: TransferWorkload): Iterable<SubmittedTransfer> {
  for (const transfer of byOutcome.executed) yield { transfer, fate: 'local' };
  for (const transfer of byOutcome.refused) yield { transfer, fate: 'rejected' };
  for (const transfer of [...byOutcome.pending, ...byOutcome.unknown]) yield { transfer, fate: 'pending' };
}

/** Repeats `look` until no block was committed meanwhile. The clients have stopped, but a queue may still start a round. */
async function atOneHeight<T>(local: LocalCluster, servers: readonly NodeId[], look: () => Promise<T>): Promise<T> {
  const heights = () => Promise.all(servers.map(async (server) => (await local.ledger.status(server)).status.height));
  for (;;) {
    const before = await heights();
    const found = await look();
    if ((await heights()).join() === before.join()) return found;
  }
}

/** Compares the statement of each account that the clients know with the blocks of its home, if that has them all. */
async function wrongStatements(local: LocalCluster, { homes }: TransferWorkload, dump: LedgerDump): Promise<string[]> {
  const problems: string[] = [];
  for (const [account, home] of homes) {
    const held = dump.servers[home];
    if (!held || held.missing) continue;
    if (!(account in held.balances)) {
      problems.push(`${account} was reported as opened, but ${home} does not know it`);
      continue;
    }
    let balance = dump.initial[account] ?? 0n;
    const correct = held.blocks.flatMap(({ seq, txs }) =>
      txs
        .filter(({ from, to }) => from !== to && (from === account || to === account))
        .map(({ id, to, amount, memo }) => [seq, id, (balance += to === account ? amount : -amount), memo].join()),
    );
    const shown: string[] = [];
    for await (const { height, id, balance: after, memo } of local.ledger.statement(account, {
      timeoutMs: statementMs,
    })) {
      shown.push([height, id, after, memo].join());
    }
    if (shown.join() !== correct.join())
      problems.push(`the statement of ${account} differs from the blocks of ${home}`);
  }
  return problems;
}

async function headsOf(view: LedgerView, server: NodeId): Promise<string[]> {
  const { balances } = await view.balanceMap(server);
  const spendable = new Map(balances.map((balance) => [balance.account, balance.spendable]));
  const heads = coveredHeads(await view.log(server), (account) => spendable.get(account) ?? 0n);
  return heads.map(({ id, from }) => `${id} is still first in the queue of ${from} although funds suffice`);
}

function tipOf({ blocks }: DumpedServer): string | undefined {
  return blocks.at(-1)?.hash;
}

/** The sequence number of each transfer in a block or log, by id. */
function executedIn(servers: readonly Pick<DumpedServer, 'blocks' | 'local'>[]): ReadonlyMap<string, number> {
  const executed = new Map<string, number>();
  for (const { blocks, local } of servers) {
    for (const { id, seq } of [...blocks.flatMap(({ txs }) => txs), ...local]) executed.set(id, seq ?? 0);
  }
  return executed;
}
