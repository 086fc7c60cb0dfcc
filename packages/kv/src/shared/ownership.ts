import { hostname } from 'node:os';
import { SynodError } from '@synod/kernel';
import { isByOtherOwner, type SharedDirectory, type Unlock } from '@synod/server/internal/shared-directory';
import { after, realClock, sleep } from '../common/clock.js';
import { logRefusals } from '../server/refusal-log.js';
import type { StartedNode } from '../server/start-node.js';
import type { OwnStore } from './own-store.js';

/** How often a process tries the lock while nobody serves the store. */
const pollMs = 50;
/**
 * A process whose server has failed waits this long before it tries again, so that another process can take over first.
 */
const afterFailureMs = 2_000;
/**
 * When the store has been locked but not served for this long, `open` warns, or fails if its timeout has passed too.
 */
const warnAfterMs = 10_000;

/**
 * How an attempt to own the store has ended.
 *
 * - `owned`: this process runs the store now.
 * - `served`: another process listens on the socket. That process may still be too busy to answer requests.
 * - `locked`: another process has the lock, but connecting to the socket fails, as while that process starts or stops.
 */
type Attempt = 'owned' | 'served' | 'locked';

export interface OwnershipOptions {
  readonly directory: SharedDirectory;
  readonly ownStore: OwnStore;
  /** Starts the store, and serves it on the directory's socket. */
  readonly start: () => Promise<StartedNode>;
  readonly warn: (message: string) => void;
}

/**
 * One process's part in running a shared store: it runs the server while it has the lock, and otherwise stands by.
 *
 * If the owner stops because another host has opened the store, it and its workers give the store up. A takeover would
 * stop the owner on that host, whose workers would do the same, for ever.
 */
export class Ownership {
  /** Called when an attempt to take over ends with the store served, by this process or another one. */
  onServedAgain = (): void => {};
  readonly #options: OwnershipOptions;
  /**
   * The running server, and the function that releases the directory's lock. Undefined unless this process owns the
   * store.
   */
  #owned: { readonly server: StartedNode; readonly unlock: Unlock } | undefined;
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

  /**
   * Resolves once this process or another one serves the store. Rejects if this one gets the lock and cannot start,
   * if the lock's holder does not serve in time, or if this process has given the store up.
   */
  async open(timeoutMs: number = Infinity): Promise<void> {
    const { directory, ownStore } = this.#options;
    const refusal = ownStore.refusal();
    if (refusal) throw refusal;
    const problem =
      `another process has locked the store in ${directory.dataDirectory}, but does not serve it. It may be starting or ` +
      'stopping. If it runs on another host, give each host a directory. If its socket was deleted, restart it';
    const startedAt = realClock.now();
    for (;;) {
      const attempt = await this.#tryToOwn();
      if (attempt === 'owned') return;
      // Connect without a pause. A program that blocks right after the open would otherwise miss the owner's goodbye.
      if (attempt === 'served') return this.#awaitDisconnect();
      const waitedMs = realClock.now() - startedAt;
      // Wait for at least `warnAfterMs`, because `timeoutMs` is meant for requests, and may be shorter than the owner's
      // normal startup.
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

  /**
   * Tries to lock the directory and start the server. If a process listens on the socket, the lock is not even tried.
   * That is cheaper, and it protects an owner that has lost its lock by accident: without the native addon for locks, a
   * process loses the lock when it copies the directory.
   */
  async #tryToOwn(): Promise<Attempt> {
    const { directory } = this.#options;
    if (await directory.isServed()) return 'served';
    const unlock = await directory.lock();
    if (!unlock) return 'locked';
    const server = await this.#options.start().catch(async (error: unknown) => {
      await unlock();
      throw error;
    });
    this.#owned = { server, unlock };
    logRefusals(server.node);
    const { replica } = server.node;
    const pid = String(process.pid);
    // The process id alone does not tell containers apart, because each has a process 1.
    const host = hostname();
    const message = `the process ${pid} on ${host} runs the store for all that share it`;
    replica.log('info', 'store-shared', message, { owner: pid, host });
    void replica.ended.then((error) => {
      if (!this.#isClosed) this.#change = this.#serverEnded(error);
    });
    return 'owned';
  }

  async #resign(): Promise<void> {
    const owned = this.#owned;
    this.#owned = undefined;
    if (!owned) return;
    try {
      await owned.server.release();
    } finally {
      // Release the lock only now, so that the next owner finds the store, the ports and the socket free.
      await owned.unlock();
    }
    // The wait for the log comes after that, so that a log that hangs does not delay the next owner.
    await owned.server.stop();
  }

  #standBy(afterMs: number): void {
    if (this.#isClosed) return;
    this.#cancelAttempt = after(realClock, afterMs, () => this.#awaitDisconnect(), { background: true });
  }

  /** Connects to the owner's socket, and tries to take over when that connection fails or closes. */
  #awaitDisconnect(): void {
    this.#cancelAttempt = this.#options.directory.onDisconnect((hasOtherOwner) => {
      if (hasOtherOwner) this.#options.ownStore.giveUp();
      else this.#beginAttempt();
    });
  }

  /**
   * Repeats the attempt to take over after `pollMs`. `#standBy` would not do: it could connect to a new owner without
   * calling `onServedAgain`.
   */
  #tryAgainSoon(): void {
    if (this.#isClosed) return;
    this.#cancelAttempt = after(realClock, pollMs, () => this.#beginAttempt(), { background: true });
  }

  #beginAttempt(): void {
    this.#change = this.#takeOver();
  }

  async #takeOver(): Promise<void> {
    const { directory, ownStore } = this.#options;
    const { dataDirectory } = directory;
    try {
      await ownStore.check();
      if (ownStore.problem !== undefined) throw new SynodError('storage_failed', ownStore.problem);
      const attempt = await this.#tryToOwn();
      if (attempt === 'locked') return this.#tryAgainSoon();
      this.onServedAgain();
      if (attempt === 'served') this.#standBy(pollMs);
    } catch (error) {
      this.#warn(`cannot take over the store in ${dataDirectory}, and keeps trying: ${(error as Error).message}`);
      this.#standBy(afterFailureMs);
    }
  }

  /**
   * Gives up the lock after this process's server has ended by itself, and stands by to try again. The client stays
   * open, because the cause may be temporary, such as a full disk.
   */
  async #serverEnded(cause: Error | undefined): Promise<void> {
    const { directory, ownStore } = this.#options;
    const reason = cause?.message ?? 'it was shut down';
    // Check whether the store was removed, which an idle client does not poll for. Otherwise the client's next call
    // would wait for a server until its deadline.
    await ownStore.check();
    const hasOtherOwner = isByOtherOwner(cause);
    if (hasOtherOwner) ownStore.giveUp();
    else this.#warn(`the server of the store in ${directory.dataDirectory} has ended, and starts again: ${reason}`);
    await this.#resign().catch((error: Error) => this.#warn(`its stop has failed: ${error.message}`));
    if (!hasOtherOwner) this.#standBy(afterFailureMs);
  }

  #warn(message: string): void {
    if (message !== this.#lastWarning) this.#options.warn(message);
    this.#lastWarning = message;
  }
}
