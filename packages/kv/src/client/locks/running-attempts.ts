import { ChurnSet } from '../../common/churn-set.js';
import { follow } from '../../common/signals.js';

interface Counted {
  /** Attempts are numbered from 1, in the order in which they begin. */
  readonly number: number;
  readonly isFromBeforeClose: boolean;
  readonly onRefusal: (error: unknown) => void;
}

/**
 * Tracks the attempts of jobs and of `runOnce` whose tasks run on one client, and decides when a closing client stops
 * granting locks.
 *
 * A task may call `lock`, `elect` or `runOnce` for a part of its work, and go on if that call fails. A refusal could then leave
 * the run marked as done with that part missing. The client cannot tell a task's calls from the rest of the program's,
 * so it serves all such calls while a task from before the close runs and the grace period (`graceMs`) lasts. A later
 * refusal is reported to every attempt that still runs, because any of their tasks may have made the call.
 */
export class RunningAttempts {
  readonly #draining: AbortSignal;
  readonly #locksEnd = new AbortController();
  readonly #running = new ChurnSet<Counted>();
  #lastNumber = 0;

  constructor(draining: AbortSignal, closing: AbortSignal) {
    this.#draining = draining;
    follow({ abort: () => this.#endLocksIfDue() }, draining);
    follow(this.#locksEnd, closing);
  }

  /** Fires when the client has begun to close and no attempt from before that runs, or at the end of the grace period. */
  get locksEnd(): AbortSignal {
    return this.#locksEnd.signal;
  }

  /** Whether a call that is made now may be that of an attempt's task. */
  get isAnyRunning(): boolean {
    return this.#running.size > 0;
  }

  /**
   * Registers a running task. `onRefusal` is called if the closing client refuses a call meanwhile (see `callFailed`).
   * Returns the function to call when the task has ended.
   */
  begin(onRefusal: Counted['onRefusal']): () => void {
    this.#lastNumber++;
    const attempt = { number: this.#lastNumber, isFromBeforeClose: !this.#draining.aborted, onRefusal };
    this.#running.add(attempt);
    return () => {
      this.#running.delete(attempt);
      this.#endLocksIfDue();
    };
  }

  /**
   * Reports that a call has failed or was cut short. If `locksEnd` has fired, the close is taken to be the cause, and
   * every running attempt is notified.
   */
  callFailed(error: unknown): void {
    this.#notify(error, this.#lastNumber);
  }

  /**
   * Returns a `callFailed` for a call that begins now, which notifies only the attempts that run already. Programs keep
   * elections and watches open for their whole life, and the end of those must not count against a later attempt.
   */
  beginLongCall(): (error: unknown) => void {
    const lastNumber = this.#lastNumber;
    return (error) => this.#notify(error, lastNumber);
  }

  #notify(error: unknown, lastNumber: number): void {
    if (!this.locksEnd.aborted) return;
    for (const { number, onRefusal } of this.#running) {
      if (number <= lastNumber) onRefusal(error);
    }
  }

  #endLocksIfDue(): void {
    if (!this.#draining.aborted) return;
    const isAwaited = [...this.#running].some(({ isFromBeforeClose }) => isFromBeforeClose);
    if (!isAwaited) this.#locksEnd.abort(this.#draining.reason);
  }
}
