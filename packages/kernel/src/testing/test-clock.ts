import type { Time } from '../machine.js';
import type { Clock } from '../ports.js';
import { realTime } from '../real-time.js';

/**
 * A clock that starts at 0 and moves only when a test says so. Before each move it lets the work in memory finish, so
 * that work takes no time on this clock, however slow the machine is. It does not wait for files or sockets.
 */
export class TestClock implements Clock {
  readonly #timers = new Set<{ readonly time: Time; readonly task: () => void }>();
  #now: Time = 0;
  /** How many tasks `soon` has been given. */
  #tasks = 0;

  now(): Time {
    return this.#now;
  }

  at(time: Time, task: () => void): () => void {
    const timer = { time, task };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  }

  soon(task: () => void): void {
    this.#tasks++;
    realTime.setImmediate(task);
  }

  /** Lets `ms` milliseconds pass. Each timer that falls due runs at its own time. */
  async advance(ms: number): Promise<void> {
    if (!(ms >= 0 && ms < Infinity)) throw new RangeError(`ms: must be a finite number of at least 0, got ${ms}`);
    const end = this.#now + ms;
    do await this.#settle();
    while (this.#runNextTimer(end));
    this.#now = Math.max(this.#now, end);
  }

  /** Lets time pass until `promise` settles, and returns its result. Rejects if that takes more than `withinMs`. */
  async advanceUntil<T>(promise: PromiseLike<T>, withinMs = 60_000): Promise<T> {
    const end = this.#now + withinMs;
    let isSettled = false;
    const onSettled = (): void => void (isSettled = true);
    promise.then(onSettled, onSettled);
    do {
      await this.#settle();
      if (isSettled) return promise;
    } while (this.#runNextTimer(end));
    throw new Error(`the promise did not settle within ${withinMs} ms on the test clock`);
  }

  /** Resolves after a whole turn of the event loop in which `soon` was not called. */
  async #settle(): Promise<void> {
    for (let seen: number | undefined; seen !== this.#tasks;) {
      seen = this.#tasks;
      await new Promise((resolve) => realTime.setImmediate(resolve));
    }
  }

  /** Moves to the earliest timer and runs it. Returns false if none is due by `end`. */
  #runNextTimer(end: Time): boolean {
    const [next] = [...this.#timers].sort((a, b) => a.time - b.time);
    if (!next || !(next.time <= end)) return false;
    this.#timers.delete(next);
    this.#now = Math.max(this.#now, next.time);
    next.task();
    return true;
  }
}
