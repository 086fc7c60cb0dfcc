import { after, sleep, type KvClock } from '../common/clock.js';
import { ignoring, mayPass } from './errors.js';
import type { Backend, BackendOptions } from './protocol.js';

const timing = {
  attemptMs: 10_000,
  retryMs: 200,
  /** How long `briefly` makes a caller wait for a clean-up. */
  briefMs: 1_000,
};

interface Job {
  readonly work: (options: BackendOptions) => Promise<unknown>;
  readonly end: () => void;
}

/**
 * Removes the leases and keys that a client has left in the store. Each clean-up (a `Job`) is retried after transient
 * errors, until it succeeds, fails with another error, or the client has closed.
 */
export class Cleanups {
  readonly #backend: Backend;
  readonly #clock: KvClock;
  readonly #stopped = new AbortController();
  readonly #failed: Job[] = [];
  /** The running retry loop, which resolves when no failed clean-up is left. Undefined while no loop runs. */
  #repeats: Promise<void> | undefined;
  #open = 0;
  #onIdle = (): void => {};

  constructor(backend: Backend, clock: KvClock) {
    this.#backend = backend;
    this.#clock = clock;
  }

  /** Fires when the client has stopped permanently. A clean-up that fails after that is not retried. */
  get stopped(): AbortSignal {
    return this.#stopped.signal;
  }

  /** Makes `idle` wait until the returned function is called. */
  hold(): () => void {
    this.#open++;
    return () => void (--this.#open === 0 && this.#onIdle());
  }

  /** Starts a clean-up. The promise settles with its first attempt, and retries go on in the background. */
  run(work: Job['work'], timeoutMs = timing.attemptMs): Promise<void> {
    return this.#attempt({ work, end: this.hold() }, timeoutMs);
  }

  revoke(ID: bigint, timeoutMs?: number): Promise<void> {
    const work: Job['work'] = (options) =>
      this.#backend.call('leaseRevoke', { ID }, options).catch(ignoring('unknown_lease'));
    return this.run(work, timeoutMs);
  }

  /**
   * Waits up to a second for a clean-up, which goes on afterwards. Resolves to whether its first attempt has succeeded
   * in that time.
   *
   * @param awaitsRepeats - Whether to keep waiting after a failed first attempt, until no clean-up is left to retry or
   * the second is over.
   */
  briefly(firstAttempt: Promise<unknown>, awaitsRepeats = true): Promise<boolean> {
    return new Promise((resolve) => {
      const cancel = after(this.#clock, timing.briefMs, () => resolve(false));
      const end = (hasSucceeded: boolean): void => {
        cancel();
        resolve(hasSucceeded);
      };
      const onFailure = async (): Promise<void> => {
        if (awaitsRepeats) await this.#repeats;
        end(false);
      };
      firstAttempt.then(() => end(true), onFailure);
    });
  }

  /** Resolves when all clean-ups have ended and every `hold()` is released, or after `ms`. */
  idle(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#open === 0) return this.#clock.soon(resolve);
      const cancel = after(this.#clock, ms, resolve);
      this.#onIdle = () => resolve(cancel());
    });
  }

  stop(): void {
    this.#stopped.abort();
  }

  #attempt(job: Job, timeoutMs: number): Promise<void> {
    const attempt = (async () => void (await job.work({ timeoutMs, isIdempotent: true })))();
    attempt.then(job.end, (error: unknown) => {
      if (!mayPass(error) || this.stopped.aborted) return job.end();
      this.#failed.push(job);
      this.#repeats ??= this.#repeat();
    });
    return attempt;
  }

  /**
   * Retries the failed clean-ups. It starts with one at a time and doubles the number after each success, so that
   * retries do not keep a slow store overloaded. Its pauses do not keep the process alive.
   */
  async #repeat(): Promise<void> {
    for (let count = 0; this.#failed.length > 0;) {
      if (count === 0) await sleep(this.#clock, timing.retryMs, { background: true });
      const jobs = this.#failed.splice(0, Math.max(count, 1));
      const results = await Promise.allSettled(jobs.map((job) => this.#attempt(job, timing.attemptMs)));
      count = results.every(({ status }) => status === 'fulfilled') ? jobs.length * 2 : 0;
    }
    this.#repeats = undefined;
  }
}
