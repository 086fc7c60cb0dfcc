import { expect, test } from '@jest/globals';
import type { Clock } from '@synod/kernel';
import { TestClock } from '@synod/kernel/testing';
import { startTestCluster } from '../src/testing/index.js';

const machine = () => ({ apply: () => undefined });

test('addServer waits for the vote of a running server through a pause of its own process', async () => {
  const timers = new TestClock();
  let pausedMs = 0;
  const clock: Clock = {
    now: () => timers.now() + pausedMs,
    at: (time, task) => timers.at(time - pausedMs, task),
    soon: (task) => timers.soon(task),
  };
  await using cluster = await timers.advanceUntil(startTestCluster({ machine, servers: 1, clock }));
  const address = '127.0.0.1:7002';
  await timers.advanceUntil(cluster.add('S2', { address, learner: true }));
  const founder = cluster.replica('S1');
  const roleOfS2 = () => founder.status().members.find(({ id }) => id === 'S2')?.role;

  const added = founder.addServer({ id: 'S2', address, learner: false });
  await timers.advance(0);
  expect(roleOfS2()).toBe('joining');
  pausedMs = 2_000;
  await timers.advanceUntil(added);
  expect(roleOfS2()).toBe('voter');
});

test('addServer resolves without a vote for a server that does not run', async () => {
  const clock = new TestClock();
  await using cluster = await clock.advanceUntil(startTestCluster({ machine, servers: 1, clock }));
  const founder = cluster.replica('S1');
  const added = founder.addServer({ id: 'S2', address: '127.0.0.1:7002' }, { timeoutMs: 30_000 });
  await clock.advanceUntil(added, 2_000);
  expect(founder.status().members).toMatchObject([{ role: 'voter' }, { role: 'joining', connected: false }]);
});
