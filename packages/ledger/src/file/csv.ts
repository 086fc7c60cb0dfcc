import { CsvError, parse } from 'csv-parse/sync';
import { refusal, type Problems } from './problems.js';

/** The cells of one row. */
export interface CsvRecord {
  /** The physical line where the row begins, from 1. */
  readonly line: number;
  readonly cells: readonly string[];
}

/** Limits how often parsing resumes after a row with broken quotes, because each time rereads the rest of the file. */
const resumptionsAtMost = 20;
const maxLines = 4_000_000;
const maxLineLength = 16_000_000;

/**
 * Splits a file into rows and cells, and leaves out blank rows. A row with unbalanced quotes is reported at its first
 * line. Parsing resumes at the next line, so that an unclosed quote does not hide later mistakes.
 */
export function readRecords(text: string, problems: Problems): CsvRecord[] {
  const records: CsvRecord[] = [];
  checkLimits(text);
  // Spreadsheets leave no-break spaces and a byte order mark where people see a space or nothing.
  let rest = text
    .replace(/\r\n?/g, '\n')
    .replace(/[^\S\n\t ]/g, ' ')
    .replace(/\u200b/g, '');
  const declared = /^ *"?sep=([,;|\t])"?[,;\t ]*$/im.exec(rest.slice(0, 100).split('\n', 1)[0]!);
  if (declared) rest = rest.slice(declared[0].length);
  if (/[“”„#]|\/\//.test(rest)) rest = straightenQuotes(rest);
  const separator = declared?.[1] ?? separatorOf(rest);
  // Replace tabs with spaces, except for those that separate the cells of a tab-separated file.
  rest =
    separator === '\t'
      ? rest.replace(/\([^()\n]*\)|\[[^[\]\n]*\]/g, (list) => (list.includes(',') ? list.replaceAll('\t', ' ') : list))
      : rest.replaceAll('\t', ' ');
  rest = rest.replace(/ {2,}/g, ' ');
  let first = 1;
  for (let resumption = 0; resumption <= resumptionsAtMost; resumption++) {
    const bad = readUntilBad(rest, separator, first, records);
    if (bad === undefined) return records;
    problems.add(bad, 'a quote is unclosed or inside a cell: quote whole cells, as in 1,"(S1, S3, 45)","[S1, S2, S3]"');
    rest = afterLines(rest, bad - first + 1);
    first = bad + 1;
  }
  problems.add(first, 'too many rows with broken quotes: the rest of the file was not read');
  return records;
}

function checkLimits(text: string): void {
  const ends = /\r\n?|\n|$/g;
  for (let line = 1, start = 0; start < text.length; line++, start = ends.lastIndex) {
    if (line > maxLines) throw refusal([`the file has more than the limit of ${maxLines} lines`]);
    if (ends.exec(text)!.index - start > maxLineLength) {
      throw refusal([`line ${line}: is longer than the limit of ${maxLineLength} characters`]);
    }
  }
}

/** Outside of quoted cells: curly quotes around a cell become straight, and comments lose their quotes. */
function straightenQuotes(text: string): string {
  return text.replace(
    /^ *(?:#(?!\d)|\/\/).*|"[^"]*"|[“”„](?<=(?:^|[,;|\t]) *.)([^"“”„]*)[“”](?= *(?:[,;|\t]|$))/gm,
    (found, cell: string | undefined) => {
      if (cell !== undefined) return `"${cell}"`;
      return found.startsWith('"') ? found : found.replaceAll('"', '');
    },
  );
}

/**
 * The separator of a whole file: the one that follows the set numbers. If rows begin with something else, it is the one
 * that is most frequent outside of quotes, transactions and lists.
 */
function separatorOf(text: string): string {
  const separators = [',', ';', '|', '\t'];
  const afterSet = separators.find((one) => new RegExp(`^[ \t"]*\\d+(\\.0+)?[ \t"]*[${one}]`, 'm').test(text));
  const bare = text.slice(0, 65_536).replace(/"[^"]*"|\([^()]*\)(; *(?=\())?|\[[^[\]]*\]/g, '');
  const count = (one: string): number => bare.split(one).length;
  return afterSet ?? separators.reduce((best, one) => (count(one) > count(best) ? one : best));
}

/** Appends rows to `records`; returns the line of the first that cannot be split, or undefined at the end. */
function readUntilBad(text: string, delimiter: string, firstLine: number, records: CsvRecord[]): number | undefined {
  let line = firstLine;
  try {
    parse(text, {
      delimiter,
      recordDelimiter: '\n',
      relaxColumnCount: true,
      trim: true,
      onRecord: (cells: string[], { lines }) => {
        if (cells.some((cell) => cell.trim() !== '')) records.push({ line, cells });
        line = firstLine + lines; // `lines` is the last physical line of this row, in `text`
        return null;
      },
    });
    return undefined;
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    return line;
  }
}

function afterLines(text: string, count: number): string {
  let at = 0;
  for (let i = 0; i < count; i++) {
    const end = text.indexOf('\n', at);
    if (end === -1) return '';
    at = end + 1;
  }
  return text.slice(at);
}
