// The ends of leases across restarts, and the switch that enables the commands for them.
import { describe, expect, test } from '@jest/globals';
import { startCluster } from '../../test/cluster.js';
import { startStore } from '../../test/store.js';
import { commandCodec, type Command } from '../store/commands.js';
import { KvMachine } from '../store/kv-machine.js';
import { LevelPoll } from './level-poll.js';

test.each([1, 3])('a TTL runs on while %d servers restart in turn, and never ends early', async (count) => {
  const { store, kv } = await startStore(count);
  await kv.put('k', '', { ttl: 20 });
  let seconds = 0;
  for (; await store.advanceUntil(kv.get('k')); seconds += 2.5) {
    expect(seconds).toBeLessThan(30);
    await store.advance(2_500);
    await store.restart(store.servers[(seconds / 2.5) % count]!);
  }
  expect(seconds).toBeGreaterThanOrEqual(17.5);
});

test('the client URL of a removed server is forgotten, and that of an absent member is not', async () => {
  const { clock, cluster, a, b, c } = await startCluster();
  const advertised = () => [a, b].map(({ node }) => new Set(node.machine.state.clientUrls.keys()));
  for (const { node, id } of [a, b, c]) node.clientUrl = `http://${id}:2379`;
  await clock.advance(500);
  cluster.crash(c.id);
  await clock.advance(500);
  expect(advertised()).toEqual(Array(2).fill(new Set([a.id, b.id, c.id])));
  await clock.advanceUntil(a.node.replica.removeServer(c.id));
  await clock.advance(500);
  expect(advertised()).toEqual(Array(2).fill(new Set([a.id, b.id])));
});

test('an age counts once, and not for a lease that was renewed within it', async () => {
  const machine = new KvMachine();
  const lease = (type: 'leaseGrant' | 'leaseKeepAlive', ID: bigint) =>
    ({ type, request: { ID, TTL: 9n }, quotaBytes: 1e6 }) as Command;
  const commands: Command[] = [
    ...[lease('leaseGrant', 1n), lease('leaseGrant', 2n), { type: 'enable', level: 2 } as const],
    ...[{ type: 'age', since: 3, ms: 10 } as const, lease('leaseKeepAlive', 2n)],
    ...[{ type: 'age', since: 4, ms: 100 } as const, { type: 'age', since: 4, ms: 1_000 } as const],
  ];
  commands.forEach((command, i) => machine.apply(commandCodec.decode(commandCodec.encode(command)), { index: i + 1 }));
  const copy = new KvMachine();
  await copy.restore(machine.snapshot());
  expect([...copy.state.leases.values()].map(({ ageMs }) => ageMs)).toEqual([110, 0]);
  expect(copy.state).toMatchObject({ level: 2, agedAt: 6 });
});

describe('a level', () => {
  const advertise = (server: string, question?: number, level = 2) =>
    ({ type: 'advertise', server, url: '', poll: question === undefined ? undefined : { question, level } }) as const;

  test('is enabled only when every member has answered the last question', () => {
    let now = 0;
    const poll = new LevelPoll({ now: () => now, at: () => () => {}, soon() {} }, 2);
    const due = () => poll.due(advertise('S1'), 1, ['S1', 'S2', 'S3']);
    const round = (question: number, ...answers: [string, number][]) => {
      expect(due()).toEqual(advertise('S1', 0));
      poll.applied(advertise('S1', 0), question, 'S1');
      for (const [server, to] of answers) poll.applied(advertise(server, to), question + 1, 'S1');
      return due();
    };
    expect(round(10, ['S2', 10])).toBeUndefined();
    now += 5_000;
    expect(round(20, ['S3', 20], ['S2', 10])).toBeUndefined();
    now += 5_000;
    expect(round(30, ['S3', 30], ['S2', 30])).toEqual({ type: 'enable', level: 2 });
  });

  test('stays at 1 while a member is out of reach, and is asked for in a form that level 1 reads', async () => {
    const { clock, cluster, a, c } = await startCluster();
    cluster.partition([c.id]);
    await a.put('k', '', { ttl: 600 });
    await clock.advance(6_000);
    expect(a.node.endsTtlLeases()).toBe(false);
    cluster.heal();
    await clock.advance(6_000);
    expect([a.node.endsTtlLeases(), c.node.endsTtlLeases()]).toEqual([true, true]);
    await a.delete('k');
    await clock.advance(80_000);
    expect(await a.leases()).toEqual([]);
    const plain = commandCodec.encode(advertise('S1'));
    expect(commandCodec.encode(advertise('S1', 7)).subarray(0, plain.length)).toEqual(plain);
  });
});
