import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, jest, test } from '@jest/globals';
import { ClassicLevel } from 'classic-level';
import { Gaps } from './gaps.js';
import { put, read, TemporaryStore } from '../test/temporary-store.js';

/** Has missed `b` often enough to look behind it. */
function looking(found: Promise<string | undefined>): Gaps {
  const gaps = new Gaps(() => found);
  for (let i = 0; i < 64; i++) gaps.missed('b');
  return gaps;
}

async function covered(gaps: Gaps): Promise<string> {
  await nextTurn();
  return [...'abcde'].filter((key) => gaps.cover(key)).join('');
}

test('a gap goes from a key that was missed up to the next one of the table, or has no end', async () => {
  expect(await covered(looking(Promise.resolve('d')))).toBe('bc');
  expect(await covered(looking(Promise.resolve(undefined)))).toBe('bcde');
});

test('a look that fails, or during which the table changes, shows nothing', async () => {
  expect(await covered(looking(Promise.reject(new Error('EIO'))))).toBe('');
  const gaps = looking(Promise.resolve('d'));
  gaps.forget();
  expect(await covered(gaps)).toBe('');
});

test('a store stops asking LevelDB within a gap, and finds what is written there before, during and after its checkpoint', async () => {
  const store = new TemporaryStore();
  const asked = jest.spyOn(ClassicLevel.prototype, 'getSync');
  try {
    const storage = await store.open();
    await put(storage, { a: '1', d: '4' });
    await storage.checkpoint();
    do {
      asked.mockClear();
      await nextTurn();
      expect(read(storage, 'b')).toBeUndefined();
    } while (asked.mock.calls.length > 0);

    await put(storage, { c: '3' });
    const all = () => [...'abcd'].map((key) => read(storage, key) ?? '-').join('');
    const before = all();
    const checkpoint = storage.checkpoint();
    const during = all();
    await checkpoint;
    expect([before, during, all()]).toEqual(['1-34', '1-34', '1-34']);
  } finally {
    asked.mockRestore();
    await store.remove();
  }
});
