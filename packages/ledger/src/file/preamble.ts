// Finds the header of a transaction file, and where its data begins. Whatever stands above the data is skipped, so a row that
// could be a mistyped transfer must count as data: it is then refused, and not lost.
import { transferPattern } from './columns.js';
import type { CsvRecord } from './csv.js';
import { namesColumns } from './header.js';

const wordBreak = /[^\p{L}\p{M}\p{N}_]+/u;

/** The titles, comments and header above the first row of data. */
export interface Preamble {
  /** The number of rows above the first row of data. */
  readonly length: number;
  readonly header: CsvRecord | undefined;
}

/** Whether a word is the name of a configured server or account. */
type IsName = (word: string) => boolean;

/**
 * - `skipped`: a comment or a title.
 * - `doubtful`: a title if a header follows it, and otherwise the first row of data.
 * - `header`: it names the columns. Of several, the last one counts.
 * - `commented header`: a comment that names the columns. The first one counts if there is no `header`. It makes no
 *   doubtful row a title.
 * - `data`: it ends the preamble.
 */
type RowKind = 'skipped' | 'doubtful' | 'header' | 'commented header' | 'data';

interface RowContext {
  readonly isName: IsName;
  readonly isCommand: (cell: string) => boolean;
  readonly isBelowHeader: boolean;
}

/** Finds the header and the first row of data. `isCommand` tells whether a cell begins with a menu command. */
export function readPreamble(
  records: readonly CsvRecord[],
  isName: IsName,
  isCommand: RowContext['isCommand'],
): Preamble {
  let header: CsvRecord | undefined;
  let firstDoubtful: number | undefined;
  for (const [row, record] of records.entries()) {
    switch (kindOf(record, { isName, isCommand, isBelowHeader: header !== undefined })) {
      case 'skipped':
        break;
      case 'doubtful':
        firstDoubtful ??= row;
        break;
      case 'header':
        header = record;
        firstDoubtful = undefined;
        break;
      case 'commented header':
        header ??= record;
        break;
      case 'data':
        return { length: firstDoubtful ?? row, header };
    }
  }
  return { length: firstDoubtful ?? records.length, header };
}

