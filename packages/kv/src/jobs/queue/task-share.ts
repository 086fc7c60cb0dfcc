import type { KvClock } from '../../common/clock.js';

/**
 * Measures how much of a backlog's time one worker has spent in its own tasks. Only that time shows that the tasks are
 * too slow. While a worker waits for the lock, it cannot tell a slow holder from one that has died.
 */
export class TaskShare {
  readonly #clock: KvClock;
  #since: number;
  /** The time in tasks from `#since` to `#countedUntil`. */
  #taskMs = 0;
  #countedUntil: number;
  #isTaskRunning = false;

  constructor(clock: KvClock) {
    this.#clock = clock;
    this.#since = clock.now();
    this.#countedUntil = this.#since;
  }

  /** Forgets the time so far. A running task counts from now on. */
  restart(): void {
    this.#since = this.#clock.now();
    this.#countedUntil = this.#since;
    this.#taskMs = 0;
  }

  setTaskRunning(isRunning: boolean): void {
    this.#count();
    this.#isTaskRunning = isRunning;
  }

  /** Whether tasks have taken more than half of the time since the last `restart`. */
  isMostOfTime(): boolean {
    this.#count();
    return this.#taskMs > (this.#countedUntil - this.#since) / 2;
  }

  #count(): void {
    const now = this.#clock.now();
    if (this.#isTaskRunning) this.#taskMs += now - this.#countedUntil;
    this.#countedUntil = now;
  }
}
