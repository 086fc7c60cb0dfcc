// The example rows of the rules in header.ts and preamble.ts are read as those rules say.
import { expect, test } from '@jest/globals';
import { readHeader } from './header.js';
import { mayBeHeader, readPreamble } from './preamble.js';
import { Problems } from './problems.js';

const row = (text: string) => ({ line: 1, cells: text.split(',') });
const isName = (word: string) => /^S\d$/.test(word);
const isCommand = (cell: string) => /^(PrintBalance|Performance)/.test(cell);

test.each([
  ['Batch,Payer,Payee,Sum,Nodes', 'by position'],
  ['Set,Server,Receiver,Amount,Live', 'by position'],
  ['Step,Transactions,Live', 'by position'],
  ['Set,Transactions,Notes,Up', 'set transaction note live'],
  ['Set,Transactions,,,Live', 'by position'],
  ['Live,Amount,To,From,Date,Set', 'live amount to from unknown set'],
  ['Live,Set,Who,Whom,Amount', 'refused'],
  ['Set,Receiver,Who,Amount,Live', 'refused'],
  ['Set,Who,Whom,Amount,Live', 'by position'],
  ['Set,Txn,From,To,Amount,Live', 'set unknown from to amount live'],
  ['Set,Transactions,Sum,Live,Notes', 'set transaction unknown live note'],
])('the header %s is read as: %s', (text, expected) => {
  const problems = new Problems();
  const reading = readHeader(row(text), problems)?.join(' ') ?? 'by position';
  expect(problems.isEmpty ? reading : 'refused').toBe(expected);
});

test.each([
  ['PrintBalance S1', []],
  ['one,S1,S2,5', []],
  ['Payments of S1', ['above']],
  ['Date,2024-05-01', ['above']],
  ['Set 1,Ann pays Bob 5', ['above']],
  ['Lab 1,Part 2', ['above', 'without']],
  ['Ann pays Bob 5', ['above', 'without']],
  ['Performance of the bank', ['above', 'without', 'below']],
  ['Step,Payment,Up', ['above', 'without', 'below']],
])('the row %s is skipped only %j a header', (text, expected) => {
  const header = row('Set,Transactions,Up');
  const files = { above: [row(text), header], without: [row(text)], below: [header, row(text)] };
  const skipped = Object.entries(files).filter(
    ([, rows]) => readPreamble(rows, isName, isCommand).length === rows.length,
  );
  expect(skipped.map(([place]) => place)).toEqual(expected);
});

test.each([
  ['S1 pays S2', false],
  ['one,S1,S2,five', false],
  ['Set,Live,Transactions', true],
  ['Step,Pay up to 100,Up', true],
  ['Set 1,Ann pays Bob 5,all', false],
  ['first,S1 pays S2,all', false],
  ['Step,Payment (e.g. S1 to S2),Up (any 3 of S1-S5)', true],
])('a second try may skip the first row %s: %s', (text, expected) => {
  expect(mayBeHeader(row(text), isName)).toBe(expected);
});
