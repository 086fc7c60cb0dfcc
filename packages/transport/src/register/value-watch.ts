import { SynodError } from '@synod/kernel';
import type { ReadResult } from '@synod/register';
import { asSynodError } from '@synod/rpc/internal/errors/wire-errors';
import { stopping } from '@synod/rpc/internal/host/handlers';
import { resultOr } from '@synod/rpc/internal/node/ask';
import type { Backlog, Waiting } from '@synod/rpc/internal/session/backlog';
import type { Muting } from '@synod/rpc/internal/silence/topic';
import type { RegisterBackend } from './register-backend.js';
import type { ValueWatcher } from './value-watcher.js';

export interface ValueWatchOptions {
  /** Decides which answers the server withholds. */
  readonly silence: Muting;
  /** The server's memory budget, which also counts values that wait for their watchers. */
  readonly backlog: Backlog;
  /**
   * How often a watched register is read without a hint of a change, in milliseconds. The hint can be missing, because
   * a message to this node may be lost.
   */
  readonly pollMs: number;
}

/**
 * Keeps the watchers of one register up to date. Each value comes from a quorum *read*, so no later read returns an
 * older one. This node's own replica only hints when to read. One read runs at a time.
 */
export class ValueWatch implements Waiting {
  readonly #backend: RegisterBackend;
  readonly #silence: Muting;
  readonly #backlog: Backlog;
  readonly #key: string;
  readonly #watchers = new Set<ValueWatcher>();
  readonly #forget: () => void;
  readonly #poll: NodeJS.Timeout;
  #reading = false;
  #readAgain = false;

  constructor(backend: RegisterBackend, key: string, { silence, backlog, pollMs }: ValueWatchOptions) {
    this.#backend = backend;
    this.#silence = silence;
    this.#backlog = backlog;
    this.#key = key;
    this.#forget = backend.onAdopted(key, () => this.#read());
    this.#poll = setInterval(() => this.#read(), pollMs);
  }

  add(watcher: ValueWatcher): void {
    this.#watchers.add(watcher);
    // A new watcher needs a new read, because the last value may be older than one that was read elsewhere since.
    this.#read();
  }

  /** Removes a watcher, and returns whether it was the last. */
  remove(watcher: ValueWatcher): boolean {
    this.#watchers.delete(watcher);
    return this.#watchers.size === 0;
  }

  /** Called when the backlog may have room. A read that has started meanwhile already serves the purpose. */
  proceed(): void {
    if (!this.#reading) this.#read();
  }

  close(): void {
    clearInterval(this.#poll);
    this.#backlog.leave(this);
    this.#forget();
    for (const watcher of this.#watchers) watcher.fail(stopping());
    this.#watchers.clear();
  }

  #read(): void {
    if (this.#watchers.size === 0) return;
    this.#readAgain = this.#reading;
    if (this.#reading) return;
    const bytes = this.#backend.sizeOf(this.#key);
    // Waits in the backlog's queue. Retrying at the next poll would starve the watches that poll later.
    if (!this.#backlog.admits(bytes)) return this.#backlog.wait(this);
    this.#reading = true;
    this.#backlog.begin(bytes);
    // A watcher that is added during this read waits for the next one.
    const asking = [...this.#watchers];
    try {
      this.#backend.invoke({ type: 'read', key: this.#key }, (result) => {
        this.#backlog.answered(bytes, 0);
        this.#ended(resultOr(result, 'value'), asking);
      });
    } catch (error) {
      this.#backlog.answered(bytes, 0);
      this.#ended(asSynodError(error), asking);
    }
  }

  #ended(found: ReadResult | SynodError, asking: readonly ValueWatcher[]): void {
    this.#reading = false;
    if (!this.#isMuted) {
      for (const watcher of asking) this.#notify(watcher, found);
    }
    if (this.#readAgain) this.#read();
  }

  /**
   * An error fails a watcher that has no value yet. The others wait for the next read, unless the server is going away.
   */
  #notify(watcher: ValueWatcher, found: ReadResult | SynodError): void {
    if (!this.#watchers.has(watcher)) return;
    if (!(found instanceof SynodError)) watcher.offer(found);
    else if (!watcher.hasBegun || found.code === 'unavailable') watcher.fail(found);
    if (watcher.hasFailed) this.#watchers.delete(watcher);
  }

  get #isMuted(): boolean {
    return !this.#silence.isEmpty && this.#silence.mutes({ keys: [this.#key], phase: 'read' });
  }
}
