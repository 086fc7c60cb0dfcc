import { setImmediate as realEndOfTurn } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { realTime } from '@synod/kernel/internal/real-time';

type Task = () => void;
type Timer = { dueAt: number; task: Task; hasRef: boolean };

/**
 * Takes the place of the process's clock and event loop for all code that uses `realTime`. It has Node's phases: timers,
 * IO and immediates. Time passes only by `work`, and while the loop is idle. Microtasks and ticks are the real ones.
 */
export class ScriptedLoop {
  now = 1_000_000;
  /** Numbers the callbacks. */
  callback = 0;
  readonly #timers = new Set<Timer>();
  readonly #io: Task[] = [];
  readonly #immediates: Task[] = [];

  constructor() {
    const replace = (name: keyof typeof realTime, replacement: (...args: never[]) => unknown) =>
      jest.spyOn(realTime, name).mockImplementation(replacement as never);
    replace('now', () => this.now);
    replace('wall', () => this.now);
    replace('setTimeout', (task: Task, ms: number) => this.after(ms, task));
    replace('clearTimeout', (timer: Timer) => this.#timers.delete(timer));
    replace('setImmediate', (task: (given: unknown) => void, given: unknown) =>
      this.#immediates.push(() => task(given)),
    );
  }

  /** Blocks the loop, as synchronous work does. */
  work(ms: number): void {
    this.now += ms;
  }

  after(ms: number, task: Task) {
    const setRef = (hasRef: boolean): Timer => Object.assign(timer, { hasRef });
    const dueAt = this.now + Math.max(1, ms);
    const timer = { dueAt, task, hasRef: true, ref: () => setRef(true), unref: () => setRef(false) };
    this.#timers.add(timer);
    return timer;
  }

  /** Resolves in the next IO phase, as when a request arrives. */
  io(): Promise<void> {
    return new Promise((resolve) => this.#io.push(resolve));
  }

  /** Whether a process would exit now, because it has nothing to run, and no timer that keeps it alive. */
  get wouldExit(): boolean {
    return this.#io.length + this.#immediates.length === 0 && ![...this.#timers].some(({ hasRef }) => hasRef);
  }

  /** Runs the loop until the promise settles. Rejects after an hour on its clock. */
  async runUntil<T>(promise: Promise<T>): Promise<T> {
    const end = this.now + 3_600_000;
    let isSettled = false;
    const onSettled = () => {
      isSettled = true;
    };
    promise.then(onSettled, onSettled);
    await realEndOfTurn();
    while (this.now < end) {
      if (isSettled) return promise;
      await this.#turn();
    }
    throw new Error('the promise did not settle within an hour');
  }

  async #turn(): Promise<void> {
    const isIdle = this.#io.length + this.#immediates.length === 0;
    if (isIdle) this.now = Math.max(this.now, this.#firstTimer?.dueAt ?? Infinity);
    // As in Node, the phase also runs the timers that fall due while it lasts.
    for (let timer = this.#firstTimer; timer && timer.dueAt <= this.now; timer = this.#firstTimer) {
      this.#timers.delete(timer);
      await this.#run(timer.task);
    }
    for (const task of this.#io.splice(0)) await this.#run(task);
    for (const task of this.#immediates.splice(0)) await this.#run(task);
  }

  get #firstTimer() {
    return [...this.#timers].sort((a, b) => a.dueAt - b.dueAt)[0];
  }

  async #run(task: Task): Promise<void> {
    this.callback++;
    task();
    await realEndOfTurn();
  }
}
