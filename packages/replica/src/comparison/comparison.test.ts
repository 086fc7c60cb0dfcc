import { describe, expect, test } from '@jest/globals';
import type { Member } from '@synod/paxos/multi';
import type { Report } from '../encoding/report.js';
import { Comparison, comparisonFrom } from './comparison.js';

/** The comparison of S1, one of five voters. A command threw in each of its blocks 1 and 2. */
function setUp() {
  const voter = (id: string): Member => ({ id, address: id, role: 'voter', disk: id, since: 0, replaces: false });
  const config = { height: 0, members: ['S1', 'S2', 'S3', 'S4', 'S5'].map(voter) };
  const self = { id: 'S1', disk: 'S1', version: null, hasDigests: false, config: () => config };
  const comparison = new Comparison(self, comparisonFrom(0));
  comparison.addBlock(1, [0]);
  comparison.addBlock(2, [0]);
  const [first, second] = comparison.saved.own.throws;
  /** Hears a report of blocks 1 and 2, which matches the evidence of S1 unless `fields` says otherwise. */
  const hear = (server: string, fields: Partial<Report> = {}) => {
    const evidence = { from: 0, to: 2, throws: [first!, second!], gaps: [], digests: [], copiedUpTo: 0 };
    comparison.hear(server, { ...evidence, disk: server, isVoter: true, quorum: 3, retractedUpTo: 0, ...fields });
  };
  return { comparison, config, hear, second: second!, settledUpTo: () => comparison.saved.own.from };
}

describe('an outcome that a voter has copied from a snapshot', () => {
  test('does not settle its block, as the same answer of a voter that has computed it does', () => {
    const { hear, settledUpTo } = setUp();
    hear('S1');
    hear('S2');
    hear('S3', { copiedUpTo: 2 });
    expect(settledUpTo()).toBe(0);
    hear('S4');
    expect(settledUpTo()).toBe(2);
  });
});

describe('a block that two other members dispute', () => {
  /** S2 and S3 differ on block 1, which S1 may have skipped in part. A majority agrees on block 2. */
  function setUpDispute() {
    const all = setUp();
    const { comparison, hear, second } = all;
    comparison.addGap({ from: 0, to: 1 });
    hear('S2', { throws: [{ height: 1, count: 2, hash: 'one' }, second] });
    hear('S3', { throws: [{ height: 1, count: 2, hash: 'other' }, second] });
    hear('S4', { from: 1, throws: [second] });
    return all;
  }

  test('stays in the evidence, although a later block is settled', () => {
    const { comparison, settledUpTo } = setUpDispute();
    expect(comparison.dispute).toBeUndefined();
    expect(settledUpTo()).toBe(0);
  });

  test('is dropped once one of the two is removed', () => {
    const { config, hear, second, settledUpTo } = setUpDispute();
    config.members = config.members.filter(({ id }) => id !== 'S3');
    hear('S4', { from: 1, throws: [second] });
    expect(settledUpTo()).toBe(2);
  });

  test('keeps no more than 1,024 later blocks with throws', () => {
    const { comparison } = setUpDispute();
    for (let height = 3; height <= 3_000; height++) comparison.addBlock(height, [0]);
    expect(comparison.saved.own.throws).toHaveLength(1_024);
  });
});
