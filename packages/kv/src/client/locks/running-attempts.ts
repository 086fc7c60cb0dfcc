import { ChurnSet } from '../../common/churn-set.js';
import { follow } from '../../common/signals.js';

interface Counted {
  readonly isFromBeforeClose: boolean;
  readonly onRefusal: (error: unknown) => void;
}

/**
 * Tracks the attempts of jobs and of `runOnce` whose tasks run on one client, and decides when a closing client stops
 * granting locks.
 *
 * A task may call `lock` or `runOnce` for a part of its work, and go on if that call fails. A refusal could then leave
 * the run marked as done with that part missing. The client cannot tell a task's calls from the rest of the program's,
 * so it serves all such calls while a task from before the close runs and the grace period (`graceMs`) lasts. A later
 * refusal is reported to every attempt that still runs, because any of their tasks may have made the call.
 */
export class RunningAttempts {
  readonly #draining: AbortSignal;
  readonly #locksEnd = new AbortController();
  readonly #running = new ChurnSet<Counted>();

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
   * Reports that a call of `lock`, `runOnce`, `lease` or `register` has failed or was cut short. If `locksEnd` has
   * fired, the close is taken to be the cause, and every running attempt is notified.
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
