// The rules by which servers compare their states.
import { describe, expect, test } from '@jest/globals';
import { Counters, type Counter, type Machine } from '../../test/counters.js';
import type { FullPosition } from '../options.js';

const withDigest = (counter: Counter) => ({ digest: () => counter.total });
const allWell = { S1: 'none', S2: 'none', S3: 'none' };
/** Time enough for a verdict, and for a difference to become a dispute. */
const settleMs = 8_000;

/** Leaves `node` down, and so far behind that it needs a snapshot. */
function leaveBehind(c: Counters, node: string, via: string): void {
  c.s.simulation.crash(node);
  c.submit(via, '5');
  c.s.run(settleMs);
}

describe('a server that a majority contradicts', () => {
  test('refuses calls with the height and the remedy, hands over the lead, and keeps its vote', () => {
    const c = new Counters(3);
    const [leader, second, third] = c.s.roles;
    c.submit(second, '100');
    c.s.run(50);
    c.fail(leader, 'throwing');
    c.submit(second, '-30');
    c.s.run(2_000);
    expect(c.verdicts).toEqual({ ...allWell, [leader]: 'diverged' });
    expect(c.s.status(leader).divergence).toMatchObject({ firstHeight: 2, lastHeight: 2 });
    const refusal = { code: 'diverged', definite: true, message: expect.stringMatching(/block 2\..*join again/) };
    expect(c.call(leader, 'sync').error).toMatchObject(refusal);
    expect(c.submit(leader, '1').error).toMatchObject(refusal);
    expect(c.call(leader, 'takeSnapshot').error).toMatchObject(refusal);
    expect([second, third]).toContain(c.s.status(second).leader);
    expect(c.events).toContain(`${third} peer-diverged`);

    c.s.simulation.crash(third);
    expect(c.submit(second, '1').value).toBe(71);
    c.s.run(2_000);
    expect(c.s.status(second).leader).toBe(second);
  });

  test('is found out if it returned where the others threw', () => {
    const c = new Counters(3);
    c.fail('S3', 'silently');
    c.submit('S1', '-1');
    c.s.run(2_000);
    expect(c.verdicts).toEqual({ ...allWell, S3: 'diverged' });
  });

  test('is found out by its digest when nothing has thrown, while commands go on and when they have ended', () => {
    for (const later of [0, 30]) {
      const c = new Counters(3, withDigest);
      c.submit('S1', '1');
      c.s.run(settleMs);
      c.fail('S2', 'silently');
      c.submit('S1', '1');
      for (let i = 0; i < later; i++) {
        c.submit('S1', '1');
        c.s.run(100);
      }
      if (later === 0) c.s.run(3_000);
      expect(c.verdicts).toEqual({ ...allWell, S2: 'diverged' });
      expect(c.s.status('S2').divergence!.firstHeight).toBe(2);
    }
  });

  test('is found out when it fails while it catches up, long after the others', () => {
    const c = new Counters(3);
    c.s.simulation.crash('S3');
    c.submit('S1', '5');
    c.submit('S1', '-9');
    c.s.run(60_000);
    c.start('S3');
    c.fail('S3', 'throwing');
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ ...allWell, S3: 'diverged' });
  });

  test('fails the calls that are open, and says which of them may have taken effect', () => {
    const c = new Counters(3);
    const [, node] = c.s.roles;
    c.fail(node, 'throwing');
    c.submit(node, '5');
    const calls = [];
    while (c.verdicts[node] === 'none') {
      calls.push(c.begin(node, '0'));
      c.s.run(1);
    }
    const errors = calls.flatMap(({ error }) => error ?? []);
    expect(calls.every(({ isOver }) => isOver)).toBe(true);
    expect(errors).toContainEqual(expect.objectContaining({ code: 'diverged', definite: false }));
  });

  test('stays refused after a restart with `after`, before it reaches a peer', () => {
    const c = new Counters(3);
    c.fail('S3', 'throwing');
    c.submit('S1', '5');
    c.s.run(2_000);
    const after = c.s.status('S3').height;
    c.s.cut('S3', 'S1', 'S2');
    c.start('S3', () => ({ after }));
    c.s.run(10);
    expect(c.call('S3', 'sync').error).toMatchObject({ code: 'diverged' });
  });

  test('is found out although it restarts with `after` before any report', () => {
    const c = new Counters(3);
    c.fail('S3', 'throwing');
    c.submit('S1', '5');
    c.s.run(200);
    c.start('S3', () => ({ after: 1 }));
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ ...allWell, S3: 'diverged' });
  });

  test('gives no peer its snapshot', () => {
    const c = new Counters(4, undefined, { founders: ['S1', 'S2', 'S3'] });
    const [leader] = c.s.roles;
    c.fail(leader, 'throwing');
    c.submit(leader, '5');
    c.call(leader, 'takeSnapshot');
    c.s.run(2_000);
    const stored = c.s.status(leader).snapshot;
    expect(c.s.status(leader).firstHeight).toBe(2);
    // It is the only one that the new server can fetch from.
    const others = c.s.roles.slice(0, 3).filter((node) => node !== leader);
    c.start('S4');
    c.s.until(() => c.s.status('S4').members.length === 4);
    c.s.cut('S4', ...others);
    c.s.run(settleMs);
    expect(c.s.sent('offer')).toBe(0);
    expect(c.s.status(leader).snapshot).toEqual(stored);
  });

  test('only warns with `onDivergence: warn`', () => {
    const c = new Counters(3, () => ({ onDivergence: 'warn' }));
    const [leader, second] = c.s.roles;
    c.fail(leader, 'throwing');
    c.submit(second, '5');
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ ...allWell, [leader]: 'diverged' });
    expect(c.submit(leader, '1').value).toBe(1);
    expect(c.s.status(second).leader).toBe(leader);
  });

  test('serves again once `acceptChangedOutcomes` has replayed the command rightly', () => {
    const c = new Counters(3);
    c.fail('S3', 'throwing');
    c.submit('S1', '5');
    c.s.run(2_000);
    c.start('S3');
    c.s.run(2_000);
    expect(c.verdicts['S3']).toBe('diverged');
    c.start('S3', () => ({ acceptChangedOutcomes: true }));
    c.s.run(settleMs);
    expect(c.verdicts).toEqual(allWell);
    expect(c.submit('S3', '1').value).toBe(6);
  });
});