/** Classifies a row at the top of a file, ignoring its empty cells. The first rule that applies decides. */
function kindOf(record: CsvRecord, { isName, isCommand, isBelowHeader }: RowContext): RowKind {
  // 1. Comment: it is skipped, unless it names columns.
  //    `# Set,Transactions,Live`
  if (isComment(record)) return namesColumns(record) ? 'commented header' : 'skipped';

  const cells = record.cells.map((cell) => cell.trim()).filter((cell) => cell !== '');
  const first = cells[0]!;
  const text = cells.join();

  // 2. Start of data: the first cell is a number, or opens a transfer or a list.
  //    `1,"(S1, S2, 5)","[S1, S2]"`
  if (/^([([]|[-+]?[\d.]+$)/.test(first)) return 'data';

  // 3. Command: a menu command with at most one more word. `Performance of the bank` is a title.
  //    `PrintBalance S1`
  if (isCommand(first) && first.split(' ').length <= 2) return 'data';

  // 4. Header: the row names at least two kinds of column, and has no server or account as a value.
  //    `Set,Transactions,Up`
  const holdsName = valuesIn(text).some(isName);
  if (namesColumns(record) && !holdsName) return 'header';

  // 5. Transfer: the row has a transfer in parentheses, or several cells with a name and a number among them.
  //    `one,S1,S2,5`
  const words = text.split(wordBreak);
  const mentionsName = holdsName || words.some(isName);
  const numbers = words.filter((word) => /^\d+$/.test(word)).length;
  if (transferPattern.test(text)) return 'data';
  if (cells.length > 1 && mentionsName && numbers > 0) return 'data';

  // 6. Name: the row mentions a server or an account, so it may be a title or a mistyped transfer.
  //    `Payments of S1`
  if (mentionsName) return 'doubtful';

  // 7. Value: one of several cells begins with a digit.
  //    `Date,2024-05-01`
  if (cells.length > 1 && cells.some((cell) => /^\d/.test(cell))) return 'doubtful';

  // 8. Set and amount: several cells hold two numbers, with a digit in the first cell. Labels are exempt: `Lab 1,Part 2`.
  //    `Set 1,Ann pays Bob 5`
  if (cells.length > 1 && numbers > 1 && /\d/.test(first) && !cells.every(isLabel)) return 'doubtful';

  // 9. Number below the header: data is expected there, so any number raises doubt.
  //    `Ann pays Bob 5`
  if (isBelowHeader && numbers > 0) return 'doubtful';

  // 10. Title: anything else, which includes a header with fewer than two known names.
  //    `Step,Payment,Up`
  return 'skipped';
}

/**
 * Whether a file's first row cannot be a mistyped transfer. If so, it may be skipped as a header when a refused file is
 * read again by position. A header may mention names and numbers in remarks and in the heading of the live servers. The
 * first rule that applies decides.
 */
export function mayBeHeader(record: CsvRecord, isName: IsName): boolean {
  const text = record.cells.join();
  const values = valuesIn(text);
  const countNames = (cell: string): number => cell.split(wordBreak).filter(isName).length;

  // 1. One value: a header has several columns.
  //    `S1 pays S2` is not a header.
  if (values.length < 2) return false;

  // 2. Data: the row begins like a transfer, or has a number or a name as a value.
  //    `one,S1,S2,five` is not a header.
  if (/^[\s,]*\(/.test(text)) return false;
  if (values.some((value) => /^\d/.test(value) || isName(value))) return false;

  // 3. Known names: the row names at least two kinds of column.
  //    `Set,Live,Transactions` is a header.
  if (namesColumns(record)) return true;

  // 4. Amount: a number in the transfer's place is harmless only in a row without a set number and without any name.
  //    `Step,Pay up to 100,Up` is a header, and `Set 1,Ann pays Bob 5,all` is not.
  const { set, transfer } = placesIn(text);
  if (transfer.some((cell) => hasNumber(cell) && !isLabel(cell))) return !/\d/.test(set) && countNames(text) === 0;

  // 5. Two parties: the transfer's place has two names in one cell, or two names and a number.
  //    `first,S1 pays S2,all` is not a header.
  if (transfer.some((cell) => countNames(cell) > 1)) return false;
  if (countNames(transfer.join()) > 1 && transfer.some(hasNumber)) return false;

  // 6. Words: anything else.
  //    `Step,Payment (e.g. S1 to S2),Up (any 3 of S1-S5)` is a header.
  return true;
}

/** The cells in which a row of data would have its set and its transfer, without remarks and ranges such as `S1-S5`. */
function placesIn(text: string): { readonly set: string; readonly transfer: readonly string[] } {
  const withoutRemarks = text.replace(/(?<=[^\s,] ?)[([][^()[\]]*[)\]]/g, '');
  const cells = withoutRemarks.split(',');
  // A transfer has up to three cells between the set and the live list. A shorter row may lack either of those.
  const transfer = cells.length < 3 ? cells : cells.slice(1, -1).slice(0, 3);
  const withoutRanges = transfer.map((cell) => cell.replace(/\b\p{L}*\d+[-–]\p{L}*\d+\b/gu, '').trim());
  return { set: cells[0]!, transfer: withoutRanges };
}

/**
 * Whether a row is a comment, which begins with `#` or `//`. `#1` does not count, because it may be meant as a set
 * number. Nor does `#N/A`, `#REF!` or `###` before other filled cells, which spreadsheets write in place of a number.
 */
export function isComment({ cells }: CsvRecord): boolean {
  const first = cells[0]?.trim() ?? '';
  const isErrorValue = /^#([A-Z/0]+[!?]?|#+)$/.test(first) && cells.some((cell, i) => i > 0 && cell.trim() !== '');
  return /^(#(?!\d)|\/\/)/.test(first) && !isErrorValue;
}

/** Whether a cell is one word with an optional number, such as `Part 2`. */
function isLabel(cell: string): boolean {
  return /^\p{L}+ ?\d*$/u.test(cell);
}

function hasNumber(cell: string): boolean {
  return /\b\d+\b/.test(cell);
}

/** Splits a row at commas, semicolons, parentheses and brackets, and returns the parts that are not empty. */
function valuesIn(text: string): string[] {
  const values = text.split(/[,;()[\]]/).map((value) => value.trim());
  return values.filter((value) => value !== '');
}
