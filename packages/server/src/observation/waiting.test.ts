import { expect, test } from '@jest/globals';
import type { HistoryClaim } from '@synod/kernel';
import { explainWait } from './waiting.js';

test.each([
  ['a new disk whose peers are all linked', ['disk'], [], true],
  ['a new disk that misses a peer', ['disk'], ['S3'], true],
  ['a first start', [], ['S3'], false],
])('a possible cause is named only in a cluster that has served: %s', (_, founding, missing, isNamed) => {
  const claims = new Map([['S2', { founding } as Partial<HistoryClaim> as HistoryClaim]]);
  const possibleCause = 'Its file may be outdated';
  const text = explainWait({ self: 'S1', claims, missing, entry: 'configured', address: undefined, possibleCause });
  expect(text.endsWith(`. ${possibleCause}`)).toBe(isNamed);
});

test.each([
  ['S1', /majority: if the cluster still serves without S1 .*restore no other server.*Otherwise restore the same/],
  ['S2', /majority: restore the same backup for S3/],
])('only a restored server warns against restoring a cluster that serves: %s is restored', (restored, advice) => {
  const claim: Partial<HistoryClaim> = { founding: [], generation: 'backup' };
  const claims = new Map([[restored, claim as HistoryClaim]]);
  const text = explainWait({ self: 'S1', claims, missing: ['S3'], entry: 'configured', address: undefined });
  expect(text).toMatch(advice);
});
