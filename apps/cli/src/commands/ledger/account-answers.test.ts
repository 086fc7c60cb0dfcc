import { expect, test } from '@jest/globals';
import { csvRow } from './account-answers.js';
import { Zone } from './iso-date.js';

const separators = [',', ';', '\t', '|', ':', ' '];

function rowWith(text: string): string {
  return csvRow({ number: 1, height: 1, id: text, other: text, amount: 5n, balance: 5n, memo: text }, new Zone('UTC'));
}

/** Splits as a spreadsheet does: a quote counts only at the start of a cell, and text after the closing one is kept. */
function cellsOf(row: string, separator: string): string[] {
  const cell = new RegExp(`(?:^|[${separator}\\n])(?:"((?:[^"]|"")*)")?([^${separator}\\r\\n]*)`, 'g');
  return Array.from(row.matchAll(cell), ([, quoted = '', rest]) => quoted.replaceAll('""', '"') + rest);
}

test.each(separators)('no text starts a formula in a row that is split at %j', (separator) => {
  const formulas: string[] = [];
  for (const before of ['', 'thanks', '"', '=']) {
    for (const gap of ['', ' ', '"', '""', ' " ', '\t', '\r', '\n', '\u00a0', separator]) {
      for (const sign of '=+-@＝＋－＠') {
        const row = rowWith(`${before}${separator}${gap}${sign}A1${separator}${sign}A2`);
        formulas.push(...cellsOf(row, separator).filter((cell) => /^\s*[=+\-@＝＋－＠]./.test(cell)));
      }
    }
  }
  expect(formulas).toEqual([]);
});

test.each(['rent - May', 'a+b=c', 'cy@example.org', 'one; two, three', 'order 2026-05-01', 'say "hi"'])(
  'the harmless text %j is not changed',
  (text) => {
    expect(cellsOf(rowWith(text), ',').slice(0, 7)).toEqual(['1', '1', text, text, '5', '5', text]);
  },
);
