import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { LookupTimeout } from './lookup-timeout.js';

test('who was too busy to hear an answer waits longer for the next one, until there is one or it was not that', async () => {
  const patience = new LookupTimeout();
  const times: (number | undefined)[] = [];
  const ask = (outcome: () => Promise<void>) =>
    patience
      .within(({ timeoutMs }) => {
        times.push(timeoutMs);
        return outcome();
      })
      .catch(() => {});
  const toil = async (): Promise<void> => {
    for (const end = performance.now() + 20; performance.now() < end;);
    throw new Error('too late');
  };
  const wait = () => sleep(100).then(() => Promise.reject(new Error('nobody answers')));
  for (const outcome of [toil, toil, toil, toil, toil, toil, wait, toil, async () => {}, wait]) {
    await sleep(1); // each in a turn of its own
    await ask(outcome);
  }
  expect(times).toEqual([2_000, 4_000, 8_000, 16_000, 32_000, 32_000, 32_000, 2_000, 4_000, 2_000]);
});
