import { getEventListeners } from 'node:events';
import { afterEach, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { fieldsOf } from '@synod/kernel/internal/error-fields';
import { until } from '@synod/kernel/testing';
import { pause } from '../calls/pause.js';
import { firstAnswer } from './first-answer.js';
import type { ServerLink } from './server-link.js';

test('who is asked later has only what is left of the time', async () => {
  const links = ['S1', 'S2', 'S3'].map((id) => ({ id }) as ServerLink);
  const given: number[] = [];
  const answer = await firstAnswer(links, { timeoutMs: 10_000 }, async ({ id }, { timeoutMs }) => {
    given.push(timeoutMs!);
    await new Promise((resolve) => setTimeout(resolve, 5));
    if (id !== 'S3') throw new SynodError('unavailable', `${id} is away`);
    return id;
  });
  expect(answer).toBe('S3');
  expect(given).toHaveLength(3);
  expect(given[0]).toBeLessThanOrEqual(10_000);
  expect(given[1]).toBeLessThan(given[0]!);
  expect(given[2]).toBeLessThan(given[1]!);
});

test('a slower request is aborted as a duplicate, so that its connection may still take the answer', async () => {
  const links = ['S1', 'S2'].map((id) => ({ id }) as ServerLink);
  const signals: AbortSignal[] = [];
  await firstAnswer(links, {}, async ({ id }, { signal }) => {
    signals.push(signal!);
    return id === 'S1' ? new Promise<never>(() => {}) : id;
  });
  expect(fieldsOf(signals[0]!.reason)).toEqual({ isAnsweredElsewhere: true });
});

afterEach(() => void jest.restoreAllMocks());

test('a frozen server delays only one call, and is asked first again once it answers', async () => {
  const links = ['S1', 'S2'].map((id) => ({ id }) as ServerLink);
  let isFrozen = true;
  const firstAsked: unknown[] = [];
  function call() {
    const count = firstAsked.length;
    return firstAnswer(links, {}, async ({ id }) => {
      if (firstAsked.length === count) firstAsked.push(id);
      return id === 'S1' && isFrozen ? new Promise<never>(() => {}) : id;
    });
  }
  expect([await call(), await call(), await call()]).toEqual(['S2', 'S2', 'S2']);
  expect(firstAsked).toEqual(['S1', 'S2', 'S2']);
  isFrozen = false;
  await until(async () => (await call()) === 'S1');
});

test('a call leaves nothing on a long-lived signal, which still cancels it', async () => {
  const combine = jest.spyOn(AbortSignal, 'any');
  const controller = new AbortController();
  const { signal } = controller;
  const links = [{ id: 'S1' } as ServerLink];
  await firstAnswer(links, { signal }, async () => 1);
  await pause(1, signal, new AbortController().signal);
  expect([combine.mock.calls, getEventListeners(signal, 'abort')]).toEqual([[], []]);

  const waiting = firstAnswer(links, { signal }, (_, rest) => pause(60_000, rest.signal, new AbortController().signal));
  controller.abort();
  await expect(waiting).rejects.toMatchObject({ code: 'cancelled' });
});
