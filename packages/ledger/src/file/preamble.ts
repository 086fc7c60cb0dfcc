import { namesColumns, transferPattern } from './columns.js';
import type { CsvRecord } from './csv.js';

const wordBreak = /[^\p{L}\p{M}\p{N}_]+/u;

/** The titles, comments and header above the first row of data. */
export interface Preamble {
  /** The number of rows. */
  readonly length: number;
  readonly header: CsvRecord | undefined;
}

/**
 * A row that begins with `#` or `//`. `#1` may be meant as a set number, and spreadsheets write `#N/A`, `#REF!` or `###`
 * in place of one: these are no comments.
 */
export function isComment({ cells }: CsvRecord): boolean {
  const first = cells[0]?.trim() ?? '';
  const isErrorValue = /^#([A-Z/0]+[!?]?|#+)$/.test(first) && cells.some((cell, i) => i > 0 && cell.trim() !== '');
  return /^(#(?!\d)|\/\/)/.test(first) && !isErrorValue;
}

/** One word, with or without a number: `Part 2`. */
function isLabel(cell: string): boolean {
  return /^\p{L}+ ?\d*$/u.test(cell);
}

/**
 * Whether a first row consists of words that cannot be a mistyped transfer. A header may mention names and numbers in
 * remarks and above the live servers, as in `Step,Payment (e.g. S1 to S2),Up (any 3 of S1-S5)`.
 */
export function mayBeHeader(record: CsvRecord, isName: (word: string) => boolean): boolean {
  const text = record.cells.join();
  const parts = text.split(/[,;()[\]]/).flatMap((part) => part.trim() || []);
  if (parts.length < 2 || /^[\s,]*\(/.test(text) || parts.some((part) => /^\d/.test(part) || isName(part)))
    return false;
  if (namesColumns(record)) return true;
  const [set = '', ...others] = text.replace(/(?<=[^\s,] ?)[([][^()[\]]*[)\]]/g, '').split(',');
  const transfer = others.length < 2 ? [set, ...others] : others.slice(0, Math.min(3, others.length - 1));
  const namesIn = (cell: string): number => cell.split(wordBreak).filter(isName).length;
  const withoutRanges = transfer.map((cell) => cell.replace(/\b\p{L}*\d+[-–]\p{L}*\d+\b/gu, '').trim());
  const hasNumber = (cell: string): boolean => /\b\d+\b/.test(cell);
  if (withoutRanges.some((cell) => hasNumber(cell) && !isLabel(cell))) return !/\d/.test(set) && namesIn(text) === 0;
  const mentionsTwo = namesIn(withoutRanges.join()) > 1;
  return !(withoutRanges.some((cell) => namesIn(cell) > 1) || (mentionsTwo && withoutRanges.some(hasNumber)));
}

/**
 * Finds where the data begins. A row that could be a mistyped transfer counts as data, so that it is refused instead
 * of skipped. `isName`: whether a word is a configured name. `isCommand`: whether a cell begins with a menu command.
 */
export function readPreamble(
  records: readonly CsvRecord[],
  isName: (word: string) => boolean,
  isCommand: (cell: string) => boolean,
): Preamble {
  let header: CsvRecord | undefined;
  /** A row that mentions a name is a title only if a header follows it. */
  let doubtful: number | undefined;
  let length = 0;
  for (const record of records) {
    const cells = record.cells.map((cell) => cell.trim()).filter((cell) => cell !== '');
    const text = cells.join();
    if (isComment(record)) {
      if (!header && namesColumns(record)) header = record;
    } else {
      const first = cells[0]!;
      if (/^([([]|[-+]?[\d.]+$)/.test(first) || (isCommand(first) && first.split(' ').length < 3)) break;
      const holdsName = text.split(/[,;()[\]]/).some((part) => isName(part.trim()));
      if (namesColumns(record) && !holdsName) {
        header = record;
        doubtful = undefined;
      } else {
        const words = text.split(wordBreak);
        const mentionsName = holdsName || words.some(isName);
        const numbers = words.filter((word) => /^\d+$/.test(word)).length;
        if (transferPattern.test(text) || (mentionsName && numbers > 0 && cells.length > 1)) break;
        const hasValues =
          cells.length > 1 &&
          (cells.some((cell) => /^\d/.test(cell)) || (numbers > 1 && /\d/.test(first) && !cells.every(isLabel)));
        if (mentionsName || hasValues || (header && numbers > 0)) doubtful ??= length;
      }
    }
    length++;
  }
  return { length: doubtful ?? length, header };
}
