import type { Time } from '@synod/kernel';

interface Wait {
  readonly isOver: () => boolean;
  readonly end: () => void;
}

/**
 * Lets code that awaits promises, such as the token manager, take part in a simulation. Whenever such code can go on,
 * the simulation stands still until it waits again. So a run does not depend on how promises are scheduled.
 */
export class Tasks {
  readonly #now: () => Time;
  readonly #waits = new Set<Wait>();
  #isRunnable = false;
  #failure: Error | undefined;

  constructor(now: () => Time) {
    this.#now = now;
  }

  /** Takes in a task that has just begun. If it rejects, which is a bug, the run fails with that error. */
  begin(task: Promise<void>): void {
    task.catch((error: Error) => (this.#failure = error));
    this.wake();
  }

  /** Says that a promise which a task awaits has been settled. */
  wake(): void {
    this.#isRunnable = true;
  }

  /** Resolves to true after the first event at which `condition` holds, or to false after the first one past the limit. */
  until(condition: () => boolean, withinMs: number): Promise<boolean> {
    const deadline = this.#now() + withinMs;
    return new Promise((resolve) => {
      this.#waits.add({ isOver: () => condition() || this.#now() > deadline, end: () => resolve(condition()) });
    });
  }

  /** Ends the waits that are over, and returns whether any task can go on. */
  review(): boolean {
    for (const wait of this.#waits) {
      if (!wait.isOver()) continue;
      this.#waits.delete(wait);
      wait.end();
      this.wake();
    }
    return this.#isRunnable;
  }

  /** Resolves when all tasks wait again. */
  async run(): Promise<void> {
    this.#isRunnable = false;
    await nextTurn();
    if (this.#failure) throw this.#failure;
  }
}

/** Resolves after all pending promise callbacks. A timer would do too, but browsers delay timers by up to a second. */
export function nextTurn(): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = () => {
      port1.close();
      resolve();
    };
    port2.postMessage(undefined);
  });
}
