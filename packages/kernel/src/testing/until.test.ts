import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, jest, test } from '@jest/globals';
import { until } from './until.js';

afterEach(() => void jest.useRealTimers());

test('resolves to the first truthy value of a condition, synchronous or not', async () => {
  const values = [undefined, false, 0, 'found', 'too late'];
  expect(await until(() => values.shift())).toBe('found');
  expect(await until(async () => values.shift())).toBe('too late');
});

test('names what it waited for, by default with the source of the condition', async () => {
  const isReady = false;
  await expect(until(() => isReady, 'S1 is ready', { timeoutMs: 5 })).rejects.toThrow(
    'timed out after 5 ms waiting until S1 is ready',
  );
  await expect(until(() => isReady, undefined, { timeoutMs: 5 })).rejects.toThrow(/waiting until \(\) ?=> ?isReady/);
});

test('sleeps between calls, and makes none after the deadline', async () => {
  let calls = 0;
  await expect(until(() => ++calls < 0, 'never', { timeoutMs: 20 })).rejects.toThrow('timed out');
  const atDeadline = calls;
  expect(atDeadline).toBeLessThanOrEqual(21); // at most one for each millisecond
  await sleep(10);
  expect(calls).toBe(atDeadline);
});

test('the deadline ends a call that never returns', async () => {
  await expect(until(() => new Promise(() => {}), 'it answers', { timeoutMs: 5 })).rejects.toThrow('it answers');
});

test('an error of the condition ends the wait, unless errors are ignored', async () => {
  const cause = new Error('connection refused');
  const refuse = () => Promise.reject(cause);
  await expect(until(refuse)).rejects.toBe(cause);
  await expect(until(refuse, 'it listens', { timeoutMs: 5, ignoreErrors: true })).rejects.toMatchObject({
    message: 'timed out after 5 ms waiting until it listens',
    cause,
  });
});

test('an error after the deadline does not replace the cause of the timeout', async () => {
  const cause = new Error('not ready');
  let reset!: (error: Error) => void;
  const lateAnswer = new Promise((_, reject) => (reset = reject));
  const condition = jest.fn(() => lateAnswer).mockRejectedValueOnce(cause);
  const waiting = until(condition, 'it is ready', { timeoutMs: 200, ignoreErrors: true });
  await expect(waiting).rejects.toThrow('timed out');
  reset(new Error('connection reset'));
  await lateAnswer.catch(() => {});
  await expect(waiting).rejects.toHaveProperty('cause', cause);
});

test('polls and times out under fake timers, and leaves them alone', async () => {
  jest.useFakeTimers({ now: 0 });
  let calls = 0;
  await until(() => ++calls === 3);
  await expect(until(() => false, 'never', { timeoutMs: 5 })).rejects.toThrow('timed out');
  expect([Date.now(), jest.getTimerCount()]).toEqual([0, 0]);
});
