import type { CsvRecord } from './csv.js';
import type { Names } from './names.js';
import { Problems, quote } from './problems.js';
import { readSetRow } from './row.js';

/** What a header may call each column, in the default order of the columns. */
const spellings = {
  set: /^(transactions? |test )?(sets?|batch|round)( ?(number|num|no|nr|id))?$/,
  transaction: /^(transactions?|transfers?|txn?s?)( ?\d+)?$/,
  from: /^(from|sender|sending|source|src|payer|origin|debit|(paid|sent) (by|from))( ?(account|client|server|node|id|name))*$/,
  to: /^(to|rec(ei|ie)ver|receiving|recipient|destination|dest|dst|target|payee|beneficiary|credit|(paid|sent) to)( ?(account|client|server|node|id|name))*$/,
  amount: /^(transaction |transfer )?(amount|amt|value|sum|units)$/,
  live: /^(list of )?((live|alive|active|available)( ?(servers?|nodes?|list))*|servers?|nodes?)( ?\d+)?$/,
  note: /^(notes?|comments?|remarks?|description|memo|expected.*)$/,
} as const;

type Role = keyof typeof spellings;
const roles = Object.keys(spellings) as Role[];

/** Text that has the form `(from, to, 45)`. */
export const transferPattern = /\([^(),]*,[^(),]*,\s*[-+]?\d[^()]*\)/;

/** Whether a row names at least two kinds of column. */
export function namesColumns({ cells }: CsvRecord): boolean {
  return new Set(regroup(cells, false).flatMap((cell) => roleOf(cell) ?? [])).size > 1;
}

/** Whether a header names the transactions, or their sender or receiver. */
export function namesTransfers({ cells }: CsvRecord): boolean {
  return regroup(cells, false)
    .map(roleOf)
    .some((role) => role === 'transaction' || role === 'from' || role === 'to');
}

/** Whether rows that are valid in the default order would mean something else under this header. */
export function contradictsPositions({ cells }: CsvRecord): boolean {
  const names = regroup(cells, false);
  const found = names.map(roleOf);
  const isSwapped = found[1] === 'to' || found[2] === 'from' || found[0] === 'amount' || found[3] === 'set';
  return isSwapped || names.some(putsReceiverFirst);
}

/** Whether a column is called like `Transfer (to, from, amount)`. */
function putsReceiverFirst(name: string): boolean {
  const parts = /\(([^()]*)\)/.exec(name)?.[1]?.split(',').map(roleOf) ?? [];
  return parts.length === 3 && (parts[0] === 'to' || parts[1] === 'from');
}

/** The columns of a file whose header changes their order or adds others. */
export class Columns {
  /** By column; undefined: a column with an unknown name. It is ignored, like a note. */
  readonly #roles: readonly (Role | undefined)[];
  /** Whether the header agrees with reading a row by position. */
  readonly #allowsPositions: boolean;
  readonly #servers: Names;
  readonly #accounts: Names;

  private constructor(found: readonly (Role | undefined)[], servers: Names, accounts: Names) {
    this.#roles = found;
    this.#allowsPositions = found[0] === 'set' && found[1] !== undefined && isDefaultOrder(found);
    this.#servers = servers;
    this.#accounts = accounts;
  }

  /** Undefined if the rows are read by position, or after the header was refused. */
  static of({ line, cells }: CsvRecord, servers: Names, accounts: Names, problems: Problems): Columns | undefined {
    const names = regroup(cells, false);
    while (names.at(-1) === '') names.pop();
    for (const name of names.filter(putsReceiverFirst)) {
      problems.add(line, `${quote(name)} puts the receiver first: write transactions as (sender, receiver, amount)`);
    }
    const found = names.map(roleOf);
    const count = (role: Role): number => found.filter((one) => one === role).length;
    // In `Set,Server,Receiver,Amount,Live`, the first of the two is no live list.
    if (found[1] === 'live' && found.lastIndexOf('live') > found.indexOf('amount') && found[3] === 'amount')
      found[1] = undefined;
    // Under other names, the first column is the set and those after the transaction are the live servers.
    if (count('set') === 0) found[0] ??= 'set';
    if (count('live') === 0) {
      const last = found.findLastIndex((role) => role !== undefined && role !== 'note');
      for (let i = last + 1; i < found.length; i++) found[i] ??= 'live';
    }
    const isFlat = count('from') === 1 && count('to') === 1 && count('amount') === 1;
    const isInOrder = isDefaultOrder(found);
    const hasExtras = found.some((role, i) => role === 'note' || (role === undefined && (i === 0 || names[i] !== '')));
    if (isInOrder && !hasExtras && !(isFlat && count('transaction') > 0)) return undefined;
    const hasParts = count('from') + count('to') > 0;
    if (count('set') === 1 && count('live') > 0 && (isFlat || (count('transaction') > 0 && !hasParts))) {
      const used = found.map((role) => (role === (isFlat ? 'transaction' : 'amount') ? undefined : role));
      return new Columns(used, servers, accounts);
    }
    const first = names.findIndex((name) => name !== '');
    if (!isInOrder || found[first + 1] === 'to' || found[first + 2] === 'from') {
      problems.add(
        line,
        'the header does not say which column is which: name them Set, Transactions, Live Servers or Set, Sender, Receiver, Amount, Live Servers',
      );
    }
    return undefined;
  }

