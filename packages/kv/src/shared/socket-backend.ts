import { runFakeTicks } from '@synod/kernel/internal/real-time';
import type { CallOptions } from '@synod/replica';
import type { LocalSocket } from '@synod/rpc/internal/connection/local-socket';
import { Channel } from '../client/remote/channel.js';
import { RemoteBackend } from '../client/remote/remote-backend.js';
import type { Transport } from '../client/remote/transport.js';
import { after, realClock } from '../common/clock.js';
import type { KvNode } from '../node/kv-node.js';
import type { BackendOptions, Method, Request, Response } from '../protocol/protocol.js';
import type { OwnStore } from './own-store.js';

/**
 * How often the backend calls `runFakeTicks`, which keeps gRPC working under the fake timers of a user's test. Doing so
 * at each call is not enough, because the test may turn them on while answers or events are in flight. A client that
 * has made no call for a while checks less often, so that an idle process can sleep.
 */
const fakeTimersCheck = { everyMs: 100, idleAfterMs: 2_000, whileIdleMs: 1_000 };

interface SocketBackendOptions {
  /** The socket that speaks gRPC, from which backups come. */
  readonly socket: LocalSocket;
  readonly connect: () => Transport;
  readonly ownStore: OwnStore;
  /** The server, while this process runs it. */
  readonly ownNode?: () => KvNode | undefined;
  /**
   * Ends this process's part in the shared store. Runs after the client has closed, which needs a server to release its
   * locks.
   */
  readonly leave: () => Promise<void>;
}

/** A remote client of a shared store's socket. */
export class SocketBackend extends RemoteBackend {
  startedAt: number | undefined;
  readonly #options: SocketBackendOptions;
  #calledAt = realClock.now();
  #cancelCheck = (): void => {};
  #isClosed = false;

  constructor(options: SocketBackendOptions) {
    const dial = (): Channel => new Channel(options.ownStore.guard(options.connect()), realClock);
    // The endpoint is only a placeholder name, because `dial` always connects to the socket.
    super({ endpoints: 'shared.invalid:1' }, realClock, dial);
    this.#options = options;
    this.#checkLater();
  }

  override call<M extends Method>(method: M, request: Request<M>, options: BackendOptions<M>): Promise<Response<M>> {
    const wasIdle = this.#isIdle;
    this.#calledAt = realClock.now();
    if (wasIdle) this.#checkLater();
    runFakeTicks();
    const refusal = this.#options.ownStore.refusal();
    if (refusal) return Promise.reject(refusal);
    // The process that runs the server renews its leases directly. The socket would delay a renewal by two turns of the
    // event loop, which are long in a busy process.
    const node = this.#options.ownNode?.();
    if (node && method === 'leaseKeepAlive') return node.call(method, request, options);
    return super.call(method, request, options);
  }

  async writeBackup(file: string, options: CallOptions): Promise<void> {
    const { socket, ownStore } = this.#options;
    const requireOwnStore = async (): Promise<void> => {
      await ownStore.check();
      const refusal = ownStore.refusal();
      if (refusal) throw refusal;
    };
    const servers = { addresses: [socket.address], localSocket: socket, beforeAttempt: requireOwnStore };
    await this.download(file, servers, options);
  }

  onStoreGone(listener: () => void): () => void {
    return this.#options.ownStore.onGone(listener);
  }

  override async close(): Promise<void> {
    runFakeTicks();
    await super.close();
    this.#cancelCheck();
    this.#isClosed = true;
    await this.#options.leave();
  }

  get #isIdle(): boolean {
    return realClock.now() - this.#calledAt > fakeTimersCheck.idleAfterMs;
  }

  #checkLater(): void {
    if (this.#isClosed) return;
    const check = (): void => {
      runFakeTicks();
      this.#checkLater();
    };
    const waitMs = this.#isIdle ? fakeTimersCheck.whileIdleMs : fakeTimersCheck.everyMs;
    this.#cancelCheck();
    this.#cancelCheck = after(realClock, waitMs, check, { background: true });
  }
}
