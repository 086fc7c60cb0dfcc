import { expect, jest, test } from '@jest/globals';
import { contend, startStore } from '../../test/store.js';
import { settled } from '../../test/workers.js';
import { partsOf } from './kv-client.js';

const timeoutMs = 30 * 86_400_000;

test('a wait of 30 days for a lock ends when its timer runs', async () => {
  const { store, kv, other } = await startStore(1);
  const { clock } = partsOf(other).context;
  const timers = jest.spyOn(clock, 'at');
  const holder = contend(kv, 'busy');
  await holder.begun;
  const waiting = settled(other.lock('busy', () => {}, { timeoutMs }));
  await store.advance(1_000);
  const farTimers = timers.mock.calls.filter(([time]) => time >= timeoutMs - 1_000);
  expect(farTimers).not.toEqual([]);
  for (const [, task] of farTimers) task();
  jest.restoreAllMocks();
  expect(await waiting).toMatchObject({ code: 'deadline' });
  await holder.release();
});
