import { expect, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { Store, type StoreCommand } from '../../test/store.js';
import { structuredCodec, type FullPosition } from '../index.js';
import { startTestCluster, type TestClusterOptions } from './index.js';

const add = (value: number): StoreCommand => ({ op: 'add', key: 'n', value });
const start = (options: Partial<TestClusterOptions<Store>> = {}) =>
  startTestCluster({ machine: () => new Store(), quorumTimeoutMs: 30_000, ...options });
const totals = (cluster: Awaited<ReturnType<typeof start>>) =>
  cluster.replicas.map(({ id }) => cluster.machine(id).values.get('n'));

test('another server leads after a crash, and the restarted one rebuilds its state in a new machine', async () => {
  await using cluster = await start();
  const leader = await cluster.leader();
  const machine = cluster.machine(leader.id);
  expect(await leader.submit(add(1))).toBe(1);
  cluster.crash(leader.id);
  expect(await leader.ended).toMatchObject({ code: 'unavailable' });
  await expect(leader.submit(add(100))).rejects.toMatchObject({ code: 'unavailable', definite: true });
  const next = await cluster.leader();
  expect(next.id).not.toBe(leader.id);
  expect(await next.submit(add(2))).toBe(3);
  await cluster.restart(leader.id);
  await cluster.sync();
  expect(totals(cluster)).toEqual([3, 3, 3]);
  expect(machine.values.get('n')).toBe(1);
});

test('acknowledged commands survive when all servers crash in the middle of others', async () => {
  await using cluster = await start({ snapshotEvery: 3 });
  for (let round = 1; round <= 5; round++) {
    await cluster.replica('S1').submit(add(1));
    const open = cluster.replica('S2').submit(add(1000), { id: `retried ${round}` });
    open.catch(() => {});
    for (let turn = 0; turn < round; turn++) await new Promise(setImmediate);
    await Promise.all(cluster.ids.map((id) => cluster.restart(id)));
    expect(await cluster.replica('S3').submit(add(1000), { id: `retried ${round}` })).toBe(round * 1001);
  }
});

test('an isolated leader commits nothing, and catches up from a snapshot after healing', async () => {
  await using cluster = await start({ snapshotEvery: 2 });
  const isolated = await cluster.leader();
  cluster.partition([isolated.id]);
  const leader = await cluster.leader();
  expect(leader.id).not.toBe(isolated.id);
  await expect(isolated.sync({ timeoutMs: 50 })).rejects.toMatchObject({ code: 'deadline' });
  for (let i = 0; i < 10; i++) await leader.submit(add(1));
  expect(cluster.machine(isolated.id).values.size).toBe(0);
  cluster.heal();
  await cluster.sync();
  expect(totals(cluster)).toEqual([10, 10, 10]);
  expect(cluster.machine(isolated.id).restores).toBeGreaterThan(0);
});

test('without a majority there is no leader, and a partition outlasts a restart', async () => {
  const clock = new TestClock();
  await using cluster = await clock.advanceUntil(start({ servers: ['a', 'b'], quorumTimeoutMs: 400, clock }));
  cluster.partition(['a'], ['b']);
  await cluster.restart('a');
  await expect(clock.advanceUntil(cluster.leader(), 600)).rejects.toMatchObject({ code: 'no_quorum' });
});

test('with a clock, elections, timeouts, joins and the times of commands follow that clock alone', async () => {
  const clock = new TestClock();
  const machine = () => ({ apply: (_: null, { time }: FullPosition) => time });
  await using cluster = await clock.advanceUntil(startTestCluster({ machine, clock }));
  const leader = await clock.advanceUntil(cluster.leader());
  const first = await leader.submit(null);
  await clock.advance(2_000);
  expect((await leader.submit(null)) - first).toBe(2_000);
  cluster.partition([leader.id]);
  const cut = clock.now();
  await expect(clock.advanceUntil(leader.sync({ timeoutMs: 50 }))).rejects.toMatchObject({ code: 'deadline' });
  expect(clock.now() - cut).toBeCloseTo(50);
  const next = await clock.advanceUntil(cluster.leader());
  expect(next.id).not.toBe(leader.id);
  cluster.heal();
  await clock.advanceUntil(cluster.add('S4'));
  await clock.advanceUntil(next.stop());
  expect(cluster.replicas).toHaveLength(3);
});

test('a cluster grows from one server, restarts a new one, and goes on without its founder', async () => {
  await using cluster = await start({ servers: 1 });
  await cluster.replica('S1').submit(add(1));
  await cluster.add('S2');
  await cluster.add('reader', { learner: true });
  const third = await cluster.add('S3');
  const roles = Object.fromEntries(third.status().members.map(({ id, role }) => [id, role]));
  expect(roles).toEqual({ S1: 'voter', S2: 'voter', reader: 'learner', S3: 'voter' });
  await cluster.restart('S2');
  await third.removeServer('S1');
  expect(await cluster.replica('S1').ended).toMatchObject({ code: 'removed' });
  await cluster.replica('reader').submit(add(1));
  await cluster.sync();
  expect(totals(cluster)).toEqual([2, 2, 2]);
});

test('a replica stops in order and can be restarted', async () => {
  await using cluster = await start();
  const leader = await cluster.leader();
  await leader.submit(add(1));
  await leader.stop();
  expect(await leader.ended).toBeUndefined();
  expect(cluster.replicas).toHaveLength(2);
  expect(await (await cluster.restart(leader.id)).submit(add(1))).toBe(2);
});

test('a restart rejects if `restore` throws', async () => {
  const machine = () => Object.assign(new Store(), { restore: () => Promise.reject(new Error('broken')) });
  await using cluster = await start({ servers: 1, machine, snapshotEvery: 1 });
  const stored = new Promise((resolve) => cluster.replica('S1').on('snapshot', resolve));
  await cluster.replica('S1').submit(add(1));
  await stored;
  await expect(cluster.restart('S1')).rejects.toThrow(/restore failed .*broken/);
  expect(cluster.replicas).toEqual([]);
});

test('the codec and the logger are used, and leaving the block ends every replica', async () => {
  const kinds: unknown[] = [];
  const log = (_: string, { server, kind }: Record<string, string>) => void kinds.push([server, kind]);
  let ended;
  {
    await using cluster = await startTestCluster({
      machine: () => ({ apply: (amount: bigint) => amount * 2n }),
      codec: structuredCodec,
      logger: { debug: log, info: log, warn: log, error: log },
      quorumTimeoutMs: 30_000,
    });
    expect(await cluster.replica('S2').submit(2n)).toBe(4n);
    ended = cluster.replicas.map((replica) => replica.ended);
  }
  expect(await Promise.all(ended)).toEqual([undefined, undefined, undefined]);
  expect(kinds).toContainEqual(['S2', 'leader-changed']);
});

test.each<[object, string]>([
  [{ machine: undefined }, 'machine: must be a function'],
  [{ machine: () => ({}) }, 'machine: must be a function that returns a new object with `apply`, got {}'],
  [{ machine: () => ({ apply() {} }), snapshotEvery: 2 }, 'snapshotEvery: needs `snapshot`'],
  [{ servers: 0 }, 'servers: must be'],
  [{ servers: ['a', 'a'] }, 'servers'],
  [{ clock: Date }, 'clock: must have the functions now, at, soon'],
  [{ quorumTimeoutMs: '1' }, 'quorumTimeoutMs: must be'],
])('an invalid option is refused: %#', async (options, message) => {
  await expect(start(options)).rejects.toMatchObject({ code: 'config', message: expect.stringContaining(message) });
});

test('unknown and duplicate servers are refused, and so is a start after the stop', async () => {
  await using cluster = await start({ servers: 1 });
  expect(() => cluster.crash('S9')).toThrow('there is no server "S9", only S1');
  expect(() => cluster.partition('S1' as never)).toThrow('must get lists of ids');
  await expect(cluster.add('S1')).rejects.toThrow('id: must not be that of a running server');
  await cluster.stop();
  await expect(cluster.restart('S1')).rejects.toThrow('has been stopped');
});