describe('without a majority against one server', () => {
  test('the log is kept, so that a right server which was down keeps its state and its dispute', () => {
    const c = new Counters(3, (counter) => ({ ...withDigest(counter), snapshotEvery: 2 }));
    c.s.simulation.crash('S3');
    c.s.run(settleMs);
    c.fail('S2', 'silently');
    c.submit('S1', '1');
    c.submit('S1', '1');
    c.s.run(settleMs);
    c.s.simulation.crash('S1');
    c.start('S3');
    c.s.run(settleMs);
    for (let i = 0; i < 10; i++) c.submit('S2', '1');
    c.s.run(settleMs);
    c.start('S1');
    c.s.run(10);
    expect(c.verdicts['S1']).toBe('disputed');
    c.s.run(settleMs);
    expect([c.totals, c.verdicts['S1']]).toEqual([[12, 13, 13], 'disputed']);
  });

  test('all warn and go on serving, until the third voter returns and decides', () => {
    const c = new Counters(3);
    c.s.simulation.crash('S3');
    c.fail('S2', 'throwing');
    c.submit('S1', '5');
    c.submit('S1', '-9');
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ S1: 'disputed', S2: 'disputed' });
    expect([c.call('S1', 'sync').error, c.call('S2', 'sync').error]).toEqual([undefined, undefined]);
    c.start('S3');
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ ...allWell, S2: 'diverged' });
  });

  test('three different states convict none of them', () => {
    const c = new Counters(3, withDigest);
    c.counters.get('S2')!.total = 2;
    c.counters.get('S3')!.total = 3;
    c.submit('S1', '1');
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ S1: 'disputed', S2: 'disputed', S3: 'disputed' });
  });

  test('learners do not outvote a voter', () => {
    const c = new Counters(5, undefined, {
      founders: ['S1', 'S2', 'S3'],
      startOf: (node) => (node > 'S3' ? 'learner' : 'founder'),
    });
    for (const node of ['S4', 'S5']) c.start(node);
    c.s.run(2_000);
    for (const node of ['S4', 'S5']) c.fail(node, 'throwing');
    c.submit('S1', '5');
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ ...allWell, S4: 'diverged', S5: 'diverged' });
  });

  test.each([
    ['a throw', 'throwing', undefined],
    ['a digest', 'silently', withDigest],
  ] as const)('a copy of the wrong state does not outvote the right server: %s', (_name, fails, variant) => {
    const c = new Counters(3, variant);
    c.s.simulation.crash('S3');
    c.fail('S2', fails);
    c.submit('S1', '5');
    c.s.run(50);
    c.call('S2', 'takeSnapshot');
    c.s.run(settleMs);
    c.s.simulation.crash('S1');
    c.start('S3');
    c.s.run(settleMs);
    c.start('S1');
    c.s.run(2_000);
    expect(new Set(c.totals.slice(1)).size).toBe(1);
    // The two wrong servers now end a command differently from the right one.
    c.submit('S1', fails === 'throwing' ? '-5' : '-6');
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ S1: 'disputed', S2: 'disputed', S3: 'disputed' });
  });

  test('the warning ends when the wrong server has left', () => {
    const c = new Counters(2);
    c.fail('S2', 'throwing');
    c.submit('S1', '5');
    c.s.run(settleMs);
    expect(c.verdicts['S1']).toBe('disputed');
    c.change('S1', { type: 'remove', id: 'S2' });
    c.s.run(1_000);
    expect(c.verdicts).toEqual({ S1: 'none' });
  });
});

