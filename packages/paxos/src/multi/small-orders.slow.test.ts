// The search of Multi-Paxos that the README runs. orders.slow.test.ts has the others.
import { expect, test } from '@jest/globals';
import type { Script } from '../../../simulator/test/order-search/model.js';
import { hasBlocks, search } from '../../test/multi/searches.js';

test('every order of messages keeps the relations of Multi-Paxos with two rivals', () => {
  const rival = { campaign: 1, append: 1 };
  const workload = { S1: rival, S2: rival, S3: {} };
  const opening = (script: Script) => {
    for (const server of ['S1', 'S2']) script.call(server, 'campaign');
    script.call('S1', 'append');
  };
  expect(search('two rivals that each append', { workload, opening, goal: hasBlocks(2) })).toBe(true);
}, 300_000);
