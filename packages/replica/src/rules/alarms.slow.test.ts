// An alarm of the comparison ends when its cause does, and not before.
import { describe, expect, test } from '@jest/globals';
import { Counters, type Counter } from '../../test/counters.js';
import { setUp } from '../../test/fleet.js';

const allWell = { S1: 'none', S2: 'none', S3: 'none' };
const allDisputed = { S1: 'disputed', S2: 'disputed', S3: 'disputed' };
/** Time enough for a verdict, and for a difference to become a dispute. */
const settleMs = 8_000;

describe('a dispute about digests', () => {
  const plain = () => ({ snapshotEvery: 5 });
  const localDigest = (node: string) => () => ({ ...plain(), digest: () => node });

  function disputing(): Counters {
    const c = new Counters(3, plain);
    c.submit('S1', '1');
    for (const node of ['S1', 'S2']) c.start(node, localDigest(node));
    c.s.run(settleMs);
    expect(c.verdicts).toEqual(allDisputed);
    return c;
  }

  test('ends once the `digest` is rolled back, and snapshots are taken again', () => {
    const c = disputing();
    for (const node of ['S1', 'S2']) c.start(node, plain);
    c.s.run(settleMs);
    expect(c.verdicts).toEqual(allWell);
    for (let command = 0; command < 5; command++) c.submit('S1', '1');
    c.s.run(1_000);
    expect(['S1', 'S2', 'S3'].map((node) => c.s.status(node).snapshot?.index)).toEqual([5, 5, 5]);
  });

  test('ends on a server that keeps its `digest`, once no other has one', () => {
    const c = disputing();
    c.start('S2', plain);
    c.s.run(settleMs);
    expect(c.verdicts).toEqual(allWell);
  });

  test('ends once the `digest` is corrected, without any further command', () => {
    const c = disputing();
    for (const node of ['S1', 'S2']) c.start(node, (counter) => ({ digest: () => counter.total }));
    c.s.run(settleMs);
    expect(c.verdicts).toEqual(allWell);
  });

  test('ends on all servers when a member that differed is removed while it is down', () => {
    const c = disputing();
    c.s.simulation.crash('S2');
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ S1: 'disputed', S3: 'disputed' });
    expect(c.change('S1', { type: 'remove', id: 'S2' })).toBeUndefined();
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ S1: 'none', S3: 'none' });
  });

  test('lasts through restarts that change nothing', () => {
    const c = disputing();
    for (const node of ['S1', 'S2', 'S3']) c.start(node);
    c.s.run(settleMs);
    expect(c.verdicts).toEqual(allDisputed);
    expect(c.events.filter((event) => event.endsWith('divergence-ended'))).toEqual([]);
  });
});

test('a dispute about a throw outlasts the removal of a `digest`', () => {
  const c = new Counters(2, (counter) => ({ digest: () => counter.total }));
  c.fail('S2', 'throwing');
  c.submit('S1', '5');
  c.s.run(settleMs);
  for (const node of ['S1', 'S2']) c.start(node, () => ({}));
  c.s.run(settleMs);
  expect(c.verdicts).toEqual({ S1: 'disputed', S2: 'disputed' });
});

test.each([
  ['before its difference has become a dispute', 1_500],
  ['in a dispute', settleMs],
])('an instance that is removed %s does not take its state along', (_, waitMs) => {
  const s = setUp(2, {
    instance: () => ({ voters: 2, removeAfterMs: 10_000, found: true }),
    machine: (node) => ({
      apply() {
        if (node === 'S2') throw new Error('the database is locked');
      },
    }),
    mayFind: () => true,
    mayRejoin: () => false,
  });
  const { cluster } = s.fleet;
  const ignore = { resolve() {}, reject() {} };
  s.ready();
  cluster.replica('S1')!.submit('a', {}, ignore);
  s.run(waitMs);
  s.fleet.remove('S2', 'S1');
  s.until(() => !s.simulation.isUp('S2'));
  expect([cluster.driver('S2').node.phase, cluster.wantsRejoin('S2')]).toEqual(['ended', false]);
  s.run(1_000);
  expect(s.status('S1')!.divergence).toBeUndefined();
});

describe('after a clock that was a year ahead, while the times of the blocks stand still', () => {
  function afterWrongClock(digest: (counter: Counter) => number): Counters {
    const c = new Counters(3, (counter) => ({ digest: () => digest(counter) }));
    c.s.cluster.wallClockErrorMs = 365 * 24 * 3_600_000;
    c.submit('S1', '1');
    c.s.cluster.wallClockErrorMs = 0;
    return c;
  }

  function submitSteadily(c: Counters, pauseMs: number, forMs: number): void {
    const end = c.s.simulation.now + forMs;
    while (c.s.simulation.now < end) {
      c.submit('S1', '1');
      c.s.run(pauseMs);
    }
  }

  test.each([1, 70, 700])('a wrong state is found under a command every %d ms', (pauseMs) => {
    const c = afterWrongClock(({ total }) => total);
    submitSteadily(c, pauseMs, 5_000);
    c.fail('S3', 'silently');
    submitSteadily(c, pauseMs, 10_000);
    expect(c.verdicts).toEqual({ ...allWell, S3: 'diverged' });
  });

  test('digests stay as rare as usual', () => {
    let digests = 0;
    const c = afterWrongClock(() => Math.sign(++digests));
    submitSteadily(c, 1, 10_000);
    expect(digests).toBeLessThanOrEqual(3 * 11);
  });
});
