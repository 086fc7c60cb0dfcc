// Measures how long stores wait for their disks, as opposed to running code. All times are milliseconds.
import { realTime } from '@synod/kernel/internal/real-time';

let blockedMs = 0;

export const diskTime = {
  /** How long the writes and syncs of all journals have blocked this event loop so far. */
  blocked: (): number => blockedMs,
};

/** Work that runs off the event loop, and says how long it has taken. */
export interface Wait<T> {
  readonly result: Promise<T>;
  /** The time so far, or the whole time once the work has ended. */
  elapsedMs(): number;
  /** Whether the work needs Node's thread pool, where it may queue behind the program's own. */
  readonly needsPool: boolean;
}

/** The time for which the writes of one store have waited. They wait for one thing at a time. */
export class WriteWaits {
  #endedMs = 0;
  #endedPoolMs = 0;
  #current: Wait<unknown> | undefined;

  /** The time of all waits, including the current one. */
  get totalMs(): number {
    return this.#endedMs + (this.#current?.elapsedMs() ?? 0);
  }

  /** The part of `totalMs` that was spent on work in Node's thread pool. */
  get poolMs(): number {
    return this.#endedPoolMs + (this.#current?.needsPool ? this.#current.elapsedMs() : 0);
  }

  /** Counts a write that has blocked the event loop. */
  addBlocked(ms: number): void {
    this.#endedMs += ms;
    blockedMs += ms;
  }

  /** Counts the time of `wait`, and returns its result. */
  async count<T>(wait: Wait<T>): Promise<T> {
    this.#current = wait;
    try {
      return await wait.result;
    } finally {
      this.#endedMs = this.totalMs;
      this.#endedPoolMs = this.poolMs;
      this.#current = undefined;
    }
  }
}

/** The most time that a `Stopwatch` counts for one turn of the event loop. */
const mostPerTurnMs = 25;
/** The interval of its timer, which is shorter so that a timer that is slightly late loses no time. */
const stepMs = 20;

/**
 * Times a wait whose end only the event loop can see. The wait may have ended at any time during a long turn, so such a
 * turn counts as one short step. Otherwise a blocked event loop would look like a slow disk.
 */
export class Stopwatch {
  #countedMs = 0;
  #steppedAt = realTime.now();
  #isRunning = true;
  readonly #timer = realTime.setInterval(() => this.#step(), stepMs).unref();

  get elapsedMs(): number {
    if (!this.#isRunning) return this.#countedMs;
    return this.#countedMs + Math.min(realTime.now() - this.#steppedAt, mostPerTurnMs);
  }

  stop(): void {
    this.#step();
    this.#isRunning = false;
    realTime.clearInterval(this.#timer);
  }

  #step(): void {
    this.#countedMs = this.elapsedMs;
    this.#steppedAt = realTime.now();
  }
}

/** Times work that has just been given to Node's thread pool, or that depends on it. */
export function waitForPool<T>(work: Promise<T>): Wait<T> {
  const stopwatch = new Stopwatch();
  return { result: work.finally(() => stopwatch.stop()), elapsedMs: () => stopwatch.elapsedMs, needsPool: true };
}
