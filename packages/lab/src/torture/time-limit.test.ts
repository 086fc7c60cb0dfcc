import { expect, test } from '@jest/globals';
import { runFor } from './time-limit.js';

const never = new AbortController().signal;
const fired = (signal: AbortSignal) =>
  new Promise<boolean>((resolve) => signal.addEventListener('abort', () => resolve(true)));

test('the time is extended while that is needed', async () => {
  let asked = 0;
  await runFor(0, never, fired, { isNeeded: () => ++asked < 3, seconds: 60 });
  expect(asked).toBe(3);
});

test('an extension has a limit', async () => {
  expect(await runFor(0, never, fired, { isNeeded: () => true, seconds: 0 })).toBe(true);
});

test('the signal fires when the work has ended', async () => {
  expect((await runFor(1000, never, async (signal) => signal)).aborted).toBe(true);
});

test('an outer signal ends the work early', async () => {
  const stop = new AbortController();
  const work = runFor(1000, stop.signal, fired);
  stop.abort();
  expect(await work).toBe(true);
});
