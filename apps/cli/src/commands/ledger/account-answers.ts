import type { AccountBalance, FoundTransfer, Movement, StatementSummary } from '@synod/client';
import { escapeLine } from '@synod/kernel';
import { reasonCodeOf } from '@synod/ledger/internal/transfer-reasons';
import { table } from '@synod/lab/internal/text';
import type { Zone } from './iso-date.js';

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

export function renderCommitted(account: string, committed: bigint): string[] {
  return table(['account', 'committed'], [[escapeLine(account), String(committed)]], [1]);
}

type Payment = Pick<FoundTransfer, 'id' | 'to' | 'amount' | 'memo'>;

export type PendingPayment = Payment & Pick<FoundTransfer, 'reasonCode'>;

const reasonsInWords: Record<NonNullable<FoundTransfer['reasonCode']>, string> = {
  insufficient_funds: 'insufficient funds',
  incomplete_round: 'insufficient funds, unless a server that is away has a payment to this account',
  no_quorum: 'no majority',
  behind_pending: 'an earlier transfer is paid first',
  withdrawn: 'withdrawn',
};

export function renderPending(account: string, transfers: readonly Payment[]): string[] {
  return transfers.length === 0 ? [`${account} has no pending transfers`] : renderPayments(transfers);
}

/** Why a queue waits. It is no column of the list, because scripts take the rest of a row for the memo. */
export function pendingNote([first, second]: readonly PendingPayment[]): string | undefined {
  if (!first?.reasonCode) return undefined;
  const others = second ? '; the others wait behind it' : '';
  return `${escapeLine(first.id)} is pending: ${reasonsInWords[first.reasonCode]}${others}`;
}

function renderPayments(transfers: readonly Payment[]): string[] {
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
  reasonCode,
  sequence,
}: FoundTransfer): string[] {
  const note = memo ? ` ${JSON.stringify(memo)}` : '';
  const place = sequence === 0 ? '' : committed ? ', in a block' : ', in no block yet';
  let why = reason && `: ${reason}`;
  const namesNoCause = reasonCodeOf(reason) === undefined;
  if (namesNoCause && reasonCode) why += ` (${reasonsInWords[reasonCode]})`;
  return [escapeLine(`${id}  ${from} → ${to}: ${amount}${note}  ${status}${place}${why}`)];
}

/** A movement, and its time in the zone that was asked for. */
export type ShownMovement = Movement & { readonly localTime?: string };

/** A line that needs no table around it: `2026-05-31T18:00:00.000Z  7  rent  +45 from S1 "May"  balance 145` */
export function renderMovement(movement: ShownMovement): string[] {
  const { number, id, other, amount, balance, memo, localTime = showTime(movement) } = movement;
  const change = amount > 0n ? `+${amount} from ${other}` : `${amount} to ${other}`;
  const note = memo ? ` ${JSON.stringify(memo)}` : '';
  return [escapeLine(`${localTime}  ${number}  ${id}  ${change}${note}  balance ${balance}`)];
}

interface Statement extends Pick<StatementSummary, 'final' | 'uncommitted'> {
  readonly account: string;
  readonly movements: readonly ShownMovement[];
  /** Undefined if the home runs a release up to 0.3.0. */
  readonly openingBalance: bigint | undefined;
  readonly closingBalance: bigint | undefined;
}

/** Scripts take the opening balance from the first line and the closing balance from the last, so all else goes between them. */
export function renderStatement(statement: Statement): string[] {
  const { account, movements, openingBalance, closingBalance, final } = statement;
  const rows = movements.map((movement) => [
    movement.localTime ?? showTime(movement),
    ...columns.map((column) => escapeLine(String(movement[column] ?? ''))),
  ]);
  const lines =
    rows.length > 0
      ? table(['time', ...columns], rows, [1, 2, 5, 6])
      : [`${account} has no committed movements in this range`];
  if (openingBalance === undefined) return lines;
  return [
    `opening balance: ${openingBalance}`,
    ...lines,
    ...renderUncommitted(statement),
    ...(final ? ['final: this period will not change'] : []),
    `closing balance: ${closingBalance}`,
  ];
}

function renderUncommitted({ uncommitted }: Statement): string[] {
  if (!uncommitted || uncommitted.amount === 0n) return [];
  const { transfers, amount } = uncommitted;
  const unlisted = transfers.reduce((rest, transfer) => rest - transfer.amount, amount);
  return [
    '',
    `paid, but in no block yet and not in these balances: ${amount}`,
    ...renderPayments(transfers),
    ...(unlisted > 0n ? [`  and ${unlisted} in later transfers`] : []),
    '',
  ];
}

function showTime({ time }: Movement): string {
  return time === undefined ? '' : new Date(time).toISOString();
}

/** The byte order mark makes spreadsheets read the file as UTF-8. The times are last, so that no column has moved. */
export const csvHeader = `\uFEFF${columns.join()},time,local_time\r\n`;

export function csvRow(movement: Movement, zone: Zone): string {
  const values = columns.map((column) => movement[column] ?? '');
  const cells = values.map((value) => (typeof value === 'string' ? csvText(value) : value));
  const localTime = movement.time === undefined ? '' : zone.showWallTime(movement.time);
  return `${[...cells, showTime(movement), localTime].join()}\r\n`;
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
