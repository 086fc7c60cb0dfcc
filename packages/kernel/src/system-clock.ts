import { BusyLoop } from './busy-loop.js';
import type { Time } from './machine.js';
import type { Clock } from './ports.js';

/** setTimeout takes 32 bits of milliseconds; a longer delay would fire at once. */
const LONGEST_MS = 2 ** 31 - 1;

const busyLoop = new BusyLoop();

/** The process's own monotonic clock and event loop. */
export const systemClock: Clock = {
  now: () => performance.now(),
  at(time, task) {
    const dueAt = Math.max(time, performance.now());
    let timer: NodeJS.Timeout;
    const arm = (): void => {
      timer = setTimeout(due, Math.min(LONGEST_MS, Math.max(0, Math.ceil(time - performance.now()))));
    };
    const due = (): void => {
      const now = performance.now();
      // Node's timers count in whole milliseconds of their own and may fire a little before `time`.
      if (now < time) return arm();
      busyLoop.timerRan(dueAt, now);
      task();
    };
    arm();
    return () => clearTimeout(timer);
  },
  soon: (task) => void setImmediate(task),
  hurry: (task) => busyLoop.hurry(task),
  busyMs: () => busyLoop.turnMs(),
};

let moment: Time | undefined;

const resolved = Promise.resolve();
const pass = (): void => {
  moment = undefined;
};

/**
 * The time of `systemClock`, read once and cached until the next microtask. Thousands of operations may arrive, or end,
 * in one frame.
 */
export function cachedNow(): Time {
  if (moment === undefined) {
    moment = performance.now();
    void resolved.then(pass); // `queueMicrotask` makes an async resource each time
  }
  return moment;
}
