import { expect, test } from '@jest/globals';
import type { Facts } from './facts.js';
import { render } from './render.js';

test('an id that a client chose neither commands the terminal nor forges a line', () => {
  const id = '\u001b]0;owned\u0007\u001b[2J\n\u009b2J';
  const safe = String.raw`"\u001b]0;owned\u0007\u001b[2J\n\u009b2J"`;
  const transfer = { id, from: 'S1', to: 'S3', amount: 45n };
  const entries = [{ owner: 'S1', sequence: 1, value: transfer }];
  const block = { height: 1, previous: '', hash: '', ballot: { round: 3, server: 'S2' }, entries };
  const requests = { count: 1, meanMs: 1, p50Ms: 1, p99Ms: 1, perSecond: 1, recent: [{ id, status: 'local', ms: 1 }] };
  const result = { set: '1', live: [], status: {}, own: {}, map: {}, settled: {}, pending: [id], blocks: {} };
  const of = { server: 'S1', state: 'up' as const };
  const all = [
    { kind: 'logs', servers: [{ ...of, entries, pending: [transfer] }], silent: [] },
    { kind: 'blocks', servers: [{ ...of, blocks: [block], missing: undefined }], silent: [] },
    { kind: 'performance', servers: [{ ...of, requests: 'transfer', report: { methods: [], requests } }], silent: [] },
    { kind: 'set', crashed: [], result, transfers: [], commands: [] },
  ] as unknown as readonly Facts[];
  const lines = all.flatMap((facts) => render(facts, (one) => one));
  expect(lines.filter((line) => line.includes('owned'))).toEqual([
    `  1. S1 → S3: 45  [${safe}]`,
    `  pending: S1 → S3: 45  [${safe}]`,
    `    S1 #1  S1 → S3: 45  [${safe}]`,
    `    ${safe}  local  1.00 ms`,
    `  still pending: ${safe}`,
  ]);
});
