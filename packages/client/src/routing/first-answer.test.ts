import { expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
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