describe('a copy of a right state', () => {
  test.each([
    ['without a digest', undefined],
    ['with one', withDigest],
  ] as const)('counts for what it computes afterwards, %s', (_name, variant) => {
    const c = new Counters(3, variant);
    leaveBehind(c, 'S3', 'S1');
    for (const node of ['S1', 'S2']) c.call(node, 'takeSnapshot');
    c.start('S3');
    c.s.run(settleMs);
    expect(c.events).toContain('S3 snapshot-restored');
    c.fail('S1', 'throwing');
    c.submit('S2', '5');
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ ...allWell, S1: 'diverged' });
  });

  test('is found out if `restore` loses part of it, although no command follows', () => {
    const c = new Counters(3, withDigest);
    leaveBehind(c, 'S3', 'S1');
    for (const node of ['S1', 'S2']) c.call(node, 'takeSnapshot');
    c.start('S3', (counter) => ({ ...withDigest(counter), restore: (_chunks, done) => done() }));
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ ...allWell, S3: 'diverged' });
  });
});

describe('a healthy server is not taken for diverged', () => {
  test('nor takes a snapshot of a state that is ahead of its log', () => {
    const c = new Counters(3);
    const [, follower] = c.s.roles;
    c.submit(follower, '1');
    c.s.run(settleMs);
    c.begin(follower, '2');
    c.s.until(() => c.counters.get(follower)!.total === 3);
    c.s.cut(follower, ...c.s.simulation.nodes.filter((node) => node !== follower));
    c.start(follower, (counter, usual) => ({ ...skipUpTo(2, 3)(counter, usual), snapshotEvery: 1 }));
    c.s.run(settleMs);
    expect(c.s.status(follower)).toMatchObject({ index: 1, snapshot: undefined });
  });

  test('nor refused by a replay in full, if a crash lost the record of a throw that `after` then skipped', () => {
    const c = new Counters(3);
    const [, follower] = c.s.roles;
    c.submit(follower, '1');
    c.s.run(settleMs);
    c.begin(follower, '-5');
    c.s.until(() => c.events.includes(`${follower} apply-threw`));
    const after = c.s.status(follower).height;
    c.start(follower, () => ({ after }));
    c.counters.get(follower)!.total = 1;
    c.s.run(settleMs);
    c.submit(follower, '2');
    c.s.run(settleMs);
    c.start(follower, () => ({}));
    c.s.run(settleMs);
    expect([c.totals, c.verdicts]).toEqual([[3, 3, 3], allWell]);
  });

  const skipUpTo = (index: number, total: number) => (counter: Counter, usual: Machine) => {
    counter.total = total;
    const apply = (command: string, position: FullPosition) =>
      position.index <= index ? undefined : usual.apply(command, position);
    return { apply, ...withDigest(counter) };
  };

  test('if it crashes before a throw is on record, and then skips that command', () => {
    const c = new Counters(3, withDigest);
    const [leader, node] = c.s.roles;
    c.submit(leader, '5');
    c.s.run(2_000);
    const refused = c.begin(leader, '-9');
    c.s.until(() => c.s.status(node).index === 2);
    c.start(node, skipUpTo(2, 5));
    c.end(refused);
    c.s.run(500);
    // The second restart replays a block that is on record as if nothing had thrown.
    c.start(node);
    c.s.run(settleMs);
    expect(c.verdicts).toEqual(allWell);
  });

  test('if it joins on an empty disk with a state that is ahead, and skips what that includes', () => {
    const c = new Counters(4, withDigest, { founders: ['S1', 'S2', 'S3'] });
    for (const command of ['5', '-9', '1']) {
      c.submit('S1', command);
      c.s.run(2_000);
    }
    c.start('S4', skipUpTo(3, 6));
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ ...allWell, S4: 'none' });
  });

  test('nor takes a snapshot while it catches up with a state that it has brought to an empty disk', () => {
    const c = new Counters(4, () => ({ snapshotEvery: 100 }), { founders: ['S1', 'S2', 'S3'] });
    // The commands are so large that the new server fetches them in several pages.
    for (let i = 0; i < 6; i++) c.submit('S1', '1'.padEnd(1_000_000));
    const snapshotsAt: number[] = [];
    c.start('S4', (counter, usual) => ({
      ...skipUpTo(6, 6)(counter, usual),
      snapshotEvery: 1,
      snapshot() {
        snapshotsAt.push(c.s.status('S4').index);
        return usual.snapshot!();
      },
    }));
    c.s.run(settleMs);
    expect(snapshotsAt).toEqual([6]);
  });

  test('if an id is repeated, whose first command threw', () => {
    const c = new Counters(3);
    c.submit('S1', '-1', { id: 'once' });
    c.start('S3', () => ({ after: 1 }));
    c.submit('S2', '7', { id: 'once' });
    c.s.run(settleMs);
    expect(c.verdicts).toEqual(allWell);
  });

  test('if all accept a change of `apply`, be it behind at that time or a server that joins later', () => {
    const c = new Counters(4, withDigest, { founders: ['S1', 'S2', 'S3'] });
    c.s.simulation.crash('S3');
    for (const command of ['-1', '200']) c.submit('S1', command);
    c.s.run(settleMs);
    const stricter = (acceptChangedOutcomes: boolean) => (counter: Counter, usual: Machine) => ({
      ...withDigest(counter),
      acceptChangedOutcomes,
      apply: (command: string, at: FullPosition) => usual.apply(command === '200' ? 'too much' : command, at),
    });
    for (const node of ['S1', 'S2', 'S3']) c.start(node, stricter(true));
    c.s.run(settleMs);
    c.start('S4', stricter(false));
    c.s.run(settleMs);
    c.submit('S4', '1');
    c.s.run(settleMs);
    expect(c.totals).toEqual([1, 1, 1, 1]);
    expect(c.events.filter((event) => event.includes('state-'))).toEqual([]);
  });

  test('if its `digest` throws, which is logged once', () => {
    const c = new Counters(3, withDigest);
    c.start('S3', () => ({ digest: () => JSON.parse('{') as string }));
    for (let i = 0; i < 3; i++) {
      c.submit('S1', '1');
      c.s.run(2_000);
    }
    expect(c.verdicts).toEqual(allWell);
    expect(c.events.filter((event) => event.includes('digest'))).toEqual(['S3 digest-failed']);
  });
});

