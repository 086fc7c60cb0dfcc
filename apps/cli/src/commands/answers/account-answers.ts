import type { AccountBalance, FoundTransfer, Movement } from '@synod/client';
import { escapeLine } from '@synod/kernel';
import { table } from '@synod/lab/internal/text';

const columns = ['number', 'height', 'id', 'other', 'amount', 'balance', 'memo'] as const;

export function renderBalances(balances: readonly AccountBalance[]): string[] {
  const rows = balances.map(({ account, home, committed, spendable, pending }) => {
    return [escapeLine(account), home, String(committed), String(spendable), String(pending)];
  });
  return table(['account', 'home', 'committed', 'spendable', 'pending'], rows, [2, 3, 4]);
}

/** Leaves out what only an account's home knows. */
export function renderAccounts(accounts: readonly Pick<AccountBalance, 'account' | 'home' | 'committed'>[]): string[] {
  const rows = accounts.map(({ account, home, committed }) => [escapeLine(account), home, String(committed)]);
  return table(['account', 'home', 'committed'], rows, [2]);
}

export function renderPending(
  account: string,
  transfers: readonly Pick<FoundTransfer, 'id' | 'to' | 'amount' | 'memo'>[],
): string[] {
  if (transfers.length === 0) return [`${account} has no pending transfers`];
  const rows = transfers.map(({ id, to, amount, memo = '' }) => [id, to, String(amount), memo].map(escapeLine));
  return table(['id', 'to', 'amount', 'memo'], rows, [2]);
}

/** `rent  S1 → cy: 45 "May"  local, in a block` */
export function renderTransfer({
  id,
  from,
  to,
  amount,
  memo,
  status,
  committed,
  reason,
  sequence,
}: FoundTransfer): string[] {
  const note = memo ? ` ${JSON.stringify(memo)}` : '';
  const place = sequence === 0 ? '' : committed ? ', in a block' : ', in no block yet';
  return [escapeLine(`${id}  ${from} → ${to}: ${amount}${note}  ${status}${place}${reason && `: ${reason}`}`)];
}

interface Statement {
  readonly account: string;
  readonly movements: readonly Movement[];
  /** Undefined if the home runs a release up to 0.3.0. */
  readonly openingBalance: bigint | undefined;
  readonly closingBalance: bigint | undefined;
}

export function renderStatement({ account, movements, openingBalance, closingBalance }: Statement): string[] {
  const rows = movements.map((movement) => [
    showTime(movement),
    ...columns.map((column) => escapeLine(String(movement[column] ?? ''))),
  ]);
  const lines =
    rows.length > 0
      ? table(['time', ...columns], rows, [1, 2, 5, 6])
      : [`${account} has no committed movements in this range`];
  if (openingBalance === undefined) return lines;
  return [`opening balance: ${openingBalance}`, ...lines, `closing balance: ${closingBalance}`];
}

function showTime({ time }: Movement): string {
  return time === undefined ? '' : new Date(time).toISOString();
}

/** The byte order mark makes spreadsheets read the file as UTF-8. The time is last, so that no column has moved. */
export const csvHeader = `\uFEFF${columns.join()},time\r\n`;

export function csvRow(movement: Movement): string {
  const cells = columns.map((column) => movement[column] ?? '');
  return `${cells.map((cell) => (typeof cell === 'string' ? csvText(cell) : cell)).join()},${showTime(movement)}\r\n`;
}

/**
 * The signs that start a formula if a spreadsheet splits the row at another separator than the comma, as it does where
 * the comma is the decimal mark. Quotes do not protect the text then, because they no longer begin a cell.
 */
const signAfterSeparator = /(?<=[,;:|\t][\s"]*)[=+\-@＝＋－＠]/gu;
/** The same for a row that is split at spaces. A sign between two spaces would be a cell by itself, and no formula. */
const signAfterSpace = /(?<= [\s"]*)[=+\-@＝＋－＠](?! )/gu;

/** An apostrophe keeps a spreadsheet from running the text as a formula, or from reading it as a number or date. */
function csvText(text: string): string {
  const isRisky = /^[\t\r\n]|^\s*[=+\-@＝＋－＠]|^\s*\.?\d[\d\s.,:/%eE+-]*$/u.test(text);
  const escaped = escapeLine(text).replace(signAfterSeparator, "'$&").replace(signAfterSpace, "'$&");
  return `"${isRisky ? "'" : ''}${escaped.replaceAll('"', '""')}"`;
}
