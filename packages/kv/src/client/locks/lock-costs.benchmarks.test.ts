// The commits, requests and messages that locks take.
import { describe, expect, test } from '@jest/globals';
import { blocksOf } from '../../../test/blocks.js';
import { gate, startCluster } from '../../../test/cluster.js';
import { observedClient, Traffic } from '../../../test/observed-client.js';
import { contend } from '../../../test/store.js';
import type { LockOptions } from '../../protocol/api.js';
import { knownLevel } from '../../store/commands.js';
import { ClientProcess } from '../../testing/client-process.js';
import { memoryClient, MemoryPort } from '../../testing/memory-channel.js';

describe.each([
  ['embedded in the leader', 'a', false],
  ['embedded in a follower', 'b', false],
  ['of the leader', 'a', true],
  ['of a follower', 'b', true],
] as const)('a client %s that locks again and again', (_, id, isRemote) => {
  const releaseOfEtcd = ['deleteRange', 'leaseGrant', 'leaseRevoke'];
  test.each([
    ['at once, logs two commands', knownLevel, 0, ['lockJoin'], ['lockLeave']],
    ['after a second, logs two commands', knownLevel, 1_000, ['lockJoin'], ['lockLeave']],
    ['at once, takes two commits of 0.4.0', 4, 0, ['txn'], releaseOfEtcd],
    ['after a second, takes two commits of 0.4.0', 4, 1_000, ['leaseKeepAlive', 'txn'], releaseOfEtcd],
  ])('%s', async (_, level, pauseMs, acquiring, releasing) => {
    const { clock, [id]: server } = await startCluster({ level });
    await clock.advance(1_000);
    const port = new MemoryPort(server.node);
    const random = () => 0;
    const kv = isRemote ? memoryClient(new ClientProcess(clock, random), [() => port], { random }) : server;
    const blocks = blocksOf(server.node);
    for (let round = 0; round < 6; round++) {
      await clock.advance(pauseMs);
      blocks.length = 0;
      const beforeTask = await kv.lock(`name ${round}`, () => blocks.splice(0));
      await clock.advance(0);
      if (round >= 2) expect([beforeTask, blocks]).toEqual([[acquiring], [releasing]]);
    }
  });
});

test.each([
  ['a lock', {}, 1],
  ['a semaphore', { permits: 3 }, 3],
])(
  'the hand-over of %s takes one commit and one message, and no request of the waiter',
  async (_, options, holders) => {
    const { clock, a } = await startCluster();
    const traffic = new Traffic();
    const held = Array.from({ length: holders }, () => contend(a, 'x', options));
    await clock.advance(0);
    const waiter = contend(observedClient(a.backend, clock, traffic), 'x', options);
    await clock.advance(0);
    const blocks = blocksOf(a.node);
    traffic.reset();
    await held[0]!.release();
    await waiter.begun;
    expect([blocks.length, traffic.messages, traffic.calls, traffic.watches]).toEqual([1, 1, [], 0]);
  },
);

/** All contenders queue behind one holder. Their tasks then end in no particular order, up to ten at a time. */
async function costOfEach(count: number, clientCount: number, optionsOf: (index: number) => LockOptions) {
  const { clock, a } = await startCluster();
  const traffic = new Traffic();
  const clients = Array.from({ length: clientCount }, () => observedClient(a.backend, clock, traffic));
  const first = contend(a, 'x');
  await first.begun;
  const running: (() => void)[] = [];
  const task = () => {
    const done = gate();
    running.push(done.open);
    return done;
  };
  const all = Array.from({ length: count }, (_, i) => clients[i % clientCount]!.lock('x', task, optionsOf(i)));
  await clock.advance(0);
  await first.release();
  for (let ended = 0; ended < count;) {
    await clock.advance(0);
    expect(running).not.toHaveLength(0);
    for (const end of running.splice((ended * 37) % running.length, 10)) {
      end();
      ended++;
    }
  }
  await Promise.all(all);
  return { requests: (traffic.calls.length + traffic.watches) / count, keys: traffic.keys / count };
}

describe.each([
  ['200 contenders', 200],
  ['(large) 1,000 contenders', 1_000],
  ['(large) 10,000 contenders', 10_000],
])('each of %s has the same bounded cost', (_, count) => {
  // A grant, the transaction, the revocation and the delete are four requests.
  test.each<[string, (index: number) => LockOptions]>([
    ['a semaphore', () => ({ permits: 100 })],
    ['a shared lock', () => ({ mode: 'shared' })],
    ['readers and writers', (index: number) => ({ mode: index % 7 ? 'shared' : 'exclusive' })],
  ])(
    'for %s: a client learns of each key when it comes and when it goes',
    async (_, optionsOf) => {
      for (const clients of [1, 20]) {
        const { requests, keys } = await costOfEach(count, clients, optionsOf);
        expect(requests).toBeLessThan(5);
        expect(keys).toBeLessThan(2.2 * clients);
      }
    },
    300_000,
  );

  // A client that sleeps reads the front of the queue, 32 keys, before and after.
  test.each([
    ['one client', 1, 4.1, 2.5],
    ['twenty clients', 20, 9, 75],
    ['a client each', count, 10, 75],
  ])(
    'for a lock, from %s',
    async (_, clients, mostRequests, mostKeys) => {
      const { requests, keys } = await costOfEach(count, clients, () => ({}));
      expect(requests).toBeLessThan(mostRequests);
      expect(keys).toBeLessThan(mostKeys);
    },
    300_000,
  );
});

test('shared holders that arrive one after another do not each read all the others', async () => {
  const { clock, a } = await startCluster();
  const traffic = new Traffic();
  const kv = observedClient(a.backend, clock, traffic);
  for (let i = 0; i < 100; i++) await contend(kv, 'x', { mode: 'shared' }).begun;
  expect(traffic.keys).toBeLessThan(150);
});

test.each(['a second', 'some hand-overs'])('a client stops following a queue %s after its last wait', async (how) => {
  const { clock, a } = await startCluster();
  const traffic = new Traffic();
  const holder = contend(a, 'x');
  await holder.begun;
  const waited = observedClient(a.backend, clock, traffic).lock('x', () => {});
  await clock.advance(0);
  await Promise.all([holder.release(), waited]);
  expect(traffic.openWatches).toBe(1);
  if (how === 'a second') await clock.advance(1_001);
  else for (let i = 0; i < 6; i++) await a.lock('x', () => {});
  expect(traffic.openWatches).toBe(0);
});
