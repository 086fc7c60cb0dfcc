import { expect, test } from '@jest/globals';
import { Scenario } from './scenario.js';

/** Blocks the servers for one step. Then each in turn runs for a moment. */
function work(s: Scenario, nodes: readonly string[], stepMs: number): void {
  for (const node of nodes) s.simulation.pause(node);
  for (const node of nodes) {
    s.run(stepMs / nodes.length);
    s.simulation.resume(node);
    s.run(0.5);
    s.simulation.pause(node);
  }
}

test.each([100, 250, 400])('leaders that become busy one after the other all hand over: steps of %i ms', (stepMs) => {
  const s = new Scenario(3);
  for (let round = 0; round < 4; round++) {
    const [leader, follower] = s.roles;
    for (let step = 0; step < 16; step++) {
      s.history.submit(s.cluster.replica(follower)!, `${round}.${step}`, undefined);
      work(s, [leader], stepMs);
    }
    expect(s.status(follower).leader).not.toBe(leader);
    s.simulation.resume(leader);
    s.run(100);
  }
});

test.each([250, 500])('a busy leader hands over to a server that was busy just before: steps of %i ms', (stepMs) => {
  const s = new Scenario(3);
  const [leader, first, second] = s.roles;
  for (const node of [first, second]) {
    for (let step = 0; step < 5; step++) work(s, [node], 1_000);
    s.simulation.resume(node);
  }
  for (let step = 0; step < 16; step++) work(s, [leader], stepMs);
  expect(s.status(first).leader).not.toBe(leader);
});

test.each([1_000, 2_000, 3_000])('the leader stays when all servers begin to work in steps of %i ms', (stepMs) => {
  const s = new Scenario(3);
  const { roles } = s;
  for (let step = 0; step < 20; step++) {
    s.history.submit(s.cluster.replica(roles[1])!, `${step}`, undefined);
    work(s, roles, stepMs);
    for (const node of roles) expect(s.status(node).leader).toBe(roles[0]);
  }
});

test('busy followers still replace a leader that has frozen', () => {
  const s = new Scenario(3);
  const [leader, ...followers] = s.roles;
  s.simulation.pause(leader);
  for (let step = 0; step < 20; step++) work(s, followers, 1_000);
  expect(followers).toContain(s.status(followers[0]).leader);
});

test.each([50, 100, 160, 250, 400])('the leader stays if all disks take %i ms for a write', (writeMs) => {
  const s = new Scenario(3);
  const [, follower] = s.roles;
  for (const node of s.roles) s.simulation.disk(node).slowDown(writeMs / 5);
  const prepares = s.sent('prepare');
  for (let write = 0; write < 40; write++) {
    s.submit(follower);
    s.run((write % 4) * 300);
  }
  expect(s.sent('prepare')).toBe(prepares);
});