describe('the cost of comparing', () => {
  test('is no block if nothing throws and there is no digest, and none on a server that is alone', () => {
    for (const c of [new Counters(3), new Counters(1, withDigest)]) {
      c.submit('S1', '1');
      c.s.run(settleMs);
      expect(c.s.status('S1').height).toBe(1);
    }
  });

  test('ends when the commands do, and is one digest a second until then', () => {
    let digests = 0;
    const c = new Counters(3, () => ({ digest: () => (digests++, 'same') }));
    const start = c.s.simulation.now;
    while (c.s.simulation.now < start + 5_000) c.submit('S1', '-1');
    c.s.run(settleMs);
    const { height } = c.s.status('S1');
    c.s.run(60_000);
    expect(c.s.status('S1').height).toBe(height);
    expect(digests).toBeLessThanOrEqual(3 * 7);
  });

  test('is a bounded report while no majority answers, however many commands throw (large)', () => {
    const c = new Counters(2);
    c.fail('S2', 'throwing');
    c.submit('S1', '0');
    for (let i = 0; i < 1_500; i++) c.submit('S1', '-1');
    c.s.run(settleMs);
    expect(c.verdicts).toEqual({ S1: 'disputed', S2: 'disputed' });
    const note = c.s.simulation.durable('S1').get('note/00000000000000')!;
    expect(note.length).toBeLessThan(3 * 1_024 * 50);
  });
});

describe('a `HaltError`', () => {
  test('ends its server before the command, applies nothing after it, and a restart goes on with that command', () => {
    const ended: string[] = [];
    const c = new Counters(3, undefined, { restarts: (node, error) => ended.push(`${node}: ${error.message}`) > 0 });
    const [leader, node] = c.s.roles;
    c.submit(leader, '1');
    c.s.run(50);
    const before = c.counters.get(node)!;
    c.fail(node, 'halting');
    const calls = ['10', '100'].map((command) => c.begin(leader, command));
    c.end(calls[1]!);
    c.s.run(settleMs);
    expect(ended).toEqual([`${node}: the disk is full`]);
    expect(before.total).toBe(1);
    expect(c.totals).toEqual([111, 111, 111]);
    expect(c.verdicts).toEqual(allWell);
    expect(c.events.filter((event) => /apply-|replay-/.test(event))).toEqual([`${node} apply-halted`]);
  });
});
