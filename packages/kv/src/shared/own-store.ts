import { nothingDone } from '@synod/kernel/internal/error-fields';
import type { Displacement, SharedDirectory, StoreWatch } from '@synod/server/internal/shared-directory';
import type { Transport } from '../client/remote/transport.js';

const problems: Record<Displacement, string> = {
  removed: 'it is gone. Put it back, or restart all processes for an empty one',
  replaced: 'it is gone, and another store is in its place. Put it back, or restart this process to use the other one',
};

/**
 * Binds a process to the store that it has opened. The path may come to lead to another store, which knows nothing of this
 * one's locks, and on which the client would repeat finished jobs and give out old tokens again.
 *
 * It polls only while the process has a lease, or waits for its store to come back. Otherwise it looks before each unary
 * call and each new stream. An open stream needs no look, because it stays with the server that it was opened to.
 */
export class OwnStore {
  readonly #listeners = new Set<() => void>();
  readonly #directory: SharedDirectory;
  readonly #warn: (message: string) => void;
  #watch: StoreWatch | undefined;

  constructor(directory: SharedDirectory, warn: (message: string) => void) {
    this.#directory = directory;
    this.#warn = warn;
  }

  /** Takes the store that is in the directory now as this process's own. Until then, any store is accepted. */
  async bind(): Promise<void> {
    this.#watch = await this.#directory.watchStore(() => this.#changed());
    this.#choosePolling();
  }

  /** Calls `listener` when the store leaves its place. Returns the function that removes it. */
  onGone(listener: () => void): () => void {
    this.#listeners.add(listener);
    this.#choosePolling();
    return () => {
      this.#listeners.delete(listener);
      this.#choosePolling();
    };
  }

  /** What has become of the store and what to do, as of the last check; undefined while it is in its place. */
  get problem(): string | undefined {
    const displacement = this.#watch?.displacement;
    return displacement && problems[displacement];
  }

  async check(): Promise<void> {
    await this.#watch?.check();
  }

  /** The error of a call while the store is not in its place. */
  refusal(): Error | undefined {
    const { problem } = this;
    return problem === undefined ? undefined : nothingDone('unavailable', this.#cannotUse(problem));
  }

  /** A transport that sends nothing to another store behind the same socket. */
  guard(transport: Transport): Transport {
    const requireInPlace = (): void => {
      const refusal = this.refusal();
      if (refusal) throw refusal;
    };
    return {
      unary: async (...call) => {
        if (this.#watch?.isStale) await this.check();
        requireInPlace();
        return transport.unary(...call);
      },
      open: async (...stream) => {
        await this.check(); // a stream would stay with the other store
        requireInPlace();
        return transport.open(...stream);
      },
      clientUrls: () => transport.clientUrls(),
      setIdle: (isIdle) => transport.setIdle?.(isIdle),
      close: () => transport.close(),
    };
  }

  async close(): Promise<void> {
    await this.#watch?.close();
  }

  #changed(): void {
    const { problem } = this;
    this.#choosePolling();
    if (problem === undefined) return;
    for (const listener of this.#listeners) listener();
    this.#warn(this.#cannotUse(problem));
  }

  #choosePolling(): void {
    this.#watch?.setPolling(this.#listeners.size > 0 || this.problem !== undefined);
  }

  #cannotUse(problem: string): string {
    return `cannot use the store in ${this.#directory.dataDirectory}: ${problem}`;
  }
}
