// `A1` is the second disk of the server A.
import { describe, expect, test } from '@jest/globals';
import { DiskSearch, type Bound } from '@synod/simulator/internal/testing/disk-search';
import { ledgerSubject } from '../test/ledger-subject.js';

const longestMs = 1_800_000;
const three = ['A', 'B', 'C'];

const searches: [string, Bound][] = [
  ['two replacements', { founders: three, disks: { A: ['replacement'], B: ['replacement'] } }],
  [
    'a power cut in the middle of a replacement',
    { founders: three, disks: { A: ['replacement'], B: ['empty'] }, cuts: 1 },
  ],
  [
    'a snapshot of a volume, and a restored server',
    { founders: three, disks: { A: ['empty', 'snapshot'], B: ['restored'] } },
  ],
  ['four servers', { founders: [...three, 'D'], disks: { A: ['replacement'], B: ['empty'] } }],
];

describe('no sequence of starts on the disks of the servers loses a write, refuses the latest disk or stops for good', () => {
  test.each(searches)(
    'with %s',
    (name, bound) => {
      const report = new DiskSearch(ledgerSubject, bound).exhaust();
      process.stderr.write(`${name}: ${JSON.stringify(report)}\n`);
      expect(report.refused).toBeGreaterThan(0);
    },
    longestMs,
  );
});
