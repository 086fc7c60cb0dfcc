// The search of the registers that the README runs. orders.slow.test.ts has the others.
import { expect, test } from '@jest/globals';
import { oneCrash, search, singleWriter } from '../test/searches.js';

test('every order of messages keeps a register linearizable with two writes, three reads and a crash', () => {
  expect(search('two writes, three reads and a crash', 'S1', singleWriter, oneCrash)).toContain('nothing a b');
}, 300_000);
