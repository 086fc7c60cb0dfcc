// Decides what the header of a transaction file says about the rows below it. A file is read in five steps:
//
// 1. `preamble.ts` finds the header among the rows above the data. It must name at least two kinds of column. Without one,
//    rows are read by position.
// 2. `assignRoles` gives each of its columns a role.
// 3. `readingOf` decides from these roles whether rows are read by position or by name, or whether the header is refused.
// 4. If they are read by name, `columns.ts` puts each row into the default order. If they are read by position, no row above
//    them may name the receiver first (`refuseReversedParties`).
// 5. If a row was invalid, or step 3 has refused, `transaction-file.ts` tries once more. It skips the first row, and reads the
//    others by position. The result is used only if they are all valid, and the first row can be a header
//    (`mayBeHeader`) that does not contradict the default order (`contradictsPositions`).
//
// "By position" means the default order: set, transactions (or sender, receiver, amount), live servers. The user gets a note
// about that after step 5, and whenever a column is used under a heading that is not known.
import { isDefaultOrder, isIgnored, regroup, roleOf, type Role } from './column-names.js';
import type { CsvRecord } from './csv.js';
import { hasReversedGroup, headingsReverseParties, reversesTransaction } from './parties.js';
import { quote, refusal, type Problems } from './problems.js';

type Reading = 'by position' | 'by name' | 'refused';

/**
 * Returns the role of each column if rows are read by name. Undefined if they are read by position, or if the header
 * does not say which column is which.
 */
export function readHeader(header: CsvRecord, problems: Problems): Role[] | undefined {
  const { line } = header;
  const names = namesIn(header);
  // Spreadsheets pad a row with empty cells.
  while (names.at(-1) === '') names.pop();
  for (const name of names.filter(putsReceiverFirst)) {
    problems.add(
      line,
      `${quote(name)} puts the receiver first: write transactions as (sender, receiver, amount). If they are in that order already, name the column Transactions`,
    );
  }
  const roles = assignRoles(names);
  switch (readingOf(roles, names)) {
    case 'by position':
      return undefined;
    case 'by name':
      return withoutRedundantColumns(roles);
    case 'refused':
      problems.add(
        line,
        'the header does not say which column is which: name them Set, Transactions, Live Servers or Set, Sender, Receiver, Amount, Live Servers',
      );
      return undefined;
  }
}

/** Gives each column of a header its role. All four rules below apply, one after another. */
function assignRoles(names: readonly string[]): Role[] {
  // 1. Known names: a column has the role that its name spells.
  //    `Batch,Payer,Payee,Sum,Nodes` is set, from, to, amount, live.
  const roles = names.map(roleOf);

  // 2. Sending server: `Server` in the sender's column does not mean the live servers, if these follow the amount.
  //    `Set,Server,Receiver,Amount,Live` is set, unknown, to, amount, live.
  const hasListAfterAmount = roles.lastIndexOf('live') > roles.indexOf('amount');
  if (roles[1] === 'live' && roles[3] === 'amount' && hasListAfterAmount) roles[1] = 'unknown';

  // 3. Unnamed set: if no heading names the set, a first column with an unknown heading is taken for the set.
  //    `Step,Transactions,Live` is set, transaction, live.
  if (!roles.includes('set') && roles[0] === 'unknown') roles[0] = 'set';

  // 4. Unnamed live list: if no heading names the live servers, the unknown columns after the last used one hold them.
  //    `Set,Transactions,Notes,Up` is set, transaction, note, live.
  if (!roles.includes('live')) {
    const lastUsed = roles.findLastIndex((role) => !isIgnored(role));
    for (let column = lastUsed + 1; column < roles.length; column++) {
      if (roles[column] === 'unknown') roles[column] = 'live';
    }
  }
  return roles;
}

/**
 * Decides whether rows are read by position or by column name, or the header is refused. The first matching rule wins.
 */
function readingOf(roles: readonly Role[], names: readonly string[]): Reading {
  // 1. Plain: the default order, with no column to leave out.
  //    `Set,Transactions,Live Servers`
  if (isDefaultOrder(roles) && !hasExtraColumn(roles, names)) return 'by position';

  // 2. Complete: every part of a row has its column, in any order and among any others.
  //    `Live,Amount,To,From,Date,Set`
  if (isComplete(roles)) return 'by name';

  // 3. Reordered: a required column is not named, and its position cannot be assumed, as the order is not the default.
  //    `Live,Set,Who,Whom,Amount`
  if (!isDefaultOrder(roles)) return 'refused';

  // 4. Reversed: the receiver is in the sender's place, or the other way round, so money would go the wrong way.
  //    `Set,Receiver,Who,Amount,Live`
  const firstNamed = names.findIndex((name) => name !== '');
  if (swapsParties(roles.slice(firstNamed))) return 'refused';

  // 5. Compatible: a required column is not named, but the known headings fit the default order.
  //    `Set,Who,Whom,Amount,Live`
  return 'by position';
}

function hasExtraColumn(roles: readonly Role[], names: readonly string[]): boolean {
  if (roles.includes('note')) return true;
  if (isFlat(roles) && roles.includes('transaction')) return true;
  // A cell without a name continues the column before it, as in `Set,Transactions,,,Live`.
  const continuesColumn = (column: number): boolean => column > 0 && names[column] === '';
  return roles.some((role, column) => role === 'unknown' && !continuesColumn(column));
}

