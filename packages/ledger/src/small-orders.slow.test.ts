// The search of the bank that the README runs. orders.slow.test.ts has the others.
import { expect, test } from '@jest/globals';
import { search, winnersIn } from '../test/searches.js';

test('every order of messages commits one first block, and makes no money with three ballots of two rivals', () => {
  const histories = search('three ballots of two rivals', { ballots: 3, crashes: 0, alsoArriving: ['refusal'] });
  expect(winnersIn(histories)).toEqual(new Set(['S1', 'S2']));
}, 300_000);
