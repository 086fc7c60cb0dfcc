import { runInThisContext } from 'node:vm';
import { SynodError } from '@synod/kernel';
import { requireFreeFiles } from '@synod/kernel/internal/late-import';
import { hasCode } from '../protocol/errors.js';
import { after, realClock } from '../common/clock.js';

/** A script that ends before this has never paid for the load, and a deploy rarely comes sooner. */
const delayMs = 2_000;
/** Node opens up to about 22 files at once while it imports an owner's gRPC and HTTP gateway. The rest is a margin. */
const neededFiles = 32;
/**
 * Whether this module runs in a sandbox with globals of its own, as in a Jest test. No deploy comes there, but a timer
 * may outlive the test, and the sandbox then refuses to load anything.
 */
const isInSandbox = runInThisContext('Function') !== Function;

/**
 * Loads gRPC for a shared store at first need, or after `delayMs` at the latest, because a later deploy could remove its
 * files. The timer keeps no process alive.
 */
export class LateLoad<T> {
  readonly #load: () => Promise<T>;
  #loading: Promise<T> | undefined;
  #cancelTimer = (): void => {};
  #isClosed = false;

  constructor(load: () => Promise<T>) {
    this.#load = load;
    if (!isInSandbox) this.#loadLater();
  }

  /** Rejects as `load` does, and tries again at the next call. Rejects with `unavailable` if it cannot try now. */
  async get(): Promise<T> {
    if (this.#loading) return this.#loading;
    if (this.#isClosed) throw new SynodError('unavailable', 'the store is closed');
    requireFreeFiles(neededFiles);
    this.#cancelTimer();
    this.#loading = this.#load();
    this.#loading.catch(() => (this.#loading = undefined));
    return this.#loading;
  }

  /** Cancels the timer. Resolves to what is loaded, or is being loaded, if anything is. */
  async close(): Promise<T | undefined> {
    this.#isClosed = true;
    this.#cancelTimer();
    return this.#loading?.catch(() => undefined);
  }

  #loadLater(): void {
    // `load` reports its own failure, or the next `get` does.
    const retryIfOutOfFiles = (error: unknown): void => {
      if (hasCode(error, 'unavailable') && !this.#isClosed) this.#loadLater();
    };
    const load = (): void => void this.get().catch(retryIfOutOfFiles);
    this.#cancelTimer = after(realClock, delayMs, load, { background: true });
  }
}
