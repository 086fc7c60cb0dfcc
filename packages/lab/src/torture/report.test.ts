import { expect, test } from '@jest/globals';
import { countFaults } from '../record/summary.js';
import { renderReport } from './render-report.js';
import { reportOf, type Findings } from './report.js';

const findings: Findings = {
  ...{ system: 'kv', seed: 1, servers: 3, operations: {}, perSecond: 0, milliseconds: 0, longestGapMs: 0 },
  ...{ faults: countFaults([]), failpoints: {}, problems: [] },
};

test('a run in which a check had nothing to judge is incomplete, and says what is missing', () => {
  expect(reportOf({ ...findings, missing: [] }, 5).verdict).toBe('good');
  const lines = renderReport(reportOf({ ...findings, missing: ['a compaction'] }, 5));
  expect(lines.slice(-2)).toEqual(['  never happened: a compaction', 'verdict: incomplete']);
});
