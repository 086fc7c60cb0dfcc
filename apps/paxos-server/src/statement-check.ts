import { Accounts, ledgerRecordCodec as codec, type Account, type AccountId } from '@synod/ledger';
import { indexKeys, lastPageKey } from '@synod/ledger/internal/statement-index';
import { counted } from '@synod/kernel/internal/narrator';
import { recordsIn, type RepairableFault, type Image } from '@synod/server/internal/backup';

/** How many movements an account has, and its balance after them. */
interface Total {
  count: number;
  balance: bigint;
}

/** Compares the statement index of a store with the blocks that it covers. */
export async function checkStatementIndex(image: Image, configured: readonly Account[]): Promise<RepairableFault[]> {
  const indexed = new Map<string, Total>();
  const positions = new Map<string, { height: number; entries: number }>();
  for await (const [key, record] of recordsIn(image, 'movement/', codec)) {
    if (record.kind === 'indexed') positions.set(key, record);
    const isLastPage = key.split('/').length === 3;
    if (record.kind === 'movements' && isLastPage) indexed.set(key, { count: record.count, balance: record.balance });
  }
  const findings: RepairableFault[] = [];
  const cursor = positions.get(indexKeys.cursor) ?? { height: 0, entries: 0 };
  const wrong: AccountId[] = [];
  for (const [account, total] of await totalsUpTo(cursor, image, configured)) {
    const page = indexed.get(lastPageKey(account));
    const agrees = page ? page.count === total.count && page.balance === total.balance : total.count === 0;
    if (!agrees) wrong.push(account);
  }
  if (wrong.length > 0) {
    const what = `the statement index disagrees with the blocks for ${counted(wrong.length, 'account')}`;
    const message = `${what}; the server rebuilds it before it gives their statements`;
    findings.push({ kind: 'statement-index', isMended: false, message, names: wrong });
  }
  const disagreed = positions.get(indexKeys.disagreed);
  if (disagreed) {
    const message = `the statement index disagreed with a balance at block ${disagreed.height}, and was rebuilt`;
    findings.push({ kind: 'statement-index', isMended: true, message, names: [] });
  }
  return findings;
}

/** What the index must hold of each account of the store's server. */
async function totalsUpTo(
  cursor: { height: number; entries: number },
  image: Image,
  configured: readonly Account[],
): Promise<Map<AccountId, Total>> {
  const accounts = new Accounts(configured);
  const totals = new Map<AccountId, Total>();
  const watch = (id: AccountId): void => {
    const { home, initial } = accounts.get(id)!;
    if (home === image.server && !totals.has(id)) totals.set(id, { count: 0, balance: initial });
  };
  const move = (id: AccountId, amount: bigint): void => {
    const total = totals.get(id);
    if (!total) return;
    total.count++;
    total.balance += amount;
  };
  for (const { id } of configured) watch(id);
  for await (const [, record] of recordsIn(image, 'block/', codec)) {
    if (record.kind !== 'block') continue;
    const { height, entries } = record.block;
    if (height > cursor.height + 1) break;
    const covered = height <= cursor.height ? entries : entries.slice(0, cursor.entries);
    for (const { value } of covered) {
      if (value.opensAt === undefined) {
        move(value.from, -value.amount);
        move(value.to, value.amount);
      } else {
        accounts.open({ id: value.from, home: value.opensAt });
        watch(value.from);
      }
    }
  }
  return totals;
}
