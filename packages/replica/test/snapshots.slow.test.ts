import { expect, test } from '@jest/globals';
import type { Message } from '@synod/paxos/multi';
import { Scenario } from './scenario.js';

/** One server has missed 100 commands, and the others have deleted them. */
function behind() {
  const s = new Scenario(3, { snapshotEvery: 5, chunkBytes: 16, tuning: { keptBlocks: 0 } });
  const [leader, , away] = s.roles;
  s.simulation.crash(away);
  for (let i = 0; i < 100; i++) s.submit(leader);
  s.run(1_000);
  return { s, leader, away };
}

const keys = (s: Scenario, node: string, prefix: string) =>
  [...s.simulation.durable(node).keys()].filter((key) => key.startsWith(prefix)).length;

test('the log behind a snapshot is deleted, and so are older snapshots', () => {
  const { s, leader } = behind();
  expect(keys(s, leader, 'log/')).toBeLessThanOrEqual(5);
  expect(keys(s, leader, 'snapshot/')).toBe(s.cluster.stored(leader, 'snapshots')!.current!.chunks);
});

test('a server far behind needs one snapshot, while commits and newer snapshots go on', () => {
  const { s, leader, away } = behind();
  s.simulation.restart(away);
  s.until(() => s.sent('chunk') > 0);
  for (let i = 0; i < 6; i++) s.submit(leader);
  expect(s.history.answers['restored']).toBeUndefined();
  for (let i = 0; i < 94; i++) s.submit(leader);
  s.submit(away);
  expect([s.sent('offer'), s.history.answers['restored'], s.history.stateOf(away).length]).toEqual([1, 1, 201]);
});

test('a crash during the transfer leaves the old state, and no chunk behind', () => {
  const { s, away } = behind();
  s.simulation.restart(away);
  s.until(() => keys(s, away, 'snapshot/') > 5);
  s.simulation.crash(away);
  expect(s.cluster.stored(away, 'snapshots')!.current).toBeUndefined();
  s.simulation.restart(away);
  s.run(2_000);
  expect(s.history.stateOf(away)).toHaveLength(100);
  expect(keys(s, away, 'snapshot/')).toBe(s.cluster.stored(away, 'snapshots')!.current!.chunks);
});

test('a server whose source stops during the transfer soon fetches from another one', () => {
  const { s, away } = behind();
  s.simulation.restart(away);
  const chunk = () => s.simulation.inFlight.find(({ message }) => (message as Message).type === 'chunk');
  s.until(() => chunk() !== undefined);
  s.simulation.crash(chunk()!.from);
  s.run(2_500);
  expect(s.history.stateOf(away)).toHaveLength(100);
});

test('a snapshot that arrives damaged is fetched again', () => {
  const { s, away } = behind();
  s.simulation.restart(away);
  const chunk = () =>
    s.simulation.inFlight.map(({ message }) => message as Message).find((it) => it.type === 'chunk' && it.index === 3);
  s.until(() => chunk() !== undefined);
  (chunk() as Message<'chunk'>).data.fill(0x21);
  s.run(2_000);
  expect([s.sent('offer'), s.history.stateOf(away)]).toEqual([2, s.history.words]);
});

test('an id is remembered across a snapshot, on a server that never applied its command', () => {
  const s = new Scenario(3, { snapshotEvery: 5, tuning: { keptBlocks: 0 } });
  const [leader, , away] = s.roles;
  const once = (node: string) => {
    const end = s.begin<number>((settle) => s.cluster.replica(node)!.submit('once', { id: 'a' }, settle));
    s.until(() => end.isOver);
    return end.value;
  };
  s.simulation.crash(away);
  expect(once(leader)).toBe(1);
  for (let i = 0; i < 20; i++) s.submit(leader);
  s.run(500);
  s.simulation.restart(away);
  s.run(500);
  expect([once(away), s.history.answers['restored'], s.history.words.length]).toEqual([1, 1, 21]);
});
