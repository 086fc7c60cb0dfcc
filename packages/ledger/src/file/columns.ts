// Reorders the cells of a transaction file whose header defines its own columns. Each row is put into the default order
// (set, transactions, live servers), so that one row parser serves all files.
import { isDefaultOrder, isIgnored, regroup, type Role } from './column-names.js';
import type { CsvRecord } from './csv.js';
import type { Names } from './names.js';
import { Problems, quote } from './problems.js';
import { readSetRow } from './row.js';

/** Text that has the form `(from, to, 45)`. */
export const transferPattern = /\([^(),]*,[^(),]*,\s*[-+]?\d[^()]*\)/;

/** A cell, with the role of the column in which it stands. */
interface Cell {
  readonly text: string;
  readonly role: Role;
}

/** The columns of a file whose header changes their order or adds others. */
export class Columns {
  readonly #roles: readonly Role[];
  /**
   * Whether the header begins with the set and a known column, and has the default order, so that a row may also be
   * read by the positions of its cells.
   */
  readonly #allowsPositions: boolean;
  readonly #servers: Names;
  readonly #accounts: Names;

  constructor(roles: readonly Role[], servers: Names, accounts: Names) {
    this.#roles = roles;
    this.#allowsPositions = roles[0] === 'set' && roles[1] !== 'unknown' && isDefaultOrder(roles);
    this.#servers = servers;
    this.#accounts = accounts;
  }

