// For Vitest, whose fake timers also replace the functions of `node:timers`.
import { mkdtempSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';

const dayMs = 86_400_000;
const stores = [
  ['that is shared', () => ({ dataDirectory: mkdtempSync('data-'), shared: true })],
  ['on disk', () => ({ dataDirectory: mkdtempSync('data-') })],
  ['in memory', () => ({ memory: true })],
];

afterEach(() => void vi.useRealTimers());

// The first of these tests also imports Synod under fake timers.
test.each(stores)('a store %s is opened under fake timers, and outlasts them', async (_, options) => {
  vi.useFakeTimers({ now: 0 });
  const { openKv } = await import('synod/kv');
  const kv = await openKv(options());
  await expectJobToRun(kv, 'during');
  vi.useRealTimers();
  await expectJobToRun(kv, 'after');
  await kv.close();
});

test.each(stores)('a store %s works and closes under fake timers that come after its open', async (_, options) => {
  const { openKv } = await import('synod/kv');
  const kv = await openKv(options());
  await expectJobToRun(kv, 'before');
  vi.useFakeTimers();
  await expectJobToRun(kv, 'during');
  await kv.close();
});

test('a test store works under fake timers', async () => {
  vi.useFakeTimers();
  const { startTestKv } = await import('synod/kv/testing');
  const store = await startTestKv();
  await expectJobToRun(store.client(), 'during');
  await store.stop();
});

async function expectJobToRun(kv, name) {
  const { runOnce } = await import('synod/kv');
  const task = async ({ signal }) => {
    if (vi.isFakeTimers()) await vi.advanceTimersByTimeAsync(dayMs);
    signal.throwIfAborted();
  };
  expect(await runOnce(kv, name, task)).toMatchObject({ ran: true });
}
