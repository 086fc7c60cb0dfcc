import { SynodError, type NodeId, type NodeLoop } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import type { LevelStorage } from '@synod/storage';
import type { BackupPage, GrpcHost } from '@synod/rpc/server';
import type { Application } from './application.js';
import type { RequestGate } from './handlers/request-gate.js';
import type { HealthPage } from './observation/health-page.js';
import type { Instruments } from './observation/instruments.js';
import type { ServedProtocol } from './served-protocol.js';

/** How long a stop waits for the requests in flight. */
const drainMs = 3_000;
/** How long a stop then waits for their responses to be sent. */
const closeMs = 1_000;
/**
 * How long the store may take to close before `diskProblem` says so, and before the log does. The log comes later,
 * because a line on a hung disk may block the event loop.
 */
const slowStoreCloseMs = { problem: 2_000, logged: 5_000 };
/**
 * How long a stop waits for the last files, such as the log, after the store has closed. On a disk that hangs they never
 * close.
 */
const lastFilesMs = 1_000;

export type Host = Pick<GrpcHost, 'address' | 'setServing' | 'close'>;

/** The parts of a server that `RunningServer` uses, mostly to close them when the server ends. */
export interface ServerParts extends Instruments {
  readonly host: Host;
  readonly page: HealthPage | undefined;
  readonly application: Pick<Application<ServedProtocol>, 'close'> & {
    readonly door: Pick<RequestGate<ServedProtocol>, 'close' | 'drained' | 'abandon'>;
  };
  readonly loop: Pick<NodeLoop<ServedProtocol>, 'stop'>;
  readonly storage: LevelStorage;
  readonly audit?: { flush(): void };
  readonly discovery?: { close(): void };
  /**
   * @internal The monitors that log slowness and unreadiness. They are closed early, so that a shutdown is not logged
   * as a problem.
   */
  readonly troubleLogs?: readonly { close(): void }[];
  /** @internal */
  readonly backups?: { pages(fromKey: string): AsyncIterable<BackupPage> };
  /** @internal */
  readonly monitor?: { readonly diskProblem: string | undefined; responds?(member: string): boolean };
  /** @internal Adds advice to an error about damage. */
  readonly explain?: (error: Error) => Error;
  /**
   * @internal Whether an error is an expected removal from the cluster, and so is not logged as fatal. See
   * `Application.isRoutineEnd`.
   */
  readonly isRoutineEnd?: ((cause: Error) => boolean) | undefined;
}

/** A started server. It ends either gracefully through `stop`, or at once through `fail`. */
export class RunningServer {
  readonly id: NodeId;
  /** The `host:port` on which the server listens for clients and peers. A single-node store has a placeholder text. */
  readonly address: string;
  /**
   * Resolves when the server has ended: to the error if it has failed, or to undefined if it was stopped. After a
   * failure, its ports and its store may still be closing.
   */
  readonly ended: Promise<Error | undefined>;
  readonly #parts: ServerParts;
  #resolveEnded!: (error: Error | undefined) => void;
  #end: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;
  /** Each resolves when a file that closes only after the server's end has closed, or has failed to. */
  readonly #lastFiles: Promise<void>[] = [];
  #failed = false;
  /** When a graceful stop began to close the store. Undefined before that, and once the store is closed. */
  #storeClosingSince: number | undefined;

