import { BusyLoop } from './busy-loop.js';
import type { Time } from './machine.js';
import type { Clock } from './ports.js';
import { cachedClock, realTime } from './real-time.js';

/** setTimeout takes 32 bits of milliseconds; a longer delay would fire at once. */
const LONGEST_MS = 2 ** 31 - 1;

const busyLoop = new BusyLoop();
const cachedGlobalNow = cachedClock(() => performance.now());

/** The process's own monotonic clock and event loop. Fake timers do not affect it. */
export const systemClock: Clock = {
  now: () => realTime.now(),
  at(time, task) {
    const dueAt = Math.max(time, realTime.now());
    let timer: NodeJS.Timeout;
    const arm = (): void => {
      timer = realTime.setTimeout(due, Math.min(LONGEST_MS, Math.max(0, Math.ceil(time - realTime.now()))));
    };
    const due = (): void => {
      const now = realTime.now();
      // Node's timers count in whole milliseconds of their own and may fire a little before `time`.
      if (now < time) return arm();
      busyLoop.timerRan(dueAt, now);
      task();
    };
    arm();
    return () => realTime.clearTimeout(timer);
  },
  soon: (task) => void realTime.setImmediate(task),
  hurry: (task) => busyLoop.hurry(task),
  busyMs: () => busyLoop.turnMs(),
};

/**
 * `performance.now()`, read once and cached until the next microtask. Thousands of operations may arrive, or end, in one
 * frame. Unlike `systemClock`, it follows fake timers.
 */
export function cachedNow(): Time {
  return cachedGlobalNow();
}
