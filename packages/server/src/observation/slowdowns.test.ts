import { expect, test } from '@jest/globals';
import { MemoryStorage } from '@synod/kernel';
import { TestClock } from '@synod/kernel/testing';
import { Slowdowns } from './slowdowns.js';

/** A server whose time a test divides between waiting, work and blocking syncs. */
function setUp() {
  const timers = new TestClock();
  const spent = { working: 0, syncing: 0 };
  const busy = (): number => spent.working + spent.syncing;
  const clock = {
    now: () => timers.now() + busy(),
    at: (time: number, task: () => void) => timers.at(time - busy(), task),
  };
  const disk = { blocked: () => spent.syncing };
  const cause = { isPool: false, isMeasured: true };
  const waits = {
    get totalMs() {
      return cause.isMeasured ? timers.now() + spent.syncing : 0;
    },
    get poolMs() {
      return cause.isPool ? timers.now() : 0;
    },
  };
  const kinds: string[] = [];
  const messages: string[] = [];
  const report = (_level: string, kind: string, message: string): void => {
    kinds.push(kind);
    messages.push(message);
  };
  const slowdowns = new Slowdowns(report, waits, { clock, disk });
  let finish = (): void => {};
  const write = (_batch: unknown, done: () => void): void => {
    finish = done;
  };
  const storage = slowdowns.watched(Object.assign(new MemoryStorage(), { write }));
  slowdowns.start();
  const writeWhile = async (pass: () => unknown): Promise<void> => {
    storage.write([], () => {});
    await pass();
    finish();
    await timers.advance(100);
  };
  return { timers, spent, cause, kinds, messages, slowdowns, writeWhile };
}

test('a disk that is slow at every write is logged once, and so is its recovery, each time', async () => {
  const { timers, kinds, writeWhile } = setUp();
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 60; i++) await writeWhile(() => timers.advance(120));
    for (let i = 0; i < 60; i++) await writeWhile(() => timers.advance(5));
  }
  expect(kinds).toEqual(['disk-slow', 'disk-recovered', 'disk-slow', 'disk-recovered']);
});

test('rare short stalls are not logged', async () => {
  const { timers, spent, kinds, writeWhile } = setUp();
  for (let i = 0; i < 3; i++) {
    await writeWhile(() => timers.advance(300));
    spent.working += 300;
    await timers.advance(6_000);
  }
  expect(kinds).toEqual([]);
});

test('a write that hangs is logged while it hangs, and does not pass for recovered', async () => {
  const { timers, kinds, writeWhile } = setUp();
  await writeWhile(async () => {
    await timers.advance(20_000);
    expect(kinds).toEqual(['disk-slow']);
  });
});

test.each([
  ['syncing', ['disk-slow', 'disk-recovered']],
  ['working', ['event-loop-blocked', 'event-loop-recovered']],
] as const)('a process that is held up by %s during a write blames only that', async (activity, expected) => {
  const { timers, spent, kinds, writeWhile } = setUp();
  await writeWhile(() => (spent[activity] += 2_000));
  await timers.advance(6_000);
  expect(kinds).toEqual(expected);
});

test('a stop is not logged as a recovery', async () => {
  const { timers, kinds, slowdowns, writeWhile } = setUp();
  await writeWhile(() => timers.advance(600));
  slowdowns.close();
  await timers.advance(6_000);
  expect(kinds).toEqual(['disk-slow']);
});

test('the wait for the disk grows only while no write ends, however long the queue lasts', async () => {
  const { timers, slowdowns } = setUp();
  const queue: (() => void)[] = [];
  const write = (_batch: unknown, done: () => void) => void queue.push(done);
  const storage = slowdowns.watched(Object.assign(new MemoryStorage(), { write }));
  for (let i = 0; i < 10; i++) storage.write([], () => {});
  for (const done of queue) {
    await timers.advance(700);
    expect(slowdowns.writeWait.totalMs).toBe(700);
    done();
  }
  await timers.advance(700);
  expect(slowdowns.writeWait.totalMs).toBe(0);
});

test.each([true, false])('the log names the thread pool only if the write waits for it: %s', async (isPool) => {
  const { timers, cause, messages, writeWhile } = setUp();
  cause.isPool = isPool;
  await writeWhile(() => timers.advance(600));
  expect(messages.map((message) => /thread pool is full.*UV_THREADPOOL_SIZE/.test(message))).toEqual([isPool]);
});

test('a write that is held up where the store measures nothing counts as waiting too', async () => {
  const { timers, cause, slowdowns, writeWhile } = setUp();
  cause.isMeasured = false;
  await writeWhile(async () => {
    await timers.advance(3_000);
    expect(slowdowns.writeWait.totalMs).toBe(2_500);
  });
});
