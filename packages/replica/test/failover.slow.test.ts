import { describe, expect, test } from '@jest/globals';
import { Scenario } from './scenario.js';

/** Freezes the leader until a write at a follower is answered, and returns how long that took. */
function freeze(s: Scenario): number {
  const [leader, follower] = s.roles;
  s.simulation.pause(leader);
  const ms = s.submit(follower);
  s.run(500);
  s.simulation.resume(leader);
  return ms;
}

describe.each([
  [2, 750],
  [50, 1_000],
  [100, 1_250],
])('with round trips of %i ms', (tripMs, resumeMs) => {
  const network = { delayMs: [tripMs / 2, tripMs / 2], detectionMs: [1, 3] } as const;

  test.each([3, 5])(`writes resume within ${resumeMs} ms after each of five freezes, 3 s apart (%i servers)`, (n) => {
    const s = new Scenario(n, { network });
    s.run(1_000);
    for (let i = 0; i < 5; i++) {
      const ms = freeze(s);
      expect(ms).toBeLessThan(resumeMs);
      s.run(2_500 - ms);
    }
  });

  test('a lone write at the leader takes one round trip and one write', () => {
    const s = new Scenario(3, { network });
    s.run(2_000);
    expect(s.submit(s.roles[0])).toBeCloseTo(tripMs + 5);
  });
});

const slowDisks = (s: Scenario, nodes: string[], factor: number): void => {
  for (const node of nodes) s.simulation.disk(node).slowDown(factor);
};

test.each<[string, (s: Scenario) => void]>([
  ['messages take 2 s', (s) => s.simulation.setWeather({ delayMs: [2_000, 2_000] })],
  ['messages take up to 3 s', (s) => s.simulation.setWeather({ delayMs: [1, 3_000] })],
  ['writes take 0.7 s', (s) => slowDisks(s, s.roles, 140)],
  ['writes take 1.5 s', (s) => slowDisks(s, s.roles, 300)],
  ['writes take 1.5 s on two of three disks', (s) => slowDisks(s, s.roles.slice(1), 300)],
])('a leader lasts while %s, and failover is quick again afterwards', (_, slowDown) => {
  const s = new Scenario(3, { quorumTimeoutMs: 60_000 });
  const [first, other] = s.roles;
  slowDown(s);
  s.simulation.crash(first);
  s.simulation.restart(first);
  s.history.submit(s.cluster.replica(other)!, 'first', undefined);
  s.until(() => s.history.words.length > 0, 60_000);
  const write = (ms: number): void => {
    for (const end = s.simulation.now + ms; s.simulation.now < end; s.run(1_000)) s.submit(other, 60_000);
  };
  write(30_000);
  const prepares = s.sent('prepare');
  write(200_000);
  expect(s.sent('prepare')).toBe(prepares);
  s.simulation.calm();
  slowDisks(s, s.roles, 1);
  s.run(120_000);
  expect(freeze(s)).toBeLessThan(750);
});

test.each<[string, (s: Scenario) => void]>([
  ['messages took 3 s', (s) => s.simulation.setWeather({ delayMs: [3_000, 3_000] })],
  ['writes took 1.5 s', (s) => slowDisks(s, s.roles, 300)],
  ['both followers were paused', (s) => s.roles.slice(1).forEach((follower) => s.simulation.pause(follower))],
])('five idle minutes after %s, failover takes at most a fifth longer than in a new cluster', (_, slowDown) => {
  // The followers suspect a leader at random ticks, so a single failover of a new cluster is no measure.
  const slowestNewMs = Math.max(...[1, 2, 3].map((seed) => freeze(new Scenario(3, { seed }))));
  const s = new Scenario(3, { quorumTimeoutMs: 60_000 });
  const servers = s.roles;
  slowDown(s);
  s.history.submit(s.cluster.replica(servers[0])!, 'first', undefined);
  s.run(40_000);
  s.simulation.calm();
  slowDisks(s, servers, 1);
  s.run(300_000);
  expect(freeze(s)).toBeLessThanOrEqual(1.2 * slowestNewMs);
});
