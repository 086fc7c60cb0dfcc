import { describe, expect, test } from '@jest/globals';
import type { Member } from '@synod/paxos/multi';
import type { Report } from '../encoding/report.js';
import { Comparison, comparisonFrom } from './comparison.js';

/** The comparison of S1, one of five voters. A command threw in each of its blocks 1 and 2. */
function setUp(hasDigests = false) {
  const voter = (id: string): Member => ({ id, address: id, role: 'voter', disk: id, since: 0, replaces: false });
  const config = { height: 0, members: ['S1', 'S2', 'S3', 'S4', 'S5'].map(voter) };
  const self = { id: 'S1', disk: 'S1', version: null, hasDigests, config: () => config };
  const comparison = new Comparison(self, comparisonFrom(0));
  comparison.addBlock(1, [0]);
  comparison.addBlock(2, [0]);
  const [first, second] = comparison.saved.own.throws;
  /** Hears a report of blocks 1 and 2, which matches the evidence of S1 unless `fields` says otherwise. */
  const hear = (server: string, fields: Partial<Report> = {}) => {
    const evidence = { from: 0, to: 2, throws: [first!, second!], gaps: [], digests: [], copiedUpTo: 0 };
    comparison.hear(server, { ...evidence, disk: server, isVoter: true, quorum: 3, retractedUpTo: 0, ...fields });
  };
  return { comparison, self, config, hear, second: second!, settledUpTo: () => comparison.saved.own.from };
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

test('a server that is wrong on one block still counts on the next, which it has computed itself', () => {
  const { comparison, hear } = setUp();
  const first = comparison.saved.own.throws[0]!;
  hear('S1');
  hear('S2', { throws: [] });
  hear('S5', { throws: [], to: 1, copiedUpTo: 1 });
  for (const right of ['S3', 'S4']) hear(right, { to: 1, throws: [first] });
  for (const right of ['S3', 'S4']) hear(right, { throws: [first] });
  expect(comparison.verdict).toEqual({ kind: 'outcomes', from: 1, to: 2 });
});

describe('healthy servers that a wrong server and its copies have outvoted', () => {
  /** S1 goes wrong in block 1 without a trace, and S2 and S3 copy it. They settle block 2 against S4, S5 and S6. */
  function setUpWrongMajority({ hasDigests, hasRightCopy }: { hasDigests: boolean; hasRightCopy: boolean }) {
    const all = setUp(hasDigests);
    const { comparison, hear, second } = all;
    const first = comparison.saved.own.throws[0]!;
    for (const server of ['S1', 'S4', 'S5']) hear(server, { to: 1, throws: [first] });
    for (const right of ['S4', 'S5']) hear(right, { from: 1, throws: [] });
    hear('S6', { from: 1, throws: [], isVoter: false });
    if (hasRightCopy) hear('S7', { from: 1, throws: [], isVoter: false, copiedUpTo: 2 });
    hear('S1', { from: 1, throws: [second] });
    for (const copy of ['S2', 'S3']) hear(copy, { from: 1, throws: [second], copiedUpTo: 1 });
    return all;
  }

  test('still give it a verdict later, if each has computed the block', () => {
    const { comparison, hear } = setUpWrongMajority({ hasDigests: false, hasRightCopy: false });
    comparison.addBlock(3, [0]);
    for (const right of ['S4', 'S5', 'S6']) hear(right, { from: 2, to: 3, throws: [] });
    expect(comparison.verdict).toEqual({ kind: 'outcomes', from: 2, to: 3 });
  });

  test('still give it a verdict by their digests, even if one more server has copied their state', () => {
    const { comparison, hear } = setUpWrongMajority({ hasDigests: true, hasRightCopy: true });
    comparison.addBlock(3, []);
    comparison.addDigest(3, 'wrong');
    const digests = [{ height: 3, version: null, hash: 'right' }];
    for (const right of ['S4', 'S5', 'S6']) hear(right, { from: 2, to: 3, throws: [], digests });
    expect(comparison.verdict).toEqual({ kind: 'digest', from: 0, to: 3 });
  });
});

describe('a copy of a state that a majority has found wrong', () => {
  /**
   * S2 is wrong from block 1 on, and S3 and S4 have copied its state. After a change of voters, S1, S5 and S6 settle
   * block 1 against them. Block 2 is undecided, because S6 has not reported it.
   */
  function setUpRefutation(removed: readonly string[] = []) {
    const all = setUp();
    const { comparison, config, hear } = all;
    const right = comparison.saved.own.throws[0]!;
    const wrong = [1, 2].map((height) => ({ height, count: 2, hash: 'wrong' }));
    const hearWrong = (fields: Partial<Report> = {}): void => {
      hear('S2', { throws: wrong, ...fields });
      for (const copy of ['S3', 'S4']) hear(copy, { throws: wrong, copiedUpTo: 1, ...fields });
    };
    const settle = (): void => {
      hear('S1');
      hear('S5');
      const members = [...config.members.slice(0, -1), { ...config.members[0]!, id: 'S6', disk: 'S6' }];
      config.members = members.filter(({ id }) => !removed.includes(id));
      hear('S6', { to: 1, throws: [right] });
    };
    return { ...all, hearWrong, settle };
  }

  test.each([
    ['a healthy server', false],
    ['a server that may have skipped the first wrong block', true],
  ])('does not outvote %s before it reports its own verdict', (_name, hasGap) => {
    const { comparison, hearWrong, settle } = setUpRefutation();
    if (hasGap) comparison.addGap({ from: 0, to: 1 });
    hearWrong();
    settle();
    expect(comparison.verdict).toBeUndefined();
    // These reports were already on their way when the block was settled.
    hearWrong();
    expect(comparison.verdict).toBeUndefined();
  });

  test('does not outvote a healthy server after its removal', () => {
    const { comparison, hear, hearWrong, settle, settledUpTo } = setUpRefutation(['S2', 'S3', 'S4']);
    hearWrong();
    settle();
    hear('S1');
    expect([comparison.verdict, settledUpTo()]).toEqual([undefined, 1]);
  });

  test('does not keep the block in the evidence, even if it never reports its own verdict', () => {
    const { hearWrong, settle, settledUpTo } = setUpRefutation();
    hearWrong();
    settle();
    expect(settledUpTo()).toBe(1);
  });

  test('does not keep a later block open, where it would outvote a healthy server after a restart', () => {
    const { comparison, self, hear, hearWrong, settle } = setUpRefutation(['S2', 'S3', 'S4']);
    hearWrong();
    settle();
    hear('S6');
    const restarted = new Comparison(self, comparison.saved);
    restarted.hear('S1', comparison.saved.witnesses.find(({ server }) => server === 'S1')!.report);
    expect([restarted.verdict, restarted.saved.own.from]).toEqual([undefined, 2]);
  });

  test('counts beside a healthy server against a server that goes wrong later', () => {
    const { comparison, hear, hearWrong, settle } = setUpRefutation();
    hearWrong();
    settle();
    comparison.addBlock(3, [0]);
    for (const copy of ['S3', 'S4']) hear(copy, { from: 2, to: 3, throws: [], copiedUpTo: 1 });
    hear('S6', { from: 2, to: 3, throws: [] });
    expect(comparison.verdict).toEqual({ kind: 'outcomes', from: 2, to: 3 });
  });

  test('refutes nobody while the block in which it went wrong is undecided', () => {
    // This time, S1 is the wrong server, and S2 and S3 have copied its state after block 1.
    const { comparison, config, hear } = setUp();
    hear('S1');
    for (const right of ['S4', 'S5']) hear(right, { throws: [] });
    hear('S6', { throws: [], isVoter: false });
    hear('S7', { throws: [], isVoter: false, copiedUpTo: 2 });
    for (const copy of ['S2', 'S3']) hear(copy, { copiedUpTo: 1 });
    expect(comparison.verdict).toBeUndefined();
    config.members = [
      ...config.members.filter(({ id }) => id !== 'S2'),
      { ...config.members[0]!, id: 'S6', disk: 'S6' },
    ];
    hear('S6', { throws: [] });
    expect(comparison.verdict).toEqual({ kind: 'outcomes', from: 0, to: 1 });
  });

  test('counts again once it has replaced its state', () => {
    const { comparison, hear, hearWrong, settle } = setUpRefutation();
    hearWrong();
    settle();
    comparison.addBlock(3, [0]);
    for (const server of ['S2', 'S3', 'S4']) hear(server, { from: 2, to: 3, throws: [], copiedUpTo: 2 });
    hear('S6');
    expect(comparison.verdict).toEqual({ kind: 'outcomes', from: 2, to: 3 });
  });
});
