import { expect, test } from '@jest/globals';
import { Scenario } from './scenario.js';

test('a call that times out while its server catches up says so, and one without a majority says that', () => {
  const s = new Scenario(3, { tuning: { blockBytes: 1 }, quorumTimeoutMs: 200 });
  const [leader, other, late] = s.roles;
  s.cut(late, leader, other);
  for (let command = 0; command < 400; command++) s.submit(leader);
  const errorOfSync = () => {
    const end = s.begin<void>((settle) => s.cluster.replica(late)!.sync({}, settle));
    s.until(() => end.isOver);
    return end.error?.message;
  };
  expect(errorOfSync()).toMatch(/^no majority answered in time/);
  s.simulation.heal();
  expect(errorOfSync()).toMatch(new RegExp(`^${late} is \\d+ blocks behind, and did not catch up in time`));
});

test('a server that is behind catches up while every block is full and the load goes on', () => {
  const s = new Scenario(3, { tuning: { blockBytes: 1 }, network: { delayMs: [20, 20], detectionMs: [1, 3] } });
  const [leader, other, late] = s.roles;
  s.cut(late, leader, other);
  for (let command = 0; command < 50; command++) s.submit(leader);
  s.simulation.heal();
  for (let command = 0; command < 50; command++) s.submit(leader);
  expect(s.status(leader).height - s.status(late).height).toBeLessThanOrEqual(2);
});
