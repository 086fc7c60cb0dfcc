import { describe, expect, test } from '@jest/globals';
import type { Message } from '@synod/paxos/multi';
import { Scenario } from './scenario.js';

describe('a stable leader', () => {
  test('prepares once, and commits a block in one round trip and one write in parallel', () => {
    const s = new Scenario(3);
    const [leader, follower] = s.roles;
    const prepares = s.sent('prepare');
    const fastest = (node: string) => Math.min(...Array.from({ length: 20 }, () => s.submit(node)));
    expect(fastest(leader)).toBeCloseTo(1 + 5 + 1);
    expect(fastest(follower)).toBeCloseTo(1 + 7 + 1);
    expect(s.sent('prepare')).toBe(prepares);
  });

  test('goes at the speed of the quickest majority', () => {
    const s = new Scenario(3);
    const [leader, slow] = s.roles;
    s.simulation.disk(slow).slowDown(40);
    expect(Math.max(...Array.from({ length: 20 }, () => s.submit(leader)))).toBeLessThan(20);
  });

  test('is not deposed by a server that was away', () => {
    const s = new Scenario(3);
    const [leader, other, away] = s.roles;
    const prepares = s.sent('prepare');
    s.cut(away, leader, other);
    s.run(5_000);
    s.simulation.heal();
    s.submit(away);
    s.run(3_000);
    expect([s.roles[0], s.sent('prepare')]).toEqual([leader, prepares]);
  });

  test('steps down when its majority falls silent', () => {
    const s = new Scenario(3);
    const [leader, ...others] = s.roles;
    for (const other of others) s.simulation.pause(other);
    s.run(2_500);
    expect(s.status(leader)).toMatchObject({ leader: undefined, hasMajority: false });
  });

  test.each([
    ['crash', 100],
    ['pause', 1_200],
  ] as const)('is replaced after a %s within %i ms', (fault, ms) => {
    const s = new Scenario(3);
    const [leader, follower] = s.roles;
    s.simulation[fault](leader);
    expect(s.submit(follower)).toBeLessThan(ms);
  });

  test('hands over when it is persistently slow, but not after one pause', () => {
    const s = new Scenario(3);
    const [leader, follower] = s.roles;
    const block = (ms: number) => {
      s.simulation.pause(leader);
      s.run(ms);
      s.simulation.resume(leader);
      s.run(1);
    };
    block(300);
    s.run(3_000);
    expect(s.roles[0]).toBe(leader);
    for (let slice = 0; slice < 25; slice++) block(100);
    s.simulation.pause(leader);
    expect(s.submit(follower)).toBeLessThan(20);
  });

  test.each([1, 2, 3, 4])('hands over to the named voter, which raises the term without a write: seed %i', (seed) => {
    const s = new Scenario(5, { seed });
    const [[leader], target] = [s.roles, s.roles[seed]!];
    const replica = (id: string) => s.cluster.replica(id)!;
    s.submit(leader);
    const [{ term }, { height }] = [replica(leader), s.status(leader)];
    replica(leader).handOver(target);
    s.until(() => s.cluster.founders.every((id) => s.status(id).leader === target && replica(id).term > term), 200);
    expect(s.status(target).height).toBe(height);

    let isAnswered = false;
    s.history.submit(replica(target), 'in flight', undefined, (answer) => (isAnswered = answer));
    s.run(seed);
    replica(target).handOver(leader);
    s.until(() => isAnswered && s.roles[0] === leader, 200);
  });

  test('stays if the named server is unknown or out of reach, or if a follower is asked', () => {
    const s = new Scenario(3);
    const [leader, follower, lost] = s.roles;
    s.cut(lost, leader, follower);
    s.run(5_000);
    const prepares = s.sent('prepare');
    for (const to of ['S9', lost, leader]) s.cluster.replica(leader)!.handOver(to);
    s.cluster.replica(follower)!.handOver(follower);
    s.submit(follower);
    expect([s.roles[0], s.sent('prepare')]).toEqual([leader, prepares]);
  });

  test('hands over when it stops, without an election timeout', () => {
    const s = new Scenario(3);
    const [leader, follower] = s.roles;
    let hasRetired = false;
    s.cluster.replica(leader)!.retire(() => (hasRetired = true));
    s.until(() => hasRetired, 50);
    s.simulation.pause(leader);
    expect(s.submit(follower)).toBeLessThan(30);
  });
});

