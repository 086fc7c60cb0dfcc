import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { SynodError } from '@synod/kernel';
import { after, realClock } from '../common/clock.js';

/** A script that ends before this has never paid for the load, and a deploy rarely comes sooner. */
const delayMs = 2_000;
/** Node opens several files at once while it imports. */
const neededFiles = 32;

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
    this.#loadLater();
  }

  /** Rejects as `load` does, and tries again at the next call. Rejects with `unavailable` if it cannot try now. */
  get(): Promise<T> {
    if (this.#loading) return this.#loading;
    if (this.#isClosed) return Promise.reject(new SynodError('unavailable', 'the store is closed'));
    // Node remembers a failed import permanently, so none begins that would fail for this passing reason.
    if (!canOpenFiles()) return Promise.reject(new SynodError('unavailable', 'this process has too many open files'));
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
    const load = (): void => {
      if (!canOpenFiles()) return this.#loadLater();
      this.get().catch(() => {}); // `load` reports its own failure, or the next `get` does
    };
    this.#cancelTimer = after(realClock, delayMs, load, { background: true });
  }
}

function canOpenFiles(): boolean {
  const opened: number[] = [];
  try {
    while (opened.length < neededFiles) opened.push(openSync(devNull, 'r'));
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code !== 'EMFILE' && code !== 'ENFILE';
  } finally {
    for (const file of opened) closeSync(file);
  }
}
