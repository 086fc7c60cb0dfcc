import { setMaxListeners } from 'node:events';
import { SynodError } from '@synod/kernel';
import { fieldsOf } from '@synod/kernel/internal/error-fields';

/**
 * Combines the two ways to abort a call: the caller's signal, and the closing of its connection. If the connection
 * closes with a `SynodError` as the reason, the call fails with that error instead of `cancelled`.
 */
export class GiveUp {
  readonly #closed: AbortSignal;
  readonly #caller: AbortSignal | undefined;

  constructor(closed: AbortSignal, caller?: AbortSignal) {
    this.#closed = closed;
    this.#caller = caller;
    // Any number of calls may share a signal; Node would warn from the eleventh on. (undici does the same.)
    setMaxListeners(0, ...this.#signals);
  }

  /** Whether the call was cancelled on purpose, by its signal or by `close`. */
  get wished(): boolean {
    return this.#caller?.aborted === true || (this.#closed.aborted && !(this.#closed.reason instanceof SynodError));
  }

  /** Whether the call was aborted only because another server has answered the same request. */
  get isAnsweredElsewhere(): boolean {
    return !this.#closed.aborted && fieldsOf(this.#caller?.reason).isAnsweredElsewhere === true;
  }

  /** Throws `cancelled`, or the reason why the connection closed, if the call is aborted. Use it before sending. */
  check(): void {
    if (this.wished) throw new SynodError('cancelled', 'cancelled by the caller before anything was sent');
    if (this.#closed.aborted) throw this.#closed.reason;
  }

  /** Calls `listener` when the call is aborted. Returns a function that removes the listener. */
  on(listener: () => void): () => void {
    for (const signal of this.#signals) signal.addEventListener('abort', listener);
    return () => {
      for (const signal of this.#signals) signal.removeEventListener('abort', listener);
    };
  }

  get #signals(): readonly AbortSignal[] {
    return this.#caller ? [this.#closed, this.#caller] : [this.#closed];
  }
}
