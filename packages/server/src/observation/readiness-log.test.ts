import { expect, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { ReadinessLog } from './readiness-log.js';

test('each lasting reason for not being ready is logged once, and then the end', async () => {
  const clock = new TestClock();
  const lines: string[] = [];
  let problem = (): string | undefined => 'S1 is starting';
  const observe = async () => ({ problem: problem(), peers: [] });
  const log = new ReadinessLog(observe, (_level, kind, message) => lines.push(`${kind} ${message}`), clock);
  await clock.advance(2_500);
  problem = () => undefined;
  await clock.advance(2_000);
  expect(lines).toEqual([]);

  problem = () => 'no majority';
  await clock.advance(20_000);
  problem = () => `${clock.now()} keys are left to copy`;
  await clock.advance(20_000);
  problem = () => undefined;
  await clock.advance(20_000);
  log.close();
  expect(lines).toEqual([
    'server-not-ready not ready: no majority',
    expect.stringMatching(/^server-not-ready .* keys are left/),
    expect.stringMatching(/^server-ready-again/),
  ]);
});
