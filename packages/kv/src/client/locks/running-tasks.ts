import type { KvClock } from '../../common/clock.js';
import { follow, sleepUnless } from '../../common/signals.js';

/** Counts the tasks that run under a client's locks, so that `close` can let them finish. */
export class RunningTasks {
  readonly #clock: KvClock;
  #count = 0;
  #onIdle = (): void => {};

  constructor(clock: KvClock) {
    this.#clock = clock;
  }

  /** Counts a task as running. Returns the function to call when the task has ended. */
  begin(): () => void {
    this.#count++;
    return () => {
      this.#count--;
      if (this.#count === 0) this.#onIdle();
    };
  }

  /** Resolves when no task is left, after `ms`, or when the signal fires. */
  async idle(ms: number, signal: AbortSignal): Promise<void> {
    if (this.#count === 0) return;
    const idle = new AbortController();
    this.#onIdle = () => idle.abort();
    if (ms < Infinity) await sleepUnless(this.#clock, ms, idle.signal, signal);
    else await new Promise((resolve) => follow({ abort: resolve }, idle.signal, signal));
  }
}
