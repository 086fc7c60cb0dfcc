import { AsyncLocalStorage } from 'node:async_hooks';
import { afterEach, expect, jest, test } from '@jest/globals';
import { realTime } from './real-time.js';
import { TimerQueue } from './timer-queue.js';

afterEach(() => void jest.restoreAllMocks());

const newQueue = () => new TimerQueue(() => {});
const until = (queue: TimerQueue, time: number) => new Promise<void>((resolve) => queue.add(time, resolve, true));

test.each([1, 2, 3])('runs the timers that are not cancelled, by time and then by age (seed %i)', async (seed) => {
  const random = () => {
    seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0;
    return seed / 2 ** 32;
  };
  const queue = newQueue();
  const start = realTime.now();
  jest.spyOn(realTime, 'now').mockReturnValue(start);
  const ran: number[] = [];
  const timers = Array.from({ length: 500 }, (_, id) => {
    const time = start + Math.floor(random() * 20);
    return { id, time, cancel: queue.add(time, () => ran.push(id), true), isKept: random() < 0.5 };
  });
  for (const { cancel, isKept } of timers) if (!isKept) [1, 2].forEach(() => cancel());
  const ended = until(queue, start + 20);
  jest.restoreAllMocks();
  await ended;
  const kept = timers.filter(({ isKept }) => isKept).sort((a, b) => a.time - b.time);
  expect(ran).toEqual(kept.map(({ id }) => id));
});

test("a thousand deadlines that are cancelled take one of Node's timers", () => {
  const queue = newQueue();
  const setTimeout = jest.spyOn(realTime, 'setTimeout');
  for (let i = 0; i < 1_000; i++) queue.add(realTime.now() + 1_000, () => {}, true)();
  expect(setTimeout).toHaveBeenCalledTimes(1);
});

test('keeps the process alive only while a timer asks for that', () => {
  const queue = newQueue();
  const setTimeout = jest.spyOn(realTime, 'setTimeout');
  const isAlive = () => (setTimeout.mock.results.at(-1)!.value as NodeJS.Timeout).hasRef();
  const cancelBackground = queue.add(realTime.now() + 1_000, () => {}, false);
  expect(isAlive()).toBe(false);
  const cancel = queue.add(realTime.now() + 2_000, () => {}, true);
  expect(isAlive()).toBe(true);
  cancel();
  expect(isAlive()).toBe(false);
  cancelBackground();
});

test('the promises of one timer settle before the next runs, and may cancel it', async () => {
  const queue = newQueue();
  const time = realTime.now() + 2;
  const first = until(queue, time);
  const second = jest.fn();
  const cancelSecond = queue.add(time, second, true);
  const third = until(queue, time);
  await first.then(() => {}).then(cancelSecond);
  await third;
  expect(second).not.toHaveBeenCalled();
});

test('a timer that sets itself for the past lets the event loop turn each time', async () => {
  const queue = newQueue();
  const steps: string[] = [];
  await new Promise<void>((resolve) => {
    const again = () => {
      steps.push('timer');
      setImmediate(() => steps.push('turn'));
      if (steps.length < 5) queue.add(0, again, true);
      else resolve();
    };
    queue.add(0, again, true);
  });
  expect(steps).toEqual(['timer', 'turn', 'timer', 'turn', 'timer']);
});

test('a task runs in the asynchronous context of its own caller', async () => {
  const queue = newQueue();
  const storage = new AsyncLocalStorage<string>();
  const time = realTime.now() + 2;
  storage.run('a request', () => queue.add(time, () => {}, true));
  const contextOfTask = () => new Promise((resolve) => queue.add(time, () => resolve(storage.getStore()), true));
  expect(await Promise.all([contextOfTask(), storage.run('another', contextOfTask)])).toEqual([undefined, 'another']);
});

test('tells how late a timer runs, even one that does not keep the process alive', async () => {
  const onRun = jest.fn();
  const queue = new TimerQueue(onRun);
  const dueAt = realTime.now() + 1;
  queue.add(dueAt, () => {}, false);
  await until(queue, dueAt + 1);
  expect(onRun).toHaveBeenCalledTimes(2);
});
