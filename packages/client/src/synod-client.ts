import type { PerformanceReport } from '@synod/kernel';
import type { NodeDescription, WatchedEvent, WatchedMessage } from '@synod/transport/client';
import { checkCount } from './calls/arguments.js';
import { ClientCore } from './client-core.js';
import { LedgerClient } from './ledger/ledger-client.js';
import { callOptions, warnOfUnknownOptions } from './option-names.js';
import type { CallOptions, ConnectOptions, ServerAddress } from './options.js';
import { RegisterHandle, RegistersClient } from './register/register-client.js';
import { TokenHandle, TokensClient } from './token/token-client.js';
import { watchServer } from './calls/watching.js';

/**
 * A client of one cluster, created by {@link connect}. It routes each call to the right server, batches, reconnects,
 * and retries where that is safe.
 *
 * Failed calls reject with {@link SynodError}. A `server` parameter takes a server's id or its `host:port`.
 *
 * @example
 * ```ts
 * import { connect } from '@synod/client';
 *
 * const client = connect('127.0.0.1:7001');
 * await client.describe('127.0.0.1:7001');
 * console.log(client.servers); // every server of the cluster
 * client.close();
 * ```
 */
export class SynodClient {
  /** Transfers, balances and blocks. */
  readonly ledger: LedgerClient;
  /** Batch operations on registers, and inspection of single servers. */
  readonly registers: RegistersClient;
  /** The list of configured tokens. */
  readonly tokens: TokensClient;
  readonly #core: ClientCore;

  /**
   * Creates a client without opening a connection. Applications call {@link connect} instead.
   *
   * @throws {@link SynodError} `invalid_argument` if an option is invalid.
   */
  constructor(options: ConnectOptions) {
    this.#core = new ClientCore(options);
    this.ledger = new LedgerClient(this.#core);
    this.registers = new RegistersClient(this.#core);
    this.tokens = new TokensClient(this.#core);
  }

  /** Returns a handle for the register `key`. It sends nothing, so it does not check that the register exists. */
  register(key: string): RegisterHandle {
    return new RegisterHandle(this.#core, key);
  }

  /** Returns a handle for the token `id`. It sends nothing, so it does not check that the token exists. */
  token(id: string): TokenHandle {
    return new TokenHandle(this.#core, id);
  }

  /** The known servers: first those passed to `connect`, then those learned from the cluster. */
  get servers(): readonly ServerAddress[] {
    return this.#core.servers.all.map(({ id, address }) => ({ id, address }));
  }

  /**
   * Returns a server's identity, its peers and what it serves. The client remembers the peers.
   *
   * @throws {@link SynodError} `unknown_server` if the cluster has no such server, or `unavailable` if it cannot be
   *   reached.
   */
  async describe(server: string, options: CallOptions = {}): Promise<NodeDescription> {
    warnOfUnknownOptions('describe', options, callOptions);
    const { servers } = this.#core;
    const deadline = this.#core.deadline(options);
    const link = await servers.named(server, deadline);
    const description = await link.calls.node.describe(deadline.rest());
    servers.isCalled(link, description.server);
    await servers.areAt(description.servers);
    return description;
  }

  /**
   * Returns a server's measurements, with details of its last `options.recent` requests (default 20).
   *
   * @throws {@link SynodError} `unknown_server` if the cluster has no such server, or `unavailable` if it cannot be
   *   reached.
   */
  async performance(
    server: string,
    options: CallOptions & { readonly recent?: number } = {},
  ): Promise<PerformanceReport> {
    warnOfUnknownOptions('performance', options, { ...callOptions, recent: true });
    const deadline = this.#core.deadline(options);
    const { calls } = await this.#core.servers.named(server, deadline);
    checkCount('recent', options.recent);
    return calls.node.performance({ ...deadline.rest(), recent: options.recent });
  }

  /**
   * Streams a server's events.
   *
   * @param server - The server's id or address.
   * @param signal - Ends the stream.
   * @param last - How many past events to yield first, if the server still has them. Default 0.
   * @throws {@link SynodError} if the connection to the server is lost.
   */
  watchEvents(server: string, signal?: AbortSignal, last = 0): AsyncGenerator<WatchedEvent> {
    return watchServer(this.#core, server, signal, ({ node }, until) => {
      checkCount('last', last);
      return node.watchEvents({ signal: until, last });
    });
  }

  /**
   * Streams the messages that a server exchanges with its peers from now on.
   *
   * @param server - The server's id or address.
   * @param signal - Ends the stream.
   * @throws {@link SynodError} if the connection to the server is lost.
   */
  watchMessages(server: string, signal?: AbortSignal): AsyncGenerator<WatchedMessage> {
    return watchServer(this.#core, server, signal, ({ node }, until) => node.watchMessages({ signal: until }));
  }

  /** Rejects all calls in flight with `cancelled` and closes the connections. */
  close(): void {
    this.#core.close();
  }
}
