import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import type { FullKv } from '../src/index.js';

const dayMs = 86_400_000;

let dataDirectory: string;
const opened: FullKv[] = [];
beforeEach(() => {
  dataDirectory = temporaryDirectory();
});
afterEach(async () => {
  jest.useRealTimers();
  await Promise.all(opened.splice(0).map((kv) => kv.close()));
});

// This test comes first, and the file imports nothing of the store before it.
test('a store that is imported under fake timers works, also after they are gone', async () => {
  jest.useFakeTimers();
  const kv = await open({ dataDirectory, shared: true });
  await expectWorking(kv, 'during');
  jest.useRealTimers();
  await expectWorking(kv, 'after');
});

describe.each([
  ['in memory', () => ({ memory: true })],
  ['on disk', () => ({ dataDirectory })],
  ['that is shared', () => ({ dataDirectory, shared: true })],
])('a store %s', (_, options) => {
  test('works while timers are faked after its open, and afterwards', async () => {
    const kv = await open(options());
    await expectWorking(kv, 'before');
    jest.useFakeTimers();
    await expectWorking(kv, 'during');
    jest.useRealTimers();
    await expectWorking(kv, 'after');
  });

  test('finishes a write that is in flight when the timers are faked', async () => {
    const kv = await open(options());
    const write = kv.put('key', 'value');
    jest.useFakeTimers();
    expect(await write).toBe(2);
  });

  test('opens and closes under fake timers', async () => {
    jest.useFakeTimers({ now: 0 });
    const kv = await open(options());
    await expectWorking(kv, 'during');
    await kv.close();
    expect(await (await open(options())).put('key', 'value')).toBeGreaterThan(1);
  });

  test('keeps a lock while the test moves the fake time, or runs all fake timers', async () => {
    jest.useFakeTimers();
    const kv = await open(options());
    const write = await kv.lock('job', async ({ guard, signal }) => {
      jest.advanceTimersByTime(dayMs);
      jest.setSystemTime(Date.now() + dayMs);
      jest.runAllTimers();
      signal.throwIfAborted();
      return kv.transaction({ if: [guard], then: [{ put: 'key', value: 'value' }] });
    });
    expect(write.succeeded).toBe(true);
  });
});

test('a shared store changes its owner under fake timers', async () => {
  jest.useFakeTimers();
  const owner = await open({ dataDirectory, shared: true });
  const other = await open({ dataDirectory, shared: true });
  await expectWorking(other, 'before');
  await owner.close();
  await expectWorking(other, 'after');
});

test('under fake timers a test store follows its own clock', async () => {
  jest.useFakeTimers();
  const { startTestKv } = await import('../src/testing/index.js');
  await using store = await startTestKv();
  const kv = store.client();
  await expectWorking(kv, 'during');
  await kv.put('brief', '', { ttl: 5 });
  jest.advanceTimersByTime(dayMs);
  expect(await kv.get('brief')).toBeDefined();
  await store.advance(10_000);
  expect(await kv.get('brief')).toBeUndefined();
});

async function open(options: object): Promise<FullKv> {
  const { openKv } = await import('../src/index.js');
  const kv = await openKv(options as { memory: true });
  opened.push(kv);
  return kv;
}

/** Runs a job, whose write a watch must see. */
async function expectWorking(kv: FullKv, name: string): Promise<void> {
  const { runOnce } = await import('../src/index.js');
  const events = kv.watch(name, { fromRevision: (await kv.revision()) + 1 });
  const event = events.next();
  expect(await runOnce(kv, name, () => kv.put(name, 'done'))).toMatchObject({ ran: true });
  expect((await event).value).toMatchObject({ entry: { value: 'done' } });
  await events.return!();
}
