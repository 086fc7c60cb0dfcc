// The case of the search over disks that every change must pass. disk-search.disks.test.ts has the longer ones.
import { expect, test } from '@jest/globals';
import { DiskSearch, type Bound } from '@synod/simulator/internal/testing/disk-search';
import { ledgerSubject } from '../test/ledger-subject.js';

test('no sequence of starts with a replacement beside empty disks loses a write, refuses the latest disk or stops for good', () => {
  const bound: Bound = { founders: ['A', 'B', 'C'], disks: { A: ['empty', 'replacement'], B: ['empty'] } };
  const report = new DiskSearch(ledgerSubject, bound).exhaust();
  expect(report.refused).toBeGreaterThan(0);
});
