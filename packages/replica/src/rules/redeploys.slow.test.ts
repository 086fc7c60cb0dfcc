// What a service that keeps its state on disk, and passes `after`, does when it is started again and again.
import { describe, expect, test } from '@jest/globals';
import { Counters, type Counter, type Machine } from '../../test/counters.js';

/** Counters whose totals and heights outlast their processes. */
function durableCounters(servers: number, options: Partial<Machine> = {}) {
  const saved = new Map<string, { total: number; height: number }>();
  const restores: string[] = [];
  const variantOf = (node: string) => (counter: Counter, usual: Machine) => {
    const { total = 0, height = 0 } = saved.get(node) ?? {};
    counter.total = total;
    const machine: Partial<Machine> = {
      after: height,
      apply(command, position) {
        usual.apply(command, position);
        saved.set(node, { total: counter.total, height: position.height });
      },
      restore(chunks, done) {
        restores.push(node);
        usual.restore!(chunks, done);
      },
    };
    return { ...machine, ...options };
  };
  const c = new Counters(servers);
  const redeploy = (node: string) => {
    c.s.run(2_000);
    c.start(node, variantOf(node));
    c.s.run(2_000);
  };
  for (const node of c.s.cluster.founders) redeploy(node);
  return { c, restores, redeploy };
}

describe('a server that is redeployed more often than a snapshot is due', () => {
  test.each<[string, Partial<Machine>]>([
    ['the size of its log', { leastLogBytes: 3_000 }],
    ['its number of commands', { snapshotEvery: 20 }],
  ])('takes one by %s all the same', (_, options) => {
    const { c, redeploy } = durableCounters(1, options);
    for (let deploy = 0; deploy < 8; deploy++) {
      for (let command = 0; command < 3; command++) c.submit('S1', '1');
      // A command in a later second saves the library's state, after which a start has no other use for the blocks before.
      c.s.run(1_100);
      c.submit('S1', '1');
      redeploy('S1');
    }
    expect(c.totals).toEqual([32]);
    expect(c.s.status('S1').snapshot?.index).toBeGreaterThanOrEqual(20);
  });
});

describe('a state on disk', () => {
  /** The snapshot of S1 is ahead of its last command, because the voters have queued for it in the log. */
  function afterSnapshot() {
    const setUp = durableCounters(3, { leastLogBytes: 1_000 });
    const { c } = setUp;
    let lastHeight = 0;
    while (!c.s.status('S1').snapshot) {
      c.submit('S1', '1');
      lastHeight = c.s.status('S1').height;
      c.s.run(20_000);
    }
    expect(c.s.status('S1').snapshot!.height).toBeGreaterThan(lastHeight);
    return { ...setUp, lastHeight };
  }

  test('is not restored again if the snapshot has no later command', () => {
    const { c, restores, redeploy } = afterSnapshot();
    const [total] = c.totals;
    redeploy('S1');
    c.submit('S1', '10');
    expect([restores, c.totals[0]]).toEqual([[], total! + 10]);
  });

  test('is restored if it lacks the last command of the snapshot', () => {
    const { c, lastHeight } = afterSnapshot();
    const [total] = c.totals;
    c.start('S1', () => ({ after: lastHeight - 1 }));
    c.s.run(2_000);
    expect(c.totals[0]).toBe(total);
  });
});