  constructor(parts: ServerParts) {
    this.id = parts.server;
    this.address = parts.host.address;
    this.#parts = parts;
    this.ended = new Promise((resolve) => (this.#resolveEnded = resolve));
  }

  /** Whether the server has ended because of a failure. */
  get failed(): boolean {
    return this.#failed;
  }

  /** @internal A message if the server's disk has stopped finishing writes, and otherwise undefined. */
  get diskProblem(): string | undefined {
    if (this.#storeClosingSince === undefined) return this.#parts.monitor?.diskProblem;
    const waitMs = realTime.now() - this.#storeClosingSince;
    if (waitMs < slowStoreCloseMs.problem) return undefined;
    const finding = `its disk has not finished closing the store for ${Math.floor(waitMs / 1000)} s`;
    return `${this.id} is stalled: ${finding}, or Node's thread pool is full`;
  }

  /** @internal Whether the member is this server, or a peer whose link reports no problem. */
  responds(member: string): boolean {
    return this.#parts.monitor?.responds?.(member) ?? false;
  }

  /** @internal Streams the records of the server's store, for a backup that is taken in the same process. */
  backupPages(): AsyncIterable<BackupPage> {
    return this.#parts.backups!.pages('');
  }

  /** @internal Writes a warning to the server's log, for an event of the surrounding process such as a signal. */
  warn(kind: string, message: string): void {
    this.#parts.events.add('warn', kind, message);
  }

  /** @internal Makes `stop` wait for a file that closes only after the server's end. Its error is ignored. */
  awaitAtStop(closed: Promise<void>): void {
    this.#lastFiles.push(closed.catch(() => {}));
  }

  /**
   * Refuses new calls, gives those in flight a few seconds to finish, and closes the links and the store. It then waits
   * up to a second for the log to close, because Windows may refuse to delete a directory with an open file.
   */
  stop(): Promise<void> {
    this.#stopped ??= this.release().then(() => this.#waitForLastFiles());
    return this.#stopped;
  }

  /**
   * @internal Like `stop`, but resolves as soon as another server can take the ports and the store. The log may still be
   * open.
   */
  release(): Promise<void> {
    this.#end ??= this.#stop();
    return this.#end;
  }

  /**
   * Ends the server at once, so that nothing more is acknowledged. The server calls it when its storage fails, an
   * invariant breaks or its disk turns out to be lost. A program can call it with an uncaught error. If `stop` has
   * begun already, `ended` reports the error, but the graceful stop continues.
   */
  fail(cause: Error): void {
    if (this.#failed) return;
    const error = this.#parts.explain?.(cause) ?? cause;
    this.#failed = true;
    this.#resolveEnded(error);
    const { events } = this.#parts;
    try {
      const code = error instanceof SynodError ? error.code : error.name;
      if (this.#parts.isRoutineEnd?.(cause)) events.add('info', 'server-removed', `${this.id} is no longer a member`);
      else events.add('error', 'fatal', error.message, { code });
      events.end();
    } catch {
      // The log may be what failed. `ended` still reports the error.
    }
    this.#end ??= this.#abandon(error);
  }

  async #stop(): Promise<void> {
    const { host, page, application, loop, events, metrics, silence } = this.#parts;
    try {
      events.add('info', 'server-stopping', 'refusing new calls, finishing those in flight');
      this.#parts.discovery?.close();
      this.#closeTroubleLogs();
      host.setServing(false);
      application.door.close();
      await application.door.drained(drainMs);
      await host.close(closeMs);
      await page?.close();
      await loop.stop();
      application.door.abandon();
      await application.close?.();
      await this.#closeStore();
      metrics.close();
      silence.close();
      this.#parts.audit?.flush();
      events.add('info', 'server-stopped', 'stopped');
      events.end();
      this.#resolveEnded(undefined);
    } catch (error) {
      this.fail(error as Error);
      await this.#abandon(error as Error); // closes the rest, above all the store, which holds a lock
    }
  }

  async #closeStore(): Promise<void> {
    const { storage } = this.#parts;
    this.#storeClosingSince = realTime.now();
    const timer = realTime.setTimeout(() => this.warn('disk-slow', this.diskProblem!), slowStoreCloseMs.logged);
    try {
      if (!this.#failed) await storage.checkpoint();
      await storage.close();
    } finally {
      realTime.clearTimeout(timer);
      this.#storeClosingSince = undefined;
    }
  }

  #waitForLastFiles(): Promise<void> {
    return new Promise((resolve) => {
      const timer = realTime.setTimeout(resolve, lastFilesMs);
      void Promise.all(this.#lastFiles).then(() => {
        realTime.clearTimeout(timer);
        resolve();
      });
    });
  }

  #closeTroubleLogs(): void {
    for (const log of this.#parts.troubleLogs ?? []) log.close();
  }

  async #abandon(cause: Error): Promise<void> {
    const { host, page, application, loop, storage, metrics, silence } = this.#parts;
    this.#parts.discovery?.close();
    this.#closeTroubleLogs();
    application.door.close(cause);
    await host.close(0);
    await page?.close();
    await loop.stop();
    application.door.abandon(cause);
    metrics.close();
    silence.close();
    // Ignore errors in closing, because the application or the storage may be the very part that has failed.
    await Promise.allSettled([(async () => application.close?.())(), storage.close()]);
  }
}
