import { expect, test } from '@jest/globals';
import { ServerHealth } from './server-health.js';

test('is good until it fails, and again after any answer', () => {
  const health = new ServerHealth();
  expect(health.isGood).toBe(true);
  health.failed(100);
  expect(health.isGood).toBe(false);
  health.answered(200);
  expect(health.isGood).toBe(true);
});

test('after it failed one caller looks after it every second', () => {
  const health = new ServerHealth();
  expect(health.takeProbe(5_000)).toBe(false);
  health.failed(100);
  const times = [100, 1_099, 1_100, 1_100, 2_099, 2_100, 2_101];
  expect(times.map((now) => health.takeProbe(now))).toEqual([false, false, true, false, false, true, false]);
  expect(health.isGood).toBe(false);
});

test('is quiet since its last answer, for ever without one', () => {
  const health = new ServerHealth();
  expect(health.quietMs(1_000)).toBe(Infinity);
  health.answered(1_000);
  expect(health.quietMs(1_200)).toBe(200);
});

test('neglects a question when it answers later ones, or none at all; not while it answers earlier ones', () => {
  const health = new ServerHealth();
  health.answered(1_000, 900);
  expect([899, 900, 901].map((askedAt) => health.neglects(askedAt, 1_199, 200))).toEqual([true, false, false]);
  expect(health.neglects(901, 1_200, 200)).toBe(true);
  health.answered(1_200);
  expect(health.neglects(901, 1_300, 200)).toBe(false);
});
