import { SynodError } from '@synod/kernel';
import type { Backlog } from './backlog.js';
import type { OpenCall } from './open-call.js';

/** An answer, and a function to call once when it has been read. */
export interface HeldAnswer<T> {
  readonly answer: T;
  readonly release: () => void;
}

/**
 * Builds answers that may be as large as the server's whole state, one at a time. Their size is known only afterwards,
 * so concurrent ones could exhaust the memory before any of them was counted.
 */
export class LargeAnswers {
  readonly #backlog: Backlog;
  #last: Promise<unknown> = Promise.resolve();

  constructor(backlog: Backlog) {
    this.#backlog = backlog;
  }

  /**
   * `bytesOf` estimates the memory of the answer. It counts as at most half of the limit for unread answers, so that
   * other clients are still served. Rejects with `SynodError` `resource_exhausted` while that limit is reached.
   */
  make<T>(
    call: Pick<OpenCall, 'cancelled'>,
    ask: () => Promise<T>,
    bytesOf: (answer: T) => number,
  ): Promise<HeldAnswer<T>> {
    const made = this.#last.then(async () => {
      if (call.cancelled) throw new SynodError('cancelled', 'the caller is no longer waiting for this response');
      if (this.#backlog.isUnread) throw this.#backlog.refusal();
      const answer = await ask();
      const most = this.#backlog.limits.unreadBytes / 2;
      return { answer, release: this.#backlog.lend(Math.min(bytesOf(answer), most)) };
    });
    this.#last = made.then(ignore, ignore);
    return made;
  }
}

/** Discards the result, so that the promise that the next answer waits for does not keep it in memory. */
function ignore(): void {}
