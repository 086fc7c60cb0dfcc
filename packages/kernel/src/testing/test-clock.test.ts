import { expect, test } from '@jest/globals';
import { TestClock } from './test-clock.js';

test('timers run in order and at their own times, unless they are cancelled or not yet due', async () => {
  const [clock, ran] = [new TestClock(), [] as string[]];
  const set = (name: string, time: number) => clock.at(time, () => ran.push(`${name} at ${clock.now()}`));
  for (const [name, time] of Object.entries({ second: 20, third: 20, first: 10, late: 31 })) set(name, time);
  set('cancelled', 15)();
  await clock.advance(30);
  expect([ran, clock.now()]).toEqual([['first at 10', 'second at 20', 'third at 20'], 30]);
});

test('work that takes many turns ends before the time moves', async () => {
  const clock = new TestClock();
  const work = async () => {
    for (let turn = 0; turn < 20; turn++) await new Promise<void>((resolve) => clock.soon(resolve));
    return clock.now();
  };
  clock.at(1, () => {});
  const endedAt = work();
  await clock.advance(5);
  expect(await endedAt).toBe(0);
});

test('advanceUntil stops when the promise settles, and gives up at its limit', async () => {
  const clock = new TestClock();
  const sleep = (ms: number) => new Promise((resolve) => clock.at(clock.now() + ms, () => resolve(ms)));
  const long = sleep(1_000);
  expect([await clock.advanceUntil(sleep(40)), clock.now()]).toEqual([40, 40]);
  await expect(clock.advanceUntil(sleep(1).then(() => Promise.reject(new Error('mine'))))).rejects.toThrow('mine');
  await expect(clock.advanceUntil(long, 100)).rejects.toThrow('did not settle within 100 ms');
});

test.each([-1, NaN, Infinity])('it refuses to advance by %d', async (ms) => {
  await expect(new TestClock().advance(ms)).rejects.toThrow('ms: must be');
});
