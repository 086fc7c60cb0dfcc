// The clock interface of the store and its client, and timers on top of it. A test or a simulator can pass its own
// clock. Some code, such as logins, downloads and shared stores, uses `realClock` directly.
import { systemClock, type Clock, type Time } from '@synod/kernel';
import { hasOriginalTimers, realTime } from '@synod/kernel/internal/real-time';
import { backgroundClock, nextBeat } from '@synod/kernel/internal/system-clock';
import { ResultQueue } from './result-queue.js';

/** The kernel's clock, with some optional methods. */
export interface KvClock extends Clock {
  /** The time of day in milliseconds. Unlike `now`, it goes on while the machine sleeps, and it may be set back. */
  wall?(): number;
  /** A signal that fires when the time of day is next set. Only the clock of a test can tell. */
  wallSet?(): AbortSignal;
  /** Like `at`, but the timer does not keep the process alive. */
  atInBackground?(time: Time, task: () => void): () => void;
  /** Where results wait for the program's timers. Without it, they reach the program at once. */
  readonly results?: ResultQueue | undefined;
}

export const realClock: KvClock = {
  ...systemClock,
  wall: () => realTime.wall(),
  atInBackground: (time, task) => backgroundClock.at(time, task),
  // Results must not wait for a fake timer, which may never run.
  results: hasOriginalTimers ? new ResultQueue() : undefined,
};

interface TimerOptions {
  /** The timer does not keep the process alive. */
  readonly background?: boolean;
}

/** Runs `task` after `ms` milliseconds, and at least one. Returns a function that cancels it. */
export function after(clock: KvClock, ms: number, task: () => void, options?: TimerOptions): () => void {
  const time = clock.now() + Math.max(1, ms);
  return options?.background && clock.atInBackground ? clock.atInBackground(time, task) : clock.at(time, task);
}

/** Runs `task` every `ms` milliseconds, and only once after a stall. Returns a function that stops it. */
export function every(clock: KvClock, ms: number, task: () => void, options?: TimerOptions): () => void {
  const tick = (): void => {
    cancel = after(clock, ms, tick, options);
    task();
  };
  let cancel = after(clock, ms, tick, options);
  return () => cancel();
}

/**
 * Like `every`, but does not keep the process alive. Its times are aligned with the other polls of this process, so
 * that they share a wake-up.
 */
export function poll(clock: KvClock, ms: number, task: () => void): () => void {
  const wait = (): (() => void) => after(clock, nextBeat(clock.now(), ms) - clock.now(), tick, { background: true });
  const tick = (): void => {
    cancel = wait();
    task();
  };
  let cancel = wait();
  return () => cancel();
}

export function sleep(clock: KvClock, ms: number, options?: TimerOptions): Promise<undefined> {
  return new Promise((resolve) => after(clock, ms, () => resolve(undefined), options));
}

/** Passes the outcome of a call on to the program in its turn (see result-queue.ts). */
export function deliver<T>(clock: KvClock, call: Promise<T>): Promise<T> {
  return clock.results?.deliver(call) ?? call;
}

/** Lets other work run between two slices of a long task. */
export function nextTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.soon(resolve));
}
