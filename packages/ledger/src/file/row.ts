import type { CsvRecord } from './csv.js';
import { quote, type Problems } from './problems.js';

/** A transfer as the file spells it, before its names and its amount are checked. */
export interface WrittenTransfer {
  readonly line: number;
  readonly from: string;
  readonly to: string;
  readonly amount: string;
}

/** One row of a set, its names and numbers still as written. */
export interface SetRow {
  readonly line: number;
  /** The set number, or an empty string if the row has none. Such a row continues the set of the previous row. */
  readonly set: string;
  readonly transfers: readonly WrittenTransfer[];
  /** The names of the live servers, or undefined if this row lists none. */
  readonly live: readonly string[] | undefined;
}

const shape = 'write 1,"(S1, S3, 45)","[S1, S2, S3]" or 1,S1,S3,45,S1,S2,S3';

/**
 * Reads one row that is not blank, a header or a command. Adds what cannot be read to `problems`. Returns the readable
 * parts, so that they are checked too, or undefined if there are none.
 *
 * The cells are parsed as one text, joined by commas. CSV splits `1,(S1,S3,45),[S1,S2]` at every comma, but it then
 * equals its quoted form, because only parentheses and brackets delimit its parts.
 */
export function readSetRow({ line, cells }: CsvRecord, problems: Problems): SetRow | undefined {
  const text = cells.join(',');
  const open = text.indexOf('(');
  if (open === -1 && /\D/.test(cells[2] ?? '') && /^\d+(,\d+)+$/.test(cells[3] ?? '')) {
    problems.add(line, `amount ${quote(cells[3]!)} has a comma: write a whole number using digits only`);
    return readFlatRow(cells.with(3, '1').join(','), line, problems);
  }
  if (open === -1) return readFlatRow(text, line, problems);
  const bracket = text.indexOf('[', open);
  const close = bracket === -1 ? text.lastIndexOf(')') + 1 || text.length : bracket;
  return {
    line,
    set: readSet(text.slice(0, open).replace(/^[\s,]+|(?<![\s,])[\s,]+$/g, ''), line, problems),
    transfers: readParenthesised(text.slice(open, close), line + newlines(text, 0, open), problems),
    live: readLive(text.slice(close), line, problems),
  };
}

/** Parses a row without parentheses: `set,from,to,amount,live,…`, or `set,,[live]` for a set without transfers. */
function readFlatRow(text: string, line: number, problems: Problems): SetRow | undefined {
  const bracket = text.indexOf('[');
  const cells = (bracket === -1 ? text : text.slice(0, bracket)).split(',').map((cell) => cell.trim());
  const [set = '', from = '', to = '', amount = '', ...names] = cells;
  const transfer = from !== '' && to !== '' && amount !== '';
  const movesNothing = bracket !== -1 && from + to + amount === '';
  if (!transfer && !movesNothing) {
    problems.add(line, `cannot parse this row: ${shape}`);
    if (!isSetNumber(withoutZeroFraction(set))) return undefined;
  }
  return {
    line,
    set: readSet(set, line, problems),
    transfers: transfer ? [{ line, from, to, amount }] : [],
    live: readLive(names.join(',') + (bracket === -1 ? '' : text.slice(bracket)), line, problems),
  };
}

function readSet(written: string, line: number, problems: Problems): string {
  const set = withoutZeroFraction(written.trim());
  if (!isSetNumber(set)) problems.add(line, `set ${quote(set)} is not a whole number: ${shape}`);
  return set;
}

/** Spreadsheets write 45 as `45.0` or `45.00`. `45.000` stays as it is, because it may mean 45 thousand. */
export function withoutZeroFraction(written: string): string {
  return written.replace(/^(\d+)\.00?$/, '$1');
}

function isSetNumber(written: string): boolean {
  return /^\d*$/.test(written);
}

/** Parses transfers of the form `(S1, S3, 45)`, which are separated by line breaks, `;` or `,`. */
function readParenthesised(body: string, line: number, problems: Problems): WrittenTransfer[] {
  const transfers: WrittenTransfer[] = [];
  let at = 0;
  let itsLine = line;
  for (const match of body.matchAll(/\(([^()]*)\)/g)) {
    if (/[^\s;,]/.test(body.slice(at, match.index))) break;
    itsLine += newlines(body, at, match.index);
    at = match.index + match[0].length;
    const parts = match[1]!.split(',');
    if (parts.length === 3) {
      const [from, to, amount] = parts.map((part) => part.trim()) as [string, string, string];
      transfers.push({ line: itsLine, from, to, amount });
    } else {
      problems.add(itsLine, `${quote(match[0])} is not a transaction: write (from, to, amount), as in (S1, S3, 45)`);
    }
    itsLine += newlines(match[0], 0, match[0].length);
  }
  const rest = body.slice(at).search(/[^\s;,]/);
  if (rest !== -1) problems.add(itsLine + newlines(body, at, at + rest), `cannot parse this row: ${shape}`);
  return transfers;
}

/**
 * Parses a list of live servers: `[S1, S2]`, or `S1,S2` with any blank cells ignored. Returns undefined for blank text.
 */
export function readLive(written: string, line: number, problems: Problems): string[] | undefined {
  const text = written.replace(/^[\s,;]+/, '').replace(/(?<![\s,])[\s,]+$/, '');
  if (text === '') return undefined;
  const names = (list: string) => list.split(',').map((name) => name.trim());
  const bracketed = /^\[([^[\]]*)\]$/.exec(text)?.[1];
  if (bracketed !== undefined) return bracketed.trim() === '' ? [] : names(bracketed);
  if (/[[\]]/.test(text)) problems.add(line, `${quote(text)} is not a list of live servers: write [S1, S2, S3]`);
  return names(text.replace(/[[\]]/g, ',')).filter((name) => name !== '');
}

function newlines(text: string, from: number, to: number): number {
  let count = 0;
  for (let at = from; at < to; at++) if (text[at] === '\n') count++;
  return count;
}