describe('under partial connectivity', () => {
  test('quorum loss: the one server that reaches all takes over', () => {
    const s = new Scenario(5);
    const [leader, hub, a, b, c] = s.roles;
    s.cut(leader, a, b, c);
    s.cut(a, b, c);
    s.cut(b, c);
    for (const node of [hub, leader, a]) s.submit(node);
    expect(s.roles[0]).toBe(hub);
  });

  test('constrained election: that server wins although its log is behind', () => {
    const s = new Scenario(5);
    const [leader, hub, a, b, c] = s.roles;
    s.cut(hub, leader, a, b, c);
    for (let i = 0; i < 5; i++) s.submit(leader);
    s.simulation.heal();
    s.cut(leader, hub, a, b, c);
    s.cut(a, b, c);
    s.cut(b, c);
    s.submit(a);
    expect([s.status(a).leader, s.history.stateOf(hub).length]).toEqual([hub, 6]);
  });

  test('chained: the leader stays, and a server that cannot reach it works through the one between', () => {
    const s = new Scenario(3);
    const [leader, between, far] = s.roles;
    const prepares = s.sent('prepare');
    s.cut(leader, far);
    s.run(3_000);
    expect(s.submit(far)).toBeLessThan(40);
    s.submit(leader);
    let hasSynced = false;
    s.history.sync(far, s.cluster.replica(far)!, () => (hasSynced = true));
    s.until(() => hasSynced, 40);
    expect([s.status(far).leader, s.sent('prepare')]).toEqual([leader, prepares]);
    const senders = new Set<string>();
    s.simulation.after(1.5, () => {
      for (const { from, message } of s.simulation.inFlight) {
        const { type, sender } = message as Message;
        if (type === 'forward') senders.add(`${from} ${sender.disk}`);
      }
    });
    s.submit(far);
    expect([...senders]).toEqual([`${between} ${s.cluster.stored(between, 'identity')!.disk}`]);
  });
});

describe('sync', () => {
  test('takes one round of messages and no write', () => {
    const s = new Scenario(3);
    s.submit(s.roles[0]);
    s.run(1_000);
    for (const node of s.roles) s.simulation.disk(node).full = true;
    for (const [node, ms] of [
      [s.roles[0], 2],
      [s.roles[1], 4],
    ] as const) {
      let hasSynced = false;
      s.history.sync(node, s.cluster.replica(node)!, () => (hasSynced = true));
      s.until(() => hasSynced, ms + 0.01);
    }
    s.run(1_000);
    expect(s.roles.filter((node) => s.simulation.isUp(node))).toHaveLength(3);
  });

  test('at a deposed leader whose clock stands still returns nothing stale', () => {
    const s = new Scenario(3, { network: { delayMs: [1, 1], detectionMs: [100, 100] } });
    const [leader, a, b] = s.roles;
    s.simulation.clock(leader).runAt(1e-9);
    s.simulation.setWeather({ detectionMs: [60_000, 60_000] });
    s.cut(leader, a, b);
    s.submit(a);
    expect(s.status(leader).leader).toBe(leader);
    let hasSynced = false;
    s.history.sync(leader, s.cluster.replica(leader)!, () => (hasSynced = true));
    s.run(3_000);
    expect(hasSynced).toBe(false);
  });

  test.each([1, 2])('at a new leader waits for the block that the old one has answered (slow disk %i)', (slow) => {
    const s = new Scenario(3);
    const [leader, a, b] = s.roles;
    s.submit(leader);
    s.simulation.disk(s.roles[slow]!).slowDown(4);
    s.simulation.crash(leader);
    let synced = 0;
    for (const node of [a, b]) s.history.sync(node, s.cluster.replica(node)!, () => synced++);
    s.until(() => synced === 2);
    expect(s.history.stateOf(a)).toEqual(['w1']);
  });
});

