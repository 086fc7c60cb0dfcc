import { compareNatural, type NodeId } from '@synod/kernel';
import type { AccountId } from '../transfer.js';
import { Columns, transferPattern } from './columns.js';
import { readRecords, type CsvRecord } from './csv.js';
import {
  contradictsPositions,
  namesTransfers,
  noteOnUnknownNames,
  readHeader,
  refuseReversedParties,
} from './header.js';
import { CommandReader, menuCommands, type MenuCommand } from './menu-command.js';
import { Names } from './names.js';
import { isComment, mayBeHeader, readPreamble } from './preamble.js';
import { Problems, refusal } from './problems.js';
import { readSetRow } from './row.js';
import { SetReader, type TransactionSet } from './set-reader.js';

/** A parsed transaction file. Its sets are in file order, and a file without rows has none. */
export interface TransactionFile {
  readonly sets: readonly TransactionSet[];
  /**
   * Notes for the user on what the parser had to assume, such as the meaning of unknown columns. Absent if there are
   * none.
   */
  readonly notes?: readonly string[];
}

export interface TransactionFileOptions {
  readonly servers: readonly NodeId[];
  /** Every account and its home. */
  readonly accounts: ReadonlyMap<AccountId, NodeId>;
  /** The menu commands that the file may contain. Default: `menuCommands`. */
  readonly commands?: readonly MenuCommand[];
}

/**
 * Reads a transaction file as a whole. Names are found whatever their case, an exact match first, and are returned
 * as configured; senders and receivers are accounts, live lists name servers.
 *
 * Throws `SynodError` `invalid_argument` if anything in the file is wrong, with up to 20 problems, their lines and what
 * would be right.
 */
export function readTransactionFile(text: string, options: TransactionFileOptions): TransactionFile {
  const problems = new Problems();
  const { servers, accounts, isName, isCommandCell, readSets } = newPass(options);
  const records = readRecords(text, problems);
  const { length, header } = readPreamble(records, isName, isCommandCell);
  const roles = header && readHeader(header, problems);
  const columns = roles && new Columns(roles, servers, accounts);
  const headerText = header?.cells.join();
  const rows = records.slice(length).filter((record) => !isComment(record) && record.cells.join() !== headerText);
  const isData = (cell: string): boolean =>
    /^\s*[([]/.test(cell) ||
    transferPattern.test(cell) ||
    isCommandCell(cell) ||
    cell.split(/[\s,;]+/).some(isName) ||
    isName(cell);
  if (!header && length > 0 && !rows.some(({ cells }) => /^\d/.test(cells[0]!) || cells.some(isData))) {
    problems.throwIfAny();
    throw refusal(['the file contains no transactions: write rows such as 1,"(S1, S3, 45)","[S1, S2, S3]"']);
  }
  const sets = readSets(rows, columns, problems);
  if (!problems.isEmpty) {
    // The header may have been misread, or tabs may have been meant as spaces. So try again with the default order of
    // the columns, and accept the result if every row is then valid.
    let byPosition = readByPosition(text, options);
    if (!byPosition && text.includes('\t')) byPosition = readByPosition(text.replaceAll('\t', ' '), options);
    if (byPosition) return byPosition;
  }
  problems.throwIfAny();
  // If no header was recognised, the last skipped row with at least three cells was probably meant as one.
  const preamble = records.slice(0, length);
  const heading =
    header ??
    preamble.findLast((record) => !isComment(record) && record.cells.filter((cell) => cell.trim() !== '').length >= 3);
  if (!columns) {
    for (const record of preamble) refuseReversedParties(record, record === heading);
  }
  if (!heading) return { sets };
  const note = namesTransfers(heading) ? noteOnUnknownNames(heading, roles) : positionNote(heading);
  return note === undefined ? { sets } : { sets, notes: [note] };
}

/**
 * Skips a file's first row, and reads the others with the default order of the columns. Returns undefined unless the
 * first row can be a header for that order, and all others are valid. May throw as `refuseReversedParties` does.
 */
function readByPosition(text: string, options: TransactionFileOptions): TransactionFile | undefined {
  const problems = new Problems();
  const { commands, isName, readSets } = newPass(options);
  const [first, ...rest] = readRecords(text, problems);
  if (!first || commands.recognises(first) || !mayBeHeader(first, isName) || contradictsPositions(first))
    return undefined;
  const rows = rest.filter((record) => !isComment(record));
  const sets = readSets(rows, undefined, problems);
  if (!problems.isEmpty || sets.length === 0) return undefined;
  refuseReversedParties(first, true);
  return { sets, notes: [positionNote(first)] };
}

/**
 * One pass over a file. Each pass needs its own names: a row with `OpenAccount` adds to `accounts`, and a second pass
 * would otherwise accept that account in earlier rows too.
 */
interface FilePass {
  readonly servers: Names;
  readonly accounts: Names;
  readonly commands: CommandReader;
  readonly isName: (word: string) => boolean;
  readonly isCommandCell: (cell: string) => boolean;
  readonly readSets: (rows: readonly CsvRecord[], columns: Columns | undefined, found: Problems) => TransactionSet[];
}

function newPass(options: TransactionFileOptions): FilePass {
  const servers = new Names('server', options.servers);
  const accounts = new Names('account', options.accounts.keys(), accountsAt(options));
  const everyName = [...options.servers, ...options.accounts.keys()];
  const commands = new CommandReader(options.commands ?? menuCommands, servers, accounts, everyName);
  const isName = (word: string): boolean => servers.has(word) || accounts.has(word);
  const isCommandCell = (cell: string): boolean => commands.isCommand(cell);

  const readSets = (rows: readonly CsvRecord[], columns: Columns | undefined, found: Problems): TransactionSet[] => {
    const sets = new SetReader(servers, accounts, found);
    for (const written of rows) {
      const record = columns && !commands.isAll(written) ? columns.arrange(written, isCommandCell, found) : written;
      if (record.cells.every((cell) => cell === '')) continue;
      const isCommand = commands.recognises(record);
      const row = isCommand ? commands.besides(record, found) : readSetRow(record, found);
      if (row) sets.takeRow(row);
      if (isCommand) sets.takeCommand(record.line, commands.read(record, found));
    }
    return sets.finish();
  };

  return { servers, accounts, commands, isName, isCommandCell, readSets };
}

function positionNote({ line }: CsvRecord): string {
  return `line ${line}: unknown column names, read by position: set, sender, receiver, amount, live servers`;
}

/**
 * Makes the hint for a file that names a server where an account belongs: the hint lists that server's accounts. This
 * happens with files written for a cluster in which each server has one account of its own name.
 */
function accountsAt({ servers, accounts }: TransactionFileOptions): (written: string) => string {
  return (written) => {
    const server = servers.find((id) => id.toLowerCase() === written.toLowerCase());
    if (server === undefined) return '';
    const own = [...accounts].filter(([, home]) => home === server).map(([account]) => account);
    return `${server} is a server, with ${own.length === 0 ? 'no account' : own.sort(compareNatural).join(', ')}`;
  };
}
