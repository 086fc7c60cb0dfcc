import type { Contender } from '../../client/locks/contender.js';
import { acquire } from '../../client/locks/lock.js';
import { after } from '../../common/clock.js';
import type { Definition } from '../definition.js';
import type { RecordStore } from '../record-store.js';

/**
 * The longest that a lock is held ahead. The next attempt waits until the watch has shown the end of the previous run,
 * and a watch that stalls must not keep other workers out.
 */
const heldAheadMs = 200;

/** One request for the lock. */
export interface LockRequest {
  /** Aborting ends the wait for the lock, or fires the task's signal if an attempt holds the lock. */
  readonly controller: AbortController;
  readonly acquired: Promise<Contender>;
}

/**
 * One worker's requests for the lock of its job. Usually an attempt makes its own. With a backlog, the worker makes the
 * request *ahead*, together with the end of the previous run, so that both share a sync. The lock is then *held ahead*:
 * it is an ordinary lock with a token of its own, but no attempt has it yet. The next attempt takes it, or else the
 * worker must release it.
 */
export class JobLock {
  readonly #store: RecordStore;
  readonly #job: Pick<Definition<unknown>, 'keys' | 'ttl'>;
  #ahead: LockRequest | undefined;
  #cancelTimer = (): void => {};

  constructor(store: RecordStore, job: Pick<Definition<unknown>, 'keys' | 'ttl'>) {
    this.#store = store;
    this.#job = job;
  }

  /** Returns the request that was made ahead, or else a new one. The caller must release the lock. */
  request(): LockRequest {
    return this.#takeAhead() ?? this.#newRequest();
  }

  /** Asks for the lock for the next attempt, unless that is already done. */
  requestAhead(): void {
    if (this.#ahead) return;
    const ahead = this.#newRequest();
    this.#ahead = ahead;
    const limitHold = (): void => {
      if (this.#ahead !== ahead) return;
      this.#cancelTimer = after(this.#store.context.clock, heldAheadMs, () => this.releaseAhead());
    };
    // An attempt that takes a failed request reports its error.
    ahead.acquired.then(limitHold, () => {});
  }

  /** Releases a lock that is held ahead, or stops waiting for it. */
  releaseAhead(): void {
    const ahead = this.#takeAhead();
    if (!ahead) return;
    ahead.controller.abort();
    // A wait that fails has already left the lock's queue.
    ahead.acquired.then(
      (contender) => contender.release(),
      () => {},
    );
  }

  #takeAhead(): LockRequest | undefined {
    const ahead = this.#ahead;
    this.#ahead = undefined;
    this.#cancelTimer();
    return ahead;
  }

  #newRequest(): LockRequest {
    const { context, holder } = this.#store;
    const controller = new AbortController();
    const options = { ttl: this.#job.ttl, signal: controller.signal, timeoutMs: Infinity, value: holder };
    return { controller, acquired: acquire(context, this.#job.keys.lock, options, context.draining) };
  }
}
