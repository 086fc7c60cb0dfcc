import { SynodError } from '@synod/kernel';
import { invalid } from '@synod/kernel/internal/arguments';
import { allowManyListeners, numberOf } from './arguments.js';
import type { CallOptions } from '../options.js';
import { pause } from './pause.js';

/** Replaces `Infinity` and any other longer timeout, because the timer wheel counts in whole numbers. */
const maxTimeoutMs = Number.MAX_SAFE_INTEGER;

/** A refused change is sent again only if this much time is left, or a quarter of the timeout if that is less. */
const lastTryMs = 250;

/** How long one call may take, however many tries it needs. */
export class Deadline {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** When the call began, and when it ends, as `performance.now()` counts. */
  readonly start: number;
  readonly end: number;

  /** Throws `SynodError` `invalid_argument`. */
  constructor({ timeoutMs, signal }: CallOptions, defaultMs: number, start = performance.now()) {
    const wanted = timeoutMs ?? defaultMs;
    const wantedMs = numberOf(wanted);
    if (!(wantedMs > 0)) throw invalid('timeoutMs', 'be greater than 0', wanted);
    this.timeoutMs = Math.min(wantedMs, maxTimeoutMs);
    this.signal = signal;
    if (signal) allowManyListeners(signal);
    this.start = start;
    this.end = start + this.timeoutMs;
  }

  /** Returns the options for the next try: the signal, and the time that is left, but at most `limitMs`. */
  rest(limitMs = Infinity): { timeoutMs: number; signal: AbortSignal | undefined } {
    const timeoutMs = Math.min(limitMs, Math.max(1, this.end - performance.now()));
    return { timeoutMs, signal: this.signal };
  }

  /**
   * Waits for a promise that other calls share, but no longer than this call may take. Rejects with the promise's
   * error, with `deadline` if the time runs out, or with `cancelled` if the signal fires.
   */
  async within<T>(shared: Promise<T>, what: string): Promise<T> {
    const over = new AbortController();
    const late = pause(this.rest().timeoutMs, this.signal, over.signal).then(() => {
      throw new SynodError('deadline', `${what} timed out after ${this.timeoutMs} ms`);
    });
    try {
      return await Promise.race([shared, late]);
    } finally {
      over.abort();
    }
  }

  /**
   * Whether a refused change that is sent again now can be answered in time. If it cannot, the deadline would turn a
   * definite refusal into an unknown outcome. `answerMs` is how long the refusal took.
   */
  allowsRetry(now: number, answerMs = 0): boolean {
    return this.end - now >= Math.max(2 * answerMs, Math.min(lastTryMs, this.timeoutMs / 4));
  }

  get passed(): boolean {
    return performance.now() >= this.end;
  }
}