describe('a forwarded command', () => {
  test.each([1, 2, 4, 7, 8])('is applied once if the leader crashes %i ms after it was sent', (ms) => {
    const s = new Scenario(3);
    const [leader, follower] = s.roles;
    s.simulation.after(ms + 0.5, () => s.simulation.crash(leader));
    s.submit(follower);
    s.submit(follower);
    expect(s.history.words).toEqual(['w1', 'w2']);
  });

  test('that is lost is not overtaken by the next one', () => {
    const s = new Scenario(3);
    const [, follower] = s.roles;
    s.simulation.setWeather({ loss: 1 });
    s.history.submit(s.cluster.replica(follower)!, 'first', undefined);
    s.run(0.5);
    s.simulation.clearWeather();
    s.submit(follower);
    expect(s.history.words).toEqual(['first', 'w1']);
  });

  test('ends as unknown without a majority, and as refused if it never left', () => {
    const s = new Scenario(3);
    const [leader, a, b] = s.roles;
    const submit = (word: string) => s.begin<number>((settle) => s.cluster.replica(leader)!.submit(word, {}, settle));
    for (const node of [a, b]) s.simulation.pause(node);
    const sent = submit('sent');
    s.run(3_000);
    const held = submit('held');
    s.until(() => held.isOver);
    expect([sent.error, held.error]).toMatchObject([
      { code: 'no_quorum', definite: false },
      { code: 'no_quorum', definite: true },
    ]);
    s.simulation.calm();
    s.submit(leader);
    expect(s.history.words).toEqual(['sent', 'w1']);
  });
});

test('a promise and a vote survive a restart', () => {
  const s = new Scenario(3);
  const [leader, follower] = s.roles;
  s.submit(leader);
  s.simulation.crash(follower);
  s.simulation.partition([]);
  const { promised, accepted } = s.cluster.stored(follower, 'log')!;
  s.simulation.restart(follower);
  s.run(1_000);
  expect(accepted).toEqual(promised);
  expect(s.cluster.stored(follower, 'log')).toMatchObject({ promised, accepted });
});

test.each([1, 2, 3, 4])('a new leader proposes the accepted block with the highest ballot (seed %i)', (seed) => {
  const s = new Scenario(3, { seed });
  const [first, a, b] = s.roles;
  s.cut(first, a, b);
  s.cluster.replica(first)!.submit('lost', {}, { resolve() {}, reject() {} });
  s.until(() => s.status(a).leader === a || s.status(b).leader === b);
  s.run(100);
  s.simulation.crash(first);
  const [second, other] = s.status(a).leader === a ? [a, b] : [b, a];
  s.submit(second);
  if (seed % 2 === 0) s.simulation.crash(second); // otherwise the first hears of the commit, while it holds another block
  s.simulation.heal();
  s.simulation.restart(first);
  s.submit(other);
  s.submit(first);
  expect(s.history.stateOf(first)).toEqual(['w1', 'w2', 'w3']);
});

test('a server that is behind and is handed the leadership catches up before it leads', () => {
  const s = new Scenario(3, { tuning: { blockBytes: 1 } });
  const [leader, current, behind] = s.roles;
  s.cut(behind, leader, current);
  for (let i = 0; i < 50; i++) s.submit(leader);
  s.simulation.heal();
  s.cut(leader, current);
  s.until(
    () =>
      s.status(behind).height > 10 &&
      s.status(leader).members.every(({ id, connected }) => connected || id === current),
  );
  s.cluster.replica(leader)!.retire(() => {});
  s.until(() => s.status(behind).leader === behind);
  s.run(10);
  expect(s.status(behind).height).toBeGreaterThanOrEqual(49);
});
