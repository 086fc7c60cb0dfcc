import { expect, jest, test } from '@jest/globals';
import { Backlog } from './backlog.js';
import { LargeAnswers } from './large-answers.js';

const MiB = 1024 * 1024;
const caller = { cancelled: false };

test('one is made after the other; while too much is not read none is made, and there is room again once it is', async () => {
  const backlog = new Backlog({ unreadBytes: 4 * MiB });
  const answers = new LargeAnswers(backlog);
  let [made, atOnce, most] = [0, 0, 0];
  const ask = async (): Promise<number> => {
    most = Math.max(most, ++atOnce);
    await new Promise(setImmediate);
    atOnce--;
    return ++made;
  };
  const all = await Promise.allSettled(Array.from({ length: 100 }, () => answers.make(caller, ask, () => 2 * MiB)));
  const held = all.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  expect([held.length, made, most]).toEqual([2, 2, 1]);
  expect(all.at(-1)).toMatchObject({ reason: { code: 'resource_exhausted', definite: true } });
  for (const { release } of held) release();
  expect(backlog.unread).toBe(0);
  expect(await answers.make(caller, ask, () => 2 * MiB)).toMatchObject({ answer: 3 });
});

test('one that fails does not keep the next from being made', async () => {
  const answers = new LargeAnswers(new Backlog());
  const failed = answers.make(
    caller,
    () => Promise.reject(new Error('no')),
    () => 0,
  );
  const next = answers.make(
    caller,
    () => Promise.resolve('yes'),
    () => 0,
  );
  await expect(failed).rejects.toThrow('no');
  expect((await next).answer).toBe('yes');
});

test('none is made for who is gone, and one alone does not keep others from being served', async () => {
  const backlog = new Backlog({ unreadBytes: 4 * MiB });
  const answers = new LargeAnswers(backlog);
  const ask = jest.fn(() => Promise.resolve('all'));
  await expect(answers.make({ cancelled: true }, ask, () => 0)).rejects.toMatchObject({ code: 'cancelled' });
  expect(ask).not.toHaveBeenCalled();
  await answers.make(caller, ask, () => 1000 * MiB);
  expect(backlog.admits(MiB)).toBe(true);
});
