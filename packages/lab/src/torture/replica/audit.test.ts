import { expect, test } from '@jest/globals';
import { applyLogLine, audit, type Applied, type WriteOutcome } from './audit.js';
import type { StoreState } from './key-value-store.js';

const a = { server: 'S1', value: 'a', count: 1, digest: 'd1' };
const b = { server: 'S1', value: 'b', count: 2, digest: 'd2' };
const final = { count: 2, digest: 'd2', values: { k: 'b' } };

interface Run {
  log?: Applied[];
  writes?: Record<string, WriteOutcome>;
  states?: Record<string, StoreState>;
}

function problemsOf({ log = [a, b], writes = {}, states = {} }: Run, torn = '') {
  const lines = (torn + log.map(applyLogLine).join('')).split('\n');
  return audit(lines, new Map(Object.entries(writes)), new Map(Object.entries(states)));
}

test('replays, torn lines, repeats with the first result and unknown outcomes are no problem', async () => {
  const run = {
    log: [a, b, a, { ...b, server: 'S2' }],
    writes: { a: { receipts: [a, a] }, b: { receipts: [] }, c: { receipts: [] }, d: { receipts: [], refusal: 'no' } },
    states: { S1: final, S2: final },
  };
  expect(await problemsOf(run, applyLogLine(a).slice(0, -3))).toEqual([]);
});

test.each<[string, Run]>([
  ['servers diverged', { log: [a, b, { ...b, server: 'S2', value: 'c', digest: 'other' }] }],
  ['applied twice', { log: [a, { ...b, value: 'a' }] }],
  ['applied although refused', { writes: { a: { receipts: [], refusal: 'no_quorum' } } }],
  ['acknowledged but never applied', { writes: { c: { receipts: [b] } } }],
  ['wrong result', { writes: { a: { receipts: [a, b] } } }],
  ['wrong final state', { states: { S1: { count: 1, digest: 'd1', values: { k: 'a' } } } }],
  ['wrong final state', { states: { S1: final, S2: { ...final, values: {} } } }],
])('reports "%s" (%#)', async (kind, run) => {
  expect(await problemsOf(run)).toEqual([expect.stringMatching(`^${kind}: `)]);
});
