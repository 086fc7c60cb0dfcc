import { namesColumns, transferPattern } from './columns.js';
import type { CsvRecord } from './csv.js';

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
        const words = text.split(/[^\p{L}\p{M}\p{N}_]+/u);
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
