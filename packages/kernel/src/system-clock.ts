import { BusyLoop } from './busy-loop.js';
import type { Time } from './machine.js';
import type { Clock } from './ports.js';
import { afterCallback, cachedClock, hasOriginalTimers, realTime } from './real-time.js';
import { TimerQueue } from './timer-queue.js';

const busyLoop = new BusyLoop();
const sharedQueue = newTimerQueue();
const cachedGlobalNow = cachedClock(() => performance.now());

/** Whether a task of `Clock.gather` is running. */
let isGathering = false;

function runGathering(task: () => void): void {
  isGathering = true;
  try {
    task();
  } finally {
    isGathering = false;
  }
}

function newTimerQueue(): TimerQueue {
  return new TimerQueue((dueAt, now) => busyLoop.timerRan(dueAt, now));
}

/** A fake that discards one of its timers must not stop all later timers with it. */
function timerQueue(): TimerQueue {
  return hasOriginalTimers ? sharedQueue : newTimerQueue();
}

/** The process's own monotonic clock and event loop. Fake timers do not affect it. */
export const systemClock: Clock = {
  now: () => realTime.now(),
  at: (time, task) => timerQueue().add(time, task, true),
  soon: (task) => (isGathering ? afterCallback(task) : void realTime.setImmediate(task)),
  gather: (task) => void realTime.setImmediate(runGathering, task),
  hurry: (task) => busyLoop.hurry(task),
  afterCallback,
  busyMs: () => busyLoop.turnMs(),
};

/** The same clock, with timers that do not keep the process alive. */
export const backgroundClock: Pick<Clock, 'now' | 'at'> = {
  now: () => realTime.now(),
  at: (time, task) => timerQueue().add(time, task, false),
};

/** The next multiple of `periodMs`. Polls that keep to such times wake an idle process once for all of them. */
export function nextBeat(now: Time, periodMs: number): Time {
  return (Math.floor(now / periodMs) + 1) * periodMs;
}

/** Runs `task` at each `nextBeat` of the background clock, and only once after a stall. Returns what stops it. */
export function pollInBackground(periodMs: number, task: () => void): () => void {
  const wait = (): (() => void) => backgroundClock.at(nextBeat(realTime.now(), periodMs), poll);
  const poll = (): void => {
    cancel = wait();
    task();
  };
  let cancel = wait();
  return () => cancel();
}

/**
 * `performance.now()`, read once and cached until the next microtask. Thousands of operations may arrive, or end, in one
 * frame. Unlike `systemClock`, it follows fake timers.
 */
export function cachedNow(): Time {
  return cachedGlobalNow();
}
