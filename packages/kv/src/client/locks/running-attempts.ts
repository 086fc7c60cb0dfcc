import { follow } from '../../common/signals.js';

interface Counted {
  readonly isFromBeforeClose: boolean;
  readonly onRefusal: (error: unknown) => void;
}

/**
 * The attempts of jobs and of `runOnce` whose tasks run on one client. It decides until when a closing client gives locks.
 *
 * A task may call `lock` or `runOnce` for a part of its work, and go on if that fails. A refusal would then leave a run done with
 * a part of its work missing. The client cannot tell a task's calls from the rest of the program's, so it serves all of
 * them while a task from before the close runs and the grace period lasts. It holds a later refusal of such a call
 * against every task that still runs.
 */
export class RunningAttempts {
  readonly #draining: AbortSignal;
  readonly #locksEnd = new AbortController();
  readonly #running = new Set<Counted>();

  constructor(draining: AbortSignal, closing: AbortSignal) {
    this.#draining = draining;
    follow({ abort: () => this.#endLocksIfDue() }, draining);
    follow(this.#locksEnd, closing);
  }

  /** Fires when the client has begun to close and no attempt from before that runs, or at the end of the grace period. */
  get locksEnd(): AbortSignal {
    return this.#locksEnd.signal;
  }

  /**
   * Registers a running task. `onRefusal` is called if the closing client refuses a call meanwhile (see `callFailed`).
   * Returns the function to call when the task has ended.
   */
  begin(onRefusal: Counted['onRefusal']): () => void {
    const attempt = { isFromBeforeClose: !this.#draining.aborted, onRefusal };
    this.#running.add(attempt);
    return () => {
      this.#running.delete(attempt);
      this.#endLocksIfDue();
    };
  }

  /**
   * Reports that a call which needs a lease has failed or was cut short. If `locksEnd` has fired, the close is taken to
   * be the cause, and every running attempt is notified.
   */
  callFailed(error: unknown): void {
    if (!this.locksEnd.aborted) return;
    for (const { onRefusal } of this.#running) onRefusal(error);
  }

  #endLocksIfDue(): void {
    if (!this.#draining.aborted) return;
    const isAwaited = [...this.#running].some(({ isFromBeforeClose }) => isFromBeforeClose);
    if (!isAwaited) this.#locksEnd.abort(this.#draining.reason);
  }
}
