import type { NodeId } from '@synod/kernel';
import type { LedgerBlock, LoggedTransfer, Transfer } from '@synod/ledger';
import type { TransferDisposition } from '@synod/ledger/internal/set-play';
import type { Change } from '@synod/paxos';
import type { LedgerView } from '../cluster/ledger-view.js';
import { missingBlocks } from '../cluster/missing-blocks.js';

export type { TransferDisposition };

function isExecuted(fate: TransferDisposition): boolean {
  return fate === 'local' || fate === 'consensus';
}

/** A transfer in a dump. `seq` is its number in its owner's log, or null if it was not executed. */
export interface DumpedTransfer {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly amount: bigint;
  readonly seq: number | null;
  readonly memo?: string;
  /** Only in an entry that opens the account `from`: its home, and the server whose log held the entry. */
  readonly opensAt?: NodeId;
  readonly owner?: NodeId;
}

export interface DumpedBlock {
  readonly seq: number;
  readonly ballot: readonly [round: number, server: NodeId];
  readonly hash: string;
  readonly previous: string;
  readonly txs: readonly DumpedTransfer[];
  /** The replacement of a server, which takes effect from the next block. */
  readonly change?: Change;
}

/** All that a checker needs to audit a run: every server's data, and every response that clients received. */
export interface LedgerDump {
  readonly initial: Readonly<Record<string, bigint>>;
  /** The homes of accounts that are not named after their home server; absent if there are none. */
  readonly homes?: Readonly<Record<string, NodeId>>;
  /** null: the disk is lost. */
  readonly servers: Readonly<Record<NodeId, DumpedServer | null>>;
  readonly acked: readonly DumpedTransfer[];
  readonly rejected: readonly string[];
  /** Pending, or of unknown outcome. */
  readonly unknown: readonly DumpedTransfer[];
  readonly submitted: readonly DumpedTransfer[];
}

export interface DumpedServer {
  readonly blocks: readonly DumpedBlock[];
  /** Heights that a snapshot let it skip and that it has not filled in yet; absent if there are none. */
  readonly missing?: readonly [from: number, to: number];
  readonly local: readonly DumpedTransfer[];
  /** Spendable balances for its own accounts, committed balances for the others. */
  readonly balances: Readonly<Record<string, bigint>>;
}

/** A submitted transfer, and the disposition that its client received. */
export interface SubmittedTransfer {
  readonly transfer: Transfer;
  /** `pending` also stands for an unknown outcome. */
  readonly fate: TransferDisposition;
}

/** Dumps every server's ledger and the submitted transfers. `lost` names the servers whose disks are lost. */
export async function dumpLedger(
  view: LedgerView,
  submitted: Iterable<SubmittedTransfer>,
  { shortId = (id) => id, lost = new Set() }: { shortId?: (id: string) => string; lost?: ReadonlySet<NodeId> } = {},
): Promise<LedgerDump> {
  const opened = new Set<string>();
  const logged = ({
    owner,
    sequence,
    value: { id, from, to, amount, memo, opensAt },
  }: LoggedTransfer): DumpedTransfer => {
    if (opensAt !== undefined) opened.add(from);
    return {
      id: shortId(id),
      from,
      to,
      amount,
      seq: sequence,
      ...(memo && { memo }),
      ...(opensAt && { opensAt, owner }),
    };
  };
  const servers: Record<NodeId, DumpedServer | null> = {};
  const sequences = new Map<string, number>();
  for (const server of view.servers) {
    if (lost.has(server)) {
      servers[server] = null;
      continue;
    }
    const height = await view.height(server);
    const blocks: DumpedBlock[] = [];
    for await (const block of view.blocks(server)) blocks.push(dumpBlock(block, logged));
    const heights = blocks.map(({ seq }) => ({ height: seq }));
    const missing = missingBlocks(heights, height);
    const local = (await view.log(server)).entries.map(logged);
    const { balances } = await view.balanceMap(server);
    servers[server] = {
      blocks,
      ...(missing && { missing: [missing.from, missing.to] as const }),
      local,
      balances: Object.fromEntries(balances.map(({ account, spendable }) => [account, spendable])),
    };
    for (const { id, seq } of [...blocks.flatMap(({ txs }) => txs), ...local]) sequences.set(id, seq ?? 0);
  }
  const all = [...submitted].filter(({ fate }) => fate !== 'skipped');
  const dumped = ({ transfer: { id, from, to, amount, memo } }: SubmittedTransfer): DumpedTransfer => {
    return { id, from, to, amount, seq: sequences.get(id) ?? null, ...(memo && { memo }) };
  };
  const homes = [...view.homes].filter(([account, home]) => account !== home && !opened.has(account));
  const configured = (await view.initialBalances()).filter(({ id }) => !opened.has(id));
  return {
    initial: Object.fromEntries(configured.map(({ id, initial }) => [id, initial])),
    ...(homes.length > 0 && { homes: Object.fromEntries(homes) }),
    servers,
    acked: all.filter(({ fate }) => isExecuted(fate)).map(dumped),
    rejected: all.filter(({ fate }) => fate === 'rejected').map(({ transfer }) => transfer.id),
    unknown: all.filter(({ fate }) => fate === 'pending').map(dumped),
    submitted: all.map(dumped),
  };
}

function dumpBlock(block: LedgerBlock, logged: (entry: LoggedTransfer) => DumpedTransfer): DumpedBlock {
  const { height, ballot, hash, previous, entries, change } = block;
  const dumped = {
    seq: height,
    ballot: [ballot.round, ballot.server] as const,
    hash,
    previous,
    txs: entries.map(logged),
  };
  return change ? { ...dumped, change } : dumped;
}