/**
 * Whether the header names every required column: one for the set, the live servers, and the transfers. Transfers need
 * either a column each for sender, receiver and amount, or a transaction column and none for a sender or a receiver.
 */
function isComplete(roles: readonly Role[]): boolean {
  if (!hasOne(roles, 'set') || !roles.includes('live')) return false;
  if (isFlat(roles)) return true;
  return roles.includes('transaction') && !roles.includes('from') && !roles.includes('to');
}

/**
 * Marks redundant columns as `unknown`, so that they are ignored. In `Set,Txn,From,To,Amount,Live`, Txn only labels the
 * transfer. In `Set,Transactions,Sum,Live,Notes`, Sum is a total.
 */
function withoutRedundantColumns(roles: readonly Role[]): Role[] {
  const redundant = isFlat(roles) ? 'transaction' : 'amount';
  return roles.map((role) => (role === redundant ? 'unknown' : role));
}

/** Whether sender, receiver and amount have one column each. */
function isFlat(roles: readonly Role[]): boolean {
  return hasOne(roles, 'from') && hasOne(roles, 'to') && hasOne(roles, 'amount');
}

function hasOne(roles: readonly Role[], wanted: Role): boolean {
  return roles.filter((role) => role === wanted).length === 1;
}

function swapsParties(roles: readonly Role[]): boolean {
  return roles[1] === 'to' || roles[2] === 'from';
}

/** Whether one heading names the receiver before the sender, as `Transfer (to, from, amount)` does. */
function putsReceiverFirst(name: string): boolean {
  return roleOf(name) === 'transaction' ? reversesTransaction(name) : hasReversedGroup(name);
}

/**
 * Throws `SynodError` `invalid_argument` if a row above data that is read by position puts the receiver first.
 *
 * @param isHeading - The row is taken for the headings of the columns, and not for a title or a comment.
 */
export function refuseReversedParties(record: CsvRecord, isHeading: boolean): void {
  const names = namesIn(record);
  while (names.at(-1) === '') names.pop();
  // The set may have no heading, and a spreadsheet may begin with empty columns.
  const firstNamed = names.findIndex((name) => name !== '');
  const isReversed =
    hasReversedGroup(record.cells.join()) ||
    headingsReverseParties(names.slice(firstNamed), isHeading) ||
    (firstNamed > 0 && headingsReverseParties(names.slice(firstNamed - 1), false));
  if (!isReversed) return;
  const advice =
    'name the columns Set, Receiver, Sender, Amount, Live Servers if the second party pays, ' +
    'or Set, Sender, Receiver, Amount, Live Servers if the first one does. In one cell, write (sender, receiver, amount)';
  throw refusal([`line ${record.line}: this heading puts the receiver before the sender: ${advice}`]);
}

const meanings: Readonly<Partial<Record<Role, string>>> = {
  set: 'the set',
  from: 'the sender',
  to: 'the receiver',
  amount: 'the amount',
  live: 'the live servers',
};

/**
 * Says how each column was read whose heading does not name its role. Returns undefined if there is no such column.
 *
 * @param rolesByName - The result of `readHeader`, which is undefined if the rows were read by position.
 */
export function noteOnUnknownNames(header: CsvRecord, rolesByName: readonly Role[] | undefined): string | undefined {
  const names = namesIn(header);
  const roles = rolesByName ?? rolesByPosition(names);
  const readings = roles.flatMap((role, column) => {
    const name = names[column]!;
    const isAssumed = name !== '' && !isIgnored(role) && roleOf(name) !== role;
    return isAssumed ? [`${quote(name)} as ${meanings[role]}`] : [];
  });
  if (readings.length === 0) return undefined;
  return `line ${header.line}: unknown column names, read by position: ${readings.join(', ')}`;
}

/**
 * Returns the role that each column has when rows are read by position. The header must name the transactions, the
 * sender or the receiver, from whose column the others are located.
 */
function rolesByPosition(names: readonly string[]): Role[] {
  const known = names.map(roleOf);
  if (known.includes('transaction')) return assignRoles(names);
  const setColumn = known.includes('from') ? known.indexOf('from') - 1 : known.indexOf('to') - 2;
  const flat: readonly Role[] = ['set', 'from', 'to', 'amount'];
  return names.map((_, column) => (column < setColumn ? 'unknown' : (flat[column - setColumn] ?? 'live')));
}

/** Whether a row names at least two kinds of column. */
export function namesColumns(record: CsvRecord): boolean {
  const roles = new Set(namesIn(record).map(roleOf));
  roles.delete('unknown');
  return roles.size >= 2;
}

/** Whether a header names the transactions, or their sender or receiver. */
export function namesTransfers(header: CsvRecord): boolean {
  const roles = namesIn(header).map(roleOf);
  return roles.some((role) => role === 'transaction' || role === 'from' || role === 'to');
}

/** Whether rows that are valid in the default order would mean something else under this header. */
export function contradictsPositions(header: CsvRecord): boolean {
  const names = namesIn(header);
  const roles = names.map(roleOf);
  const swapsNumbers = roles[0] === 'amount' || roles[3] === 'set';
  return swapsParties(roles) || swapsNumbers || names.some(putsReceiverFirst);
}

function namesIn({ cells }: CsvRecord): string[] {
  return regroup(cells, { joinsTransfers: false });
}