  /**
   * The row in the default order, without ignored columns. The first rule that applies decides. The examples stand under the
   * header `Set,Transactions,Live,Notes`.
   *
   * @param isCommand - Whether a cell begins with a menu command.
   */
  arrange(record: CsvRecord, isCommand: (cell: string) => boolean, problems: Problems): CsvRecord {
    const { line } = record;
    const cells = this.#cellsOf(record);

    // 1. Command: a menu command may stand in any column that is used, or in the first.
    //    `,PrintBalance,S1,a check`
    const commandColumn = this.#commandColumn(cells, isCommand);
    if (commandColumn !== undefined) return { line, cells: this.#arrangeCommand(cells, commandColumn) };

    // 2. By position: if the header has the default order, a row that is valid only as written is left unchanged.
    //    `1,S1,S2,5,S1,S2,S3`
    const transfers = transfersIn(cells);
    const arranged = { line, cells: [textsOf(cells, 'set').join(), transfers, liveListIn(cells)] };
    if (this.#allowsPositions && !this.#isValid(arranged) && this.#isValid(record)) return record;

    // 3. Stray transfer: a transfer in an ignored column would be silently lost, so the row is refused. The exception
    //    is a note that quotes a transfer, in a row that also has a real one.
    //    `,,,"(S1, S2, 5)"`
    const suspects = cells.filter(({ role }) => role === 'unknown' || (role === 'note' && transfers === ''));
    const stray = suspects.find(({ text }) => transferPattern.test(text));
    if (stray) problems.add(line, `${quote(stray.text)} is not in the column of the transactions`);

    // 4. By name: each part comes from its column.
    //    `1,"(S1, S2, 5)","[S1, S2, S3]",the rent`
    return arranged;
  }

  #cellsOf(record: CsvRecord): Cell[] {
    const roles = this.#roles;
    const hasColumnPerTransfer = roles.indexOf('transaction') !== roles.lastIndexOf('transaction');
    const texts = regroup(record.cells, { joinsTransfers: !hasColumnPerTransfer });
    const afterList = roles.lastIndexOf('live') + 1;
    const spread = this.#endOfLiveList(texts, afterList) - afterList;
    const shifted = roles.slice(0, afterList).concat(Array<Role>(spread).fill('live'), roles.slice(afterList));
    return texts.map((text, column) => ({ text, role: shifted[column] ?? 'unknown' }));
  }

  /**
   * Returns the index of the first cell after the list of live servers. A list without brackets or quotes spreads over
   * several cells, and shifts the later columns. `afterList` is the index that the header gives that cell.
   */
  #endOfLiveList(texts: readonly string[], afterList: number): number {
    const laterRoles = this.#roles.slice(afterList);
    // If the list is the last column, it takes the rest of the row.
    if (laterRoles.length === 0) return Math.max(afterList, texts.length);
    // The list can span several cells only if it begins with a server's name without a bracket.
    if (!this.#servers.has(texts[afterList - 1] ?? '')) return afterList;
    // The list takes all surplus cells of the row, so that a misspelt server is refused and not taken for a note.
    const filledLength = texts.findLastIndex((text) => text !== '') + 1;
    let end = Math.max(afterList, filledLength - laterRoles.length);
    // The list also takes further cells that name servers. It leaves one cell per later column, unless all are ignored.
    const limit = laterRoles.every(isIgnored) ? texts.length : texts.length - laterRoles.length;
    while (end < limit && this.#servers.has(texts[end]!)) end++;
    return end;
  }

  #commandColumn(cells: readonly Cell[], isCommand: (cell: string) => boolean): number | undefined {
    for (const [column, { text, role }] of cells.entries()) {
      if (column > 0 && isIgnored(role)) continue;
      // If an account or a server has the same name as a command, the cell is read as that name.
      if (!isCommand(text) || this.#isName(text)) continue;
      // Beside a transfer, an ignored first column holds a remark, whatever its first word is.
      const hasTransfer = textsOf(cells, 'transaction').length > 0 || textsOf(cells, 'amount').length > 0;
      return isIgnored(role) && hasTransfer ? undefined : column;
    }
    return undefined;
  }

  /** Returns the cells of a command row in the default order: set number, command, arguments, live servers. */
  #arrangeCommand(cells: readonly Cell[], commandColumn: number): string[] {
    const set = textsOf(cells, 'set').filter((text) => /^\d/.test(text));
    const live = textsOf(cells, 'live').filter((text) => text.startsWith('['));
    const isArgument = ({ text, role }: Cell): boolean => {
      if (text.startsWith('[') || set.includes(text)) return false;
      return !isIgnored(role) || this.#isName(text);
    };
    const commandArguments = cells.slice(commandColumn + 1).filter(isArgument);
    return [...set, cells[commandColumn]!.text, ...commandArguments.map(({ text }) => text), ...live];
  }

  #isName(text: string): boolean {
    return this.#servers.has(text) || this.#accounts.has(text);
  }

  #isValid(record: CsvRecord): boolean {
    const problems = new Problems();
    const row = readSetRow(record, problems);
    if (!row || !problems.isEmpty) return false;
    const areKnown = row.transfers.every(({ from, to }) => this.#accounts.has(from) && this.#accounts.has(to));
    return areKnown && (row.live ?? []).every((server) => this.#servers.has(server));
  }
}

/** The cells of one role that are not empty. */
function textsOf(cells: readonly Cell[], wanted: Role): string[] {
  return cells.filter(({ text, role }) => role === wanted && text !== '').map(({ text }) => text);
}

/** The transfers of a row, each in parentheses. */
function transfersIn(cells: readonly Cell[]): string {
  const parts = [textsOf(cells, 'from').join(), textsOf(cells, 'to').join(), textsOf(cells, 'amount').join()];
  const filled = parts.filter((part) => part !== '');
  // A row may have a whole transfer where its header has only the sender.
  const areBare = filled.length > 0 && !filled.some((part) => part.startsWith('('));
  if (areBare) return `(${parts.join()})`;
  return [...textsOf(cells, 'transaction'), ...filled].join();
}

/** Returns a row's list of live servers in brackets, or an empty string if the row has none. */
function liveListIn(cells: readonly Cell[]): string {
  const list = textsOf(cells, 'live').join();
  return list === '' || list.includes('[') ? list : `[${list}]`;
}
