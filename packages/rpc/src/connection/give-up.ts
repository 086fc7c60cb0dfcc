import { setMaxListeners } from 'node:events';
import { SynodError } from '@synod/kernel';

/**
 * The ways in which one call is given up: by its caller's signal, or because its connection closes. A `SynodError` as the
 * reason of the latter says that it was nobody's wish: what the call ends with instead of `cancelled`.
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

  /** Somebody wished it. */
  get wished(): boolean {
    return this.#caller?.aborted === true || (this.#closed.aborted && !(this.#closed.reason instanceof SynodError));
  }

  /** Throws `cancelled`, or why the connection closed, if it happened while nothing was sent. */
  check(): void {
    if (this.wished) throw new SynodError('cancelled', 'cancelled by the caller before anything was sent');
    if (this.#closed.aborted) throw this.#closed.reason;
  }

  /** Calls `listener` when it happens. Returns what forgets the listener. */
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
