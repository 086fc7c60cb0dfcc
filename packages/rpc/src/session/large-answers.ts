import { SynodError } from '@synod/kernel';
import { tooMuchUnread, type Backlog } from './backlog.js';
import type { OpenCall } from './open-call.js';

/** An answer, and how to say that it is taken, once. */
export interface HeldAnswer<T> {
  readonly answer: T;
  readonly release: () => void;
}

/**
 * Makes answers that are as large as what the server holds, one after the other: how large is known only once one is there, and
 * many at the same time would fill the memory before any of them counted.
 */
export class LargeAnswers {
  readonly #backlog: Backlog;
  #last: Promise<unknown> = Promise.resolve();

  constructor(backlog: Backlog) {
    this.#backlog = backlog;
  }

  /**
   * `bytesOf`: what the answer takes until it is read, about; however much, it counts as half of what may be unread, or nobody
   * else would be served meanwhile. Rejects with `SynodError` `resource_exhausted` while too much is not read.
   */
  make<T>(
    call: Pick<OpenCall, 'cancelled'>,
    ask: () => Promise<T>,
    bytesOf: (answer: T) => number,
  ): Promise<HeldAnswer<T>> {
    const made = this.#last.then(async () => {
      if (call.cancelled) throw new SynodError('cancelled', 'the caller is no longer waiting for this response');
      if (this.#backlog.isUnread) throw tooMuchUnread();
      const answer = await ask();
      const most = this.#backlog.limits.unreadBytes / 2;
      return { answer, release: this.#backlog.lend(Math.min(bytesOf(answer), most)) };
    });
    this.#last = made.then(ignore, ignore);
    return made;
  }
}

/** The next one waits for the end of this one, and must not keep it. */
function ignore(): void {}
