import { expect, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import type { Head } from '@synod/paxos/multi';
import { Scenario } from '../../test/scenario.js';
import type { Notice, SnapshotNotice } from '../encoding/notices.js';
import type { Ports } from '../ports/ports.js';
import { History } from '../simulation/history.js';
import { SnapshotTurns } from './snapshot-turns.js';

/** Each snapshot takes `snapshotMs` of its server, and commands are committed meanwhile. */
function start(servers: number, snapshotMs: (server: string) => number, snapshotEvery?: number) {
  const taking = new Set<string>();
  const taken: { server: string; commands: number; atOnce: number }[] = [];
  const history = new History((problem) => s.simulation.violation(problem));
  const slow: string[] = [];
  const s: Scenario = new Scenario(servers, {
    onEvent: (server, kind) => kind === 'snapshot-slow' && slow.push(server),
    machine: (server, clock, random) => {
      const snapshot = () => {
        taking.add(server);
        taken.push({ server, commands: history.stateOf(server).length, atOnce: taking.size });
        const then = (resolve: (step: unknown) => void) =>
          clock.at(clock.now() + snapshotMs(server), () => {
            taking.delete(server);
            resolve({ done: true });
          });
        return { [Symbol.asyncIterator]: () => ({ next: () => ({ then }) }) as unknown as AsyncIterator<Uint8Array> };
      };
      return { ...history.machine(server, clock, random), snapshot, snapshotEvery, leastLogBytes: 4_000 };
    },
  });
  const submit = (count: number) => {
    for (let i = 0; i < count; i++) {
      let isAnswered = false;
      history.submit(s.cluster.replica(s.roles[0])!, `w${history.words.length}`, undefined, () => (isAnswered = true));
      s.until(() => isAnswered);
    }
  };
  return { s, slow, taken, taking, submit, servers: () => new Set(taken.map(({ server }) => server)).size };
}

test.each([
  [2, 1],
  [3, 1],
  [5, 2],
])('of %i voters, all take their snapshot without further commands, and %i at a time', (voters, most) => {
  const { s, taken, submit, servers } = start(voters, () => 15_000);
  submit(30);
  s.run(voters * 15_000);
  expect([servers(), Math.max(...taken.map(({ atOnce }) => atOnce))]).toEqual([voters, most]);
});

test('a lone voter needs no turn, and logs nothing for its snapshots', () => {
  const { s, taken, submit } = start(1, () => 10);
  const { height } = s.status('S1');
  submit(70);
  expect([taken.length, s.status('S1').height]).toEqual([2, height + 70]);
});

test('`snapshotEvery` keeps its heights on all servers', () => {
  const { s, taken, submit } = start(3, () => 1_000, 10);
  submit(10);
  s.run(200);
  expect(taken.map(({ commands, atOnce }) => [commands, atOnce])).toEqual([
    [10, 1],
    [10, 2],
    [10, 3],
  ]);
});

test('a server that crashes in its turn holds up the others for ten seconds', () => {
  const { s, taken, taking, submit } = start(3, () => 60_000);
  submit(30);
  s.run(200);
  s.simulation.crash([...taking][0]!);
  s.run(8_000);
  expect(taken).toHaveLength(1);
  s.run(6_000);
  expect(taken).toHaveLength(2);
});

test("a snapshot that hangs does not make the others' logs grow without bound", () => {
  let hung: string | undefined;
  const { s, taken, submit, servers } = start(3, (server) => ((hung ??= server) === server ? 1e9 : 1_000));
  submit(120);
  s.run(50_000);
  expect(servers()).toBe(1);
  s.run(20_000);
  expect(servers()).toBe(3);
  expect(taken.map(({ atOnce }) => atOnce)).toEqual([1, 2, 2]);
});

test('a snapshot that hangs is reported once, by its server', () => {
  let hung: string | undefined;
  const { s, slow, submit } = start(3, (server) => ((hung ??= server) === server ? 1e9 : 10));
  submit(30);
  s.run(200_000);
  expect(slow).toEqual([hung]);
});

test('servers that have missed notices, and heard the others in another order, agree on whose turn it is', async () => {
  const clock = new TestClock();
  const ids = ['S1', 'S2', 'S3'];
  const head = { config: { members: ids.map((id) => ({ id, role: 'voter' })) } } as unknown as Head;
  const sent = new Map<string, SnapshotNotice>();
  const queues = ids.map((self) => {
    const announce = (notice: Notice, done: () => void) => {
      sent.set(self, notice as SnapshotNotice);
      clock.soon(done);
      return () => {};
    };
    return new SnapshotTurns({ clock, context: { self } } as unknown as Ports, { announce }, () => {});
  });
  for (const queue of queues) queue.ask(head, Infinity);
  // S2 asks first, but only the others apply that block.
  for (const queue of [queues[0]!, queues[2]!]) queue.hear('S2', sent.get('S2')!, 1);
  for (const queue of queues) for (const id of ['S1', 'S3', 'S2']) queue.hear(id, sent.get(id)!, id === 'S2' ? 3 : 2);
  await clock.advance(3_000);
  for (const queue of queues) for (const id of ids) queue.hear(id, sent.get(id)!, 4);
  expect(queues.map((queue) => queue.ask(head, Infinity))).toEqual([true, false, false]);
});
