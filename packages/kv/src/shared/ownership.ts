import { SynodError } from '@synod/kernel';
import type { SharedDirectory } from '@synod/server/internal/shared-directory';
import { after, realClock, sleep } from '../clock.js';
import { logRefusals } from '../server/refusal-log.js';
import type { StartedNode } from '../server/start-node.js';
import type { OwnStore } from './own-store.js';

/** How often a process tries the lock. */
const pollMs = 50;
/** A process whose server has failed waits this long before it tries again, so that the others come first. */
const afterFailureMs = 2_000;
/** An open warns when nobody has served the store for this long. */
const warnAfterMs = 10_000;

export interface OwnershipOptions {
  readonly directory: SharedDirectory;
  readonly ownStore: OwnStore;
  /** Starts the store, and serves it on the directory's socket. */
  readonly start: () => Promise<StartedNode>;
  readonly warn: (message: string) => void;
}

/** One process's part in running a shared store: it runs the server while it has the lock, and otherwise stands by. */
export class Ownership {
  readonly #options: OwnershipOptions;
  /** Undefined while this process does not own the store. */
  #owned: { readonly server: StartedNode; readonly unlock: () => void } | undefined;
  /** The last attempt to take over, or the last clean-up after a failure. It never rejects. */
  #change: Promise<void> = Promise.resolve();
  #cancelAttempt = (): void => {};
  #lastWarning: string | undefined;
  #isClosed = false;

  constructor(options: OwnershipOptions) {
    this.#options = options;
  }

  /** The server, while this process runs it. */
  get node(): StartedNode['node'] | undefined {
    return this.#owned?.server.node;
  }

  /** Resolves once this process or another one serves the store. Rejects if this one gets the lock and cannot start. */
  async open(timeoutMs: number = Infinity): Promise<void> {
    const { directory } = this.#options;
    const problem =
      `another process has locked the store in ${directory.dataDirectory}, but does not serve it. It may be starting or ` +
      'stopping. If it runs on another host, give each host a directory. If its socket was deleted, restart it';
    const startedAt = realClock.now();
    while (!(await this.#tryToOwn())) {
      if (await directory.isServed()) return this.#standBy(pollMs);
      const waitedMs = realClock.now() - startedAt;
      // The limit of a request may be shorter than a normal start.
      if (waitedMs >= Math.max(timeoutMs, warnAfterMs)) throw new SynodError('deadline', problem);
      if (waitedMs >= warnAfterMs) this.#warn(problem);
      await sleep(realClock, pollMs);
    }
  }

  /** Stops standing by, and stops the server if this process runs it. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelAttempt();
    await this.#change;
    await this.#resign();
  }

  /** Resolves to false if another process has the lock. */
  async #tryToOwn(): Promise<boolean> {
    const unlock = await this.#options.directory.lock();
    if (!unlock) return false;
    const server = await this.#options.start().catch((error: unknown) => {
      unlock();
      throw error;
    });
    this.#owned = { server, unlock };
    logRefusals(server.node);
    const { replica } = server.node;
    const pid = String(process.pid);
    replica.log('info', 'store-shared', `the process ${pid} runs the store for all that share it`, { owner: pid });
    void replica.ended.then((error) => {
      if (!this.#isClosed) this.#change = this.#serverEnded(error);
    });
    return true;
  }

  async #resign(): Promise<void> {
    const owned = this.#owned;
    this.#owned = undefined;
    // The lock goes last, so that the next owner finds the store, the ports and the socket free.
    await owned?.server.stop().finally(owned.unlock);
  }

  #standBy(ms: number): void {
    if (this.#isClosed) return;
    const attempt = (): void => {
      this.#change = this.#takeOver();
    };
    this.#cancelAttempt = after(realClock, ms, attempt, { background: true });
  }

  async #takeOver(): Promise<void> {
    const { directory, ownStore } = this.#options;
    const { dataDirectory } = directory;
    try {
      await ownStore.check();
      if (ownStore.problem !== undefined) throw new SynodError('storage_failed', ownStore.problem);
      if (!(await this.#tryToOwn())) this.#standBy(pollMs);
    } catch (error) {
      this.#warn(`cannot take over the store in ${dataDirectory}, and keeps trying: ${(error as Error).message}`);
      this.#standBy(afterFailureMs);
    }
  }

  /** The client of this process goes on, because the cause may pass, as a full disk does. */
  async #serverEnded(cause: Error | undefined): Promise<void> {
    const reason = cause?.message ?? 'it was shut down';
    this.#warn(
      `the server of the store in ${this.#options.directory.dataDirectory} has ended, and starts again: ${reason}`,
    );
    await this.#resign().catch((error: Error) => this.#warn(`its stop has failed: ${error.message}`));
    this.#standBy(afterFailureMs);
  }

  #warn(message: string): void {
    if (message !== this.#lastWarning) this.#options.warn(message);
    this.#lastWarning = message;
  }
}
