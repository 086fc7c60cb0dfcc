import { nothingDone } from '@synod/kernel/internal/error-fields';
import {
  otherOwnerProblem,
  type CheckPlace,
  type Displacement,
  type SharedDirectory,
  type StoreWatch,
} from '@synod/server/internal/shared-directory';
import { ChurnSet } from '../common/churn-set.js';
import type { Transport } from '../client/remote/transport.js';

const problems: Record<Displacement, string> = {
  removed: 'it is gone. Put it back, or restart all processes for an empty one',
  replaced: 'it is gone, and another store is in its place. Put it back, or restart this process to use the other one',
};

/**
 * The data directories whose store another host has opened. They outlast their clients, because a program that opens its
 * store again after an error would otherwise evict that host, whose program would do the same.
 */
const givenUp = new Set<string>();

/**
 * Binds a process to the store that it has opened. If the data directory is deleted or replaced, the same path may lead
 * to another store. That store knows nothing of this one's locks, and on it the client would repeat finished jobs and
 * give out old fencing tokens again.
 *
 * This class polls the directory only while the store is gone, or `onGone` has a listener. Each lease that renews
 * itself adds such a listener. The directory is also checked before each new stream, and before a unary call unless the
 * last check is very recent. An open stream needs no check, because it stays with the server that it was opened to.
 */
export class OwnStore {
  readonly #listeners = new ChurnSet<() => void>();
  readonly #directory: SharedDirectory;
  readonly #warn: (message: string) => void;
  #watch: StoreWatch | undefined;

  constructor(directory: SharedDirectory, warn: (message: string) => void) {
    this.#directory = directory;
    this.#warn = warn;
  }

  /** Takes the store that is in the directory now as this process's own. Until then, any store is accepted. */
  async bind(checksOn: CheckPlace): Promise<void> {
    this.#watch = await this.#directory.watchStore(checksOn, () => this.#changed());
    this.#choosePolling();
  }

  /**
   * Calls `listener` when the store is removed from its directory or replaced. Returns the function that removes the
   * listener.
   */
  onGone(listener: () => void): () => void {
    this.#listeners.add(listener);
    this.#choosePolling();
    return () => {
      this.#listeners.delete(listener);
      this.#choosePolling();
    };
  }

  /** Treats the store as gone until this process ends, because another host has opened it. */
  giveUp(): void {
    givenUp.add(this.#directory.dataDirectory);
    this.#changed();
  }

  /** A message with advice if the store is given up, or the last check has found it removed or replaced. */
  get problem(): string | undefined {
    if (this.#isGivenUp) return otherOwnerProblem;
    const displacement = this.#watch?.displacement;
    return displacement && problems[displacement];
  }

  async check(): Promise<void> {
    await this.#watch?.check();
  }

  /** Returns the error with which calls must fail while the store is removed or replaced, and otherwise undefined. */
  refusal(): Error | undefined {
    const { problem } = this;
    return problem === undefined ? undefined : nothingDone('unavailable', this.#cannotUse(problem));
  }

  /**
   * Wraps a transport so that calls fail while the store is removed or replaced, and do not reach another store at the
   * same socket.
   */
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

  get #isGivenUp(): boolean {
    return givenUp.has(this.#directory.dataDirectory);
  }

  #changed(): void {
    const { problem } = this;
    this.#choosePolling();
    if (problem === undefined) return;
    for (const listener of this.#listeners) listener();
    this.#warn(this.#cannotUse(problem));
  }

  #choosePolling(): void {
    const isNeeded = this.#listeners.size > 0 || this.problem !== undefined;
    this.#watch?.setPolling(isNeeded && !this.#isGivenUp);
  }

  #cannotUse(problem: string): string {
    return `cannot use the store in ${this.#directory.dataDirectory}: ${problem}`;
  }
}
