import type { Time } from './machine.js';
import { afterCallback, realTime } from './real-time.js';

/** A timer that is later than this shows that something blocks the event loop. */
const lateMs = 50;
/** After a longer pause, the process must first read what has happened meanwhile. */
const outageMs = 5_000;
/** The event loop counts as busy for this long after a late timer, plus twice the delay of that timer. */
const rememberedMs = 500;
/** Further tasks wait for the next turn, so that a chain of tasks cannot starve timers and sockets. */
const tasksPerTurn = 32;
/** The same limit in time, because the work of a program that awaits each task's result runs inside the chain. */
const msPerTurn = 50;

/**
 * Implements `Clock.hurry`. Waiting for the end of a turn gathers work into batches, and costs next to nothing on an
 * idle event loop. On a busy one, each such wait costs a whole step of the application's work.
 */
export class BusyLoop {
  /** The late timer that is remembered longest. */
  #late: { readonly delayMs: number; readonly until: Time } | undefined;
  #tasksInTurn = 0;
  #firstTaskAt: Time = 0;

  /** A timer that was due at `dueAt` is running. */
  timerRan(dueAt: Time, now: Time): void {
    const delayMs = now - dueAt;
    if (delayMs <= lateMs) return;
    const until = now + rememberedMs + 2 * delayMs;
    if (delayMs > outageMs) this.#late = undefined;
    else if (until > (this.#late?.until ?? 0)) this.#late = { delayMs, until };
  }

  /** Returns 0 if the event loop is not busy. */
  turnMs(): number {
    if (this.#late && realTime.now() > this.#late.until) this.#late = undefined;
    return this.#late?.delayMs ?? 0;
  }

  /** Runs `task` after the current callback and its microtasks. Returns false instead if the task can or must wait. */
  hurry(task: () => void): boolean {
    if (this.turnMs() === 0 || this.#tasksInTurn >= tasksPerTurn) return false;
    const now = realTime.now();
    if (this.#tasksInTurn === 0) {
      this.#firstTaskAt = now;
      realTime.setImmediate(this.#endTurn);
    }
    if (now - this.#firstTaskAt >= msPerTurn) return false;
    this.#tasksInTurn++;
    afterCallback(task);
    return true;
  }

  readonly #endTurn = (): void => {
    this.#tasksInTurn = 0;
  };
}
