import { expect, test } from '@jest/globals';
import { rendered } from '../../test/ink-screen.js';
import { replicaScreen, type ReplicaOverview, type ReplicaRow } from './replica-screen.js';

const snapshot = { height: 1000, index: 4000, bytes: 1536 };
const s1: ReplicaRow = {
  id: 'S1',
  address: '10.0.0.1:7001',
  role: 'voter',
  state: 'up',
  height: 1200,
  index: 5000,
  lag: 0,
  snapshot,
};
const unknown = { height: undefined, index: undefined, lag: undefined, snapshot: undefined };
const s2: ReplicaRow = { id: 'S2', address: '10.0.0.2:7001', role: 'learner', state: 'down', ...unknown };
const overview: ReplicaOverview = { cluster: 'words', leader: 'S1', hasMajority: true, members: [s1, s2] };
const events = ['first', 'second', 'third'].map((text) => ({ timeMs: new Date(2020, 0, 1, 12).getTime(), text }));

function draw(shown: ReplicaOverview, columns: number, rows: number): string[] {
  return rendered(replicaScreen(shown, events, { columns, rows }));
}

test('shows the leader, the members and the latest events that fit', () => {
  expect(draw(overview, 80, 10)).toMatchSnapshot();
});

test('tells members that run but reach nobody from members that are down', () => {
  const cutOff = { ...overview, leader: undefined, hasMajority: false };
  expect(draw({ ...cutOff, members: [{ ...s1, state: 'disconnected' }, s2] }, 80, 10)[0]).toContain(
    '1 of 2 running, cut off',
  );
  expect(draw({ ...cutOff, members: [{ ...s1, state: 'down' }, s2] }, 80, 10)[0]).toContain('0 of 2 up');
});

test('a small screen keeps role, state and lag, and counts the members that it leaves out', () => {
  const members = Array.from({ length: 9 }, (_, i) => ({ ...s1, id: `S${i + 1}` }));
  expect(draw({ ...overview, leader: undefined, hasMajority: false, members }, 44, 7)).toMatchSnapshot();
});

test('shows what each member runs, also an older one and one that is down', () => {
  const build = { version: '0.7.0', runtime: 'bun', runtimeVersion: '1.5.0' };
  const members: ReplicaRow[] = [{ ...s1, build }, s2, { ...s1, id: 'S3', build: { version: 'older' } }];
  const screen = draw({ ...overview, members }, 120, 10).join('\n');
  expect(screen).toMatch(/synod +runtime\nS1.* 0.7.0 +bun 1.5.0\nS2.* unknown +unknown\nS3.* older +unknown/);
});
