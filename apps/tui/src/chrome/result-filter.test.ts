import { expect, test } from '@jest/globals';
import { linesWith } from './result-filter.js';

const blocksOf = (server: string) => [
  `${server}: 2 blocks`,
  '  block 1  ballot (1,S1)  proposer S1  hash aaaa…  2 transfers',
  '    S1 #1  S1 → S3: 45  [1-1]',
  '    S2 #1  S2 → S3: 7  [1-2]',
  '  block 2  ballot (2,S2)  proposer S2  hash bbbb…  1 transfer',
  '    S3 #1  S3 → S1: 9  [2-1]',
];
const blocks = [...blocksOf('S1'), ...blocksOf('S2')];
const balances = ['  account  balance  home', '  ann           55  S1', '  bob          100  S2'];
const log = ['S1: 2 transfers in the log, 0 pending', '  1. S1 → S2: 5  [1-1]', '  2. S1 → S3: 7  [1-2]'];
const pick = (lines: readonly string[], ...indexes: number[]) => indexes.map((i) => lines[i]);

test.each(['2-1', '(s3, s1, 9)', 'S3 → S1: 9'])('the transfer %j stays under each server and its block', (filter) => {
  expect(linesWith(blocks, filter)).toEqual(pick(blocks, 0, 4, 5, 6, 10, 11));
});

test('a block that matches keeps its transfers', () => {
  expect(linesWith(blocksOf('S1'), 'block 1')).toEqual(pick(blocks, 0, 1, 2, 3));
});

test('a row keeps the header of its table, and a header that matches brings no row', () => {
  expect(linesWith(balances, 'bob')).toEqual(pick(balances, 0, 2));
  expect(linesWith(balances, 'home')).toEqual(pick(balances, 0));
});

test('the first entry of a log is not taken for a header', () => {
  expect(linesWith(log, '1-2')).toEqual(pick(log, 0, 2));
});

test('in the result of several commands, a row keeps its own command and header, and no other', () => {
  const all = ['PrintBalance all:', ...balances, 'PrintLog all:', ...log];
  expect(linesWith(all, 'ann')).toEqual(pick(all, 0, 1, 2));
  expect(linesWith(all, '1-2')).toEqual(pick(all, 4, 5, 7));
});

test('a filter without a match says so, and an empty one keeps everything', () => {
  expect(linesWith(blocks, 'nobody')).toEqual(['No matching lines.']);
  expect(linesWith(blocks, ' ')).toEqual(blocks);
});

test('an amount is not found in a hash, but a hash is', () => {
  const block = ['  block 4  ballot (4,S5)  proposer S5  hash a2a06871c0c8da16…  1 transfer'];
  expect(linesWith(block, '71')).toEqual(['No matching lines.']);
  expect(linesWith(block, 'a2a06')).toEqual(block);
});
