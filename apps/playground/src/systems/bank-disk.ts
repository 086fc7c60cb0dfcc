import type { NodeId } from '@synod/kernel';
import { counted } from '@synod/kernel/internal/narrator';
import { ledgerRecordCodec, showTransfer } from '@synod/ledger';
import type { Account, AccountId, Holdings, LedgerBlock, LedgerRecord, LoggedTransfer, Transfer } from '@synod/ledger';
import { entriesOf, liveKeys, paxosKeys, showBallot } from '@synod/paxos';
import type { DiskView, Item } from '../run/records.js';

type Stored<Kind> = Extract<LedgerRecord, { kind: Kind }>;

/** What the disk of a bank's server holds. */
export interface BankDisk extends Holdings {
  readonly promised: Stored<'promised'> | undefined;
  readonly accepted: Stored<'accepted'> | undefined;
  readonly chain: readonly LedgerBlock[];
  readonly pending: readonly Transfer[];
  /** The home of each account that the chain knows. */
  readonly homes: ReadonlyMap<AccountId, NodeId>;
}

/** A disk is read after each write, and most of its records are the same bytes as before. */
const decoded = new WeakMap<Uint8Array, LedgerRecord>();
const blockItems = new WeakMap<LedgerBlock, Item>();

export function readBankDisk(stored: ReadonlyMap<string, Uint8Array>, accounts: readonly Account[]): BankDisk {
  const read = (key: string): LedgerRecord => {
    const bytes = stored.get(key)!;
    if (!decoded.has(bytes)) decoded.set(bytes, ledgerRecordCodec.decode(key, bytes));
    return decoded.get(bytes)!;
  };
  const keys = [...stored.keys()].filter((key) => key >= liveKeys.from && key < liveKeys.to);
  const records = keys.sort().map(read);
  const all = <Kind extends LedgerRecord['kind']>(kind: Kind): Stored<Kind>[] =>
    records.filter((record): record is Stored<Kind> => record.kind === kind);

  const height = all('head')[0]?.height ?? 0;
  const chain = Array.from(
    { length: height },
    (_, index) => (read(paxosKeys.block(index + 1)) as Stored<'block'>).block,
  );
  const log = all('entry').flatMap(entriesOf);
  const opened = all('opened').flatMap((record) => record.accounts.map((account) => ({ ...account, initial: 0n })));
  const known = [...accounts, ...opened];

  const balances = new Map(known.map(({ id, initial }) => [id, initial]));
  // Lists of balances are newer than the records of single accounts.
  const committed = [...all('account'), ...all('balances').flatMap((list) => list.balances)];
  for (const { account, balance } of committed) balances.set(account, balance);
  for (const { value } of log) {
    if (value.opensAt === undefined) balances.set(value.from, balances.get(value.from)! - value.amount);
  }
  return {
    promised: all('promised')[0],
    accepted: all('accepted')[0],
    height,
    chain,
    log,
    pending: all('pending').map(({ transfer }) => transfer),
    balances,
    homes: new Map(known.map(({ id, home }) => [id, home])),
  };
}

export function viewOfBankDisk(server: NodeId, disk: BankDisk): DiskView {
  const { promised, accepted, height, chain, log, pending, balances, homes } = disk;
  const acceptedItem = accepted && {
    text: `block ${accepted.block.height} under ${showBallot(accepted.ballot)}`,
    beginnerText: `${itemOf(accepted.block).text}, ${showBallot(accepted.ballot)}`,
    detail: itemOf(accepted.block).detail,
  };
  return {
    fields: {
      Promised: promised ? [{ text: showBallot(promised.ballot) }] : [],
      Accepted: acceptedItem ? [acceptedItem] : [],
      Chain: chain.map(itemOf),
      'Local log': log.map(({ value }) => ({ text: showTransfer(value) })),
      Pending: pending.map((transfer) => ({
        text: showTransfer(transfer),
        withdrawal: { type: 'withdraw', account: transfer.from, id: transfer.id },
      })),
      Balances: [...balances].map(([account, balance]) => {
        return { text: `${account} ${balance}`, isEmphasised: homes.get(account) === server };
      }),
    },
    milestone: height > 0 ? `block ${height}` : undefined,
    balance: balances.get(server),
  };
}

function itemOf(block: LedgerBlock): Item {
  if (!blockItems.has(block)) {
    blockItems.set(block, { text: `#${block.height} ${showEntries(block.entries)}`, detail: describeBlock(block) });
  }
  return blockItems.get(block)!;
}

export function describeBlock({ ballot, entries }: LedgerBlock): string {
  return `ballot ${showBallot(ballot)}, ${counted(entries.length, 'entry', 'entries')}: ${showEntries(entries)}`;
}

function showEntries(entries: readonly LoggedTransfer[]): string {
  return entries.map(({ value }) => showTransfer(value)).join(', ');
}