  /** The row in the default order, without ignored columns. `isCommand`: whether a cell begins with a menu command. */
  arrange(record: CsvRecord, isCommand: (cell: string) => boolean, problems: Problems): CsvRecord {
    const { line } = record;
    const cells = regroup(record.cells, this.#roles.indexOf('transaction') === this.#roles.lastIndexOf('transaction'));
    const found = this.#rolesIn(cells);
    const isIgnored = (i: number): boolean => found[i] === undefined || found[i] === 'note';
    const of = (role: Role): string[] => cells.filter((cell, i) => found[i] === role && cell !== '');
    const isName = (cell: string): boolean => this.#servers.has(cell) || this.#accounts.has(cell);

    const command = cells.findIndex((cell, i) => (i === 0 || !isIgnored(i)) && isCommand(cell) && !isName(cell));
    if (command !== -1 && (!isIgnored(command) || of('transaction').length + of('amount').length === 0)) {
      const rest = cells.filter((cell, i) => i > command && !cell.startsWith('[') && (!isIgnored(i) || isName(cell)));
      const set = of('set').filter((cell) => /^\d/.test(cell));
      const live = of('live').filter((cell) => cell.startsWith('['));
      return { line, cells: [...set, cells[command]!, ...rest.filter((cell) => !set.includes(cell)), ...live] };
    }

    const parts = [of('from'), of('to'), of('amount')].map((part) => part.join());
    const isPlain = parts.some((part) => part !== '') && !parts.some((part) => part.startsWith('('));
    const transfers = isPlain ? `(${parts.join()})` : [...of('transaction'), ...parts].filter(Boolean).join();
    const stray = cells.find(
      (cell, i) => isIgnored(i) && (found[i] !== 'note' || transfers === '') && transferPattern.test(cell),
    );
    const live = of('live').join();
    const arranged = {
      line,
      cells: [of('set').join(), transfers, live === '' || live.includes('[') ? live : `[${live}]`],
    };
    // A row may have another form than its header shows, such as the flat one.
    if (this.#allowsPositions && !this.#isValid(arranged) && this.#isValid(record)) return record;
    if (stray !== undefined) problems.add(line, `${quote(stray)} is not in the column of the transactions`);
    return arranged;
  }

  #isValid(record: CsvRecord): boolean {
    const problems = new Problems();
    const row = readSetRow(record, problems);
    if (!row || !problems.isEmpty) return false;
    const areKnown = row.transfers.every(({ from, to }) => this.#accounts.has(from) && this.#accounts.has(to));
    return areKnown && (row.live ?? []).every((server) => this.#servers.has(server));
  }

  /** A live list without brackets or quotes spreads over several cells, and moves the columns after it. */
  #rolesIn(cells: readonly string[]): readonly (Role | undefined)[] {
    const after = this.#roles.lastIndexOf('live') + 1;
    const later = this.#roles.slice(after);
    let end = after;
    if (later.length === 0) end = Math.max(after, cells.length);
    else if (this.#servers.has(cells[after - 1] ?? '')) {
      const isNeeded = later.some((role) => role !== undefined && role !== 'note');
      const most = isNeeded ? cells.length - later.length : cells.length;
      const surplus = cells.findLastIndex((cell) => cell !== '') + 1 - later.length;
      while (end < most && (end < surplus || this.#servers.has(cells[end]!))) end++;
    }
    return this.#roles.slice(0, after).concat(Array<Role>(end - after).fill('live'), later);
  }
}

function isDefaultOrder(found: readonly (Role | undefined)[]): boolean {
  const ranks = found.flatMap((role) => (role && role !== 'note' ? roles.indexOf(role) : []));
  return ranks.every((rank, i) => i === 0 || rank >= ranks[i - 1]!);
}

function roleOf(name: string): Role | undefined {
  const words = name
    .slice(0, 100)
    .toLowerCase()
    .replace(/(?<=\w.*)[([].*/s, '')
    .replace(/[^a-z\d]+/g, ' ')
    .trim();
  return roles.find((role) => spellings[role].test(words));
}

/** Joins cells that were split inside parentheses or brackets; with `joinsTransfers` also transfers that are adjacent. */
function regroup(cells: readonly string[], joinsTransfers: boolean): string[] {
  const groups: string[] = [];
  let isOpen = false;
  let wasTransfer = false;
  for (const written of cells) {
    const cell = written.trim();
    if (isOpen || (joinsTransfers && wasTransfer && cell.startsWith('('))) groups[groups.length - 1] += `,${cell}`;
    else groups.push(cell);
    const opens = Math.max(cell.lastIndexOf('('), cell.lastIndexOf('['));
    const closes = Math.max(cell.lastIndexOf(')'), cell.lastIndexOf(']'));
    if (opens !== closes) isOpen = opens > closes && (isOpen || /^[([]/.test(cell) || roleOf(cell) !== undefined);
    wasTransfer = cell.endsWith(')') && (cell.startsWith('(') || opens === -1);
  }
  return groups;
}
