import { afterEach, expect, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { startTestCluster } from '../testing/index.js';

type Line = Readonly<Record<string, string | undefined>>;

let stop = async (): Promise<void> => {};
afterEach(() => stop());

async function start() {
  const clock = new TestClock();
  const lines: Line[] = [];
  const add = (message: string, fields?: object): void => void lines.push({ message, ...fields });
  const logger = { debug() {}, info: add, warn: add, error: add };
  const machine = () => ({ apply: (command: number) => command });
  const cluster = await clock.advanceUntil(startTestCluster({ machine, clock, logger }));
  stop = () => cluster.stop();
  const { id: leader } = await clock.advanceUntil(cluster.leader());
  await clock.advance(500);
  lines.length = 0;
  const [follower, other] = cluster.ids.filter((id) => id !== leader) as [string, string];
  const logOf = (id: string, kinds: RegExp): Line[] =>
    lines.filter(({ server, kind }) => server === id && kinds.test(kind!));
  return { clock, cluster, leader, follower, other, logOf };
}

const newLeader = { kind: 'leader-changed' };

test('an election after a crash is explained by the lost connection', async () => {
  const { clock, cluster, leader, follower, logOf } = await start();
  cluster.crash(leader);
  await clock.advance(2_000);
  expect(logOf(follower, /^leader/)).toMatchObject([{ kind: 'leader-lost', leader, cause: 'unreachable' }, newLeader]);
});

test('an election after a handover is explained on both servers', async () => {
  const { clock, cluster, leader, follower, logOf } = await start();
  cluster.replica(leader).handOver(follower);
  await clock.advance(2_000);
  for (const id of [leader, follower]) {
    expect(logOf(id, /^leader/)).toMatchObject([{ kind: 'leader-lost', cause: 'handed-over' }, newLeader]);
  }
});

test('a leader that is cut off logs why it steps down, its lack of a majority once, and the end', async () => {
  const { clock, cluster, leader, follower, other, logOf } = await start();
  cluster.partition([leader], [follower, other]);
  await clock.advance(5_000);
  cluster.heal();
  await clock.advance(2_000);
  const expected = [{ cause: 'no-majority' }, { kind: 'majority-lost' }, { kind: 'majority-found' }];
  expect(logOf(leader, /^majority|^leader-lost/)).toMatchObject(expected);
});

test('a server that starts without a majority says whom it lacks, and when it has one', async () => {
  const { clock, cluster, leader, follower, logOf } = await start();
  for (const id of cluster.ids) cluster.crash(id);
  await clock.advanceUntil(cluster.restart(follower));
  await clock.advance(8_000);
  await clock.advanceUntil(cluster.restart(leader));
  await clock.advance(2_000);
  const awaited = { kind: 'majority-awaited', message: expect.stringContaining(leader) };
  expect(logOf(follower, /^majority/)).toMatchObject([awaited, { kind: 'majority-found' }]);
});

test('a server that is far behind logs once that it catches up, and the end', async () => {
  const { clock, cluster, leader, follower, logOf } = await start();
  cluster.crash(follower);
  for (let i = 0; i < 150; i++) await clock.advanceUntil(cluster.replica(leader).submit(i));
  await clock.advanceUntil(cluster.restart(follower));
  await clock.advance(2_000);
  expect(logOf(follower, /^catching|^caught/)).toMatchObject([{ kind: 'catching-up' }, { kind: 'caught-up' }]);
});
