// The only member of a cluster rests while nothing happens, and is as quick as ever when something does.
import { expect, test } from '@jest/globals';
import { Scenario } from '../../test/scenario.js';

function wakesWithin(s: Scenario, ms: number): number {
  const before = s.simulation.counts.inputs.wake!;
  s.run(ms);
  return s.simulation.counts.inputs.wake! - before;
}

test('an idle server that is alone wakes once a second', () => {
  const s = new Scenario(1);
  s.submit('S1');
  s.run(1_000);
  expect(wakesWithin(s, 60_000)).toBeLessThanOrEqual(60);
});

test('what a command leaves for the next write is written within a heartbeat, even after a rest', () => {
  const s = new Scenario(1);
  s.run(10_100);
  s.submit('S1');
  s.run(110);
  expect(s.cluster.stored('S1', 'log')!.applied).toBe(s.status('S1').height);
});

test('a server that joins a resting one gets its vote, and neither rests from then on', () => {
  const s = new Scenario(2, { founders: ['S1'] });
  s.run(10_100);
  s.simulation.start(['S2']);
  s.until(() => s.status('S1').members.at(1)?.role === 'voter', 900);
  s.run(1_000);
  expect(wakesWithin(s, 10_000)).toBeGreaterThanOrEqual(2 * 100);
});
