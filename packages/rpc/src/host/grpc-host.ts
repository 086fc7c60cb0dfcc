import type { Http2Session } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { isPromise } from 'node:util/types';
import { Server, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js';
import { SynodError, type CallObserver, type NodeId } from '@synod/kernel';
import { Episode } from '@synod/kernel/internal/episode';
import { mayHaveFakeTimers, realTime } from '@synod/kernel/internal/real-time';
import { Authoriser, type AccessControl } from '../access/authoriser.js';
import type { Gateway } from '../gateway/gateway.js';
import { provideGrpc } from '../grpc/provide.js';
import type { Backlog } from '../session/backlog.js';
import { joinWrites, readFast } from '../stream/fast-path.js';
import { RefusalLog } from '../tls/refusal-log.js';
import type { ServerTls } from '../tls/server-tls.js';
import { TlsAcceptor } from '../tls/tls-acceptor.js';
import { bind } from './bind.js';
import { CallGuard } from './call-guard.js';
import { watchCalls } from './call-watch.js';
import { countCalls, refuseForOthers, refuseOtherClusters, refusePlainText } from './call-watchers.js';
import { addressOf } from './caller.js';
import { Connections } from './connections.js';
import { FaultBarrier } from './fault-barrier.js';
import { allowManyCancellations, checkGrpcInternals, listenersOf } from './grpc-internals.js';
import type { GrpcService } from './grpc-service.js';
import { Health } from './health.js';
import { channelOptions, connectionsAtMost, defaultLimits, type GrpcLimits } from './limits.js';
import { addReflection } from './reflection.js';
import type { Report } from './throttled-log.js';
import { readable } from './unreadable.js';
import { acceptLongDeadlines } from './long-deadlines.js';
import { acceptUrlAuthority } from './url-authority.js';
import { lendWindows, widenWindows } from './windows.js';

provideGrpc();

export interface GrpcHostOptions {
  /** `host:port`; port 0 takes a free one. */
  readonly address: string;
  /**
   * @internal If true, `address` is the path of a local socket. The caller listens on it, and passes each connection to
   * `accept`.
   */
  readonly isSocket?: boolean;
  readonly services: readonly GrpcService[];
  /** Clients that name another cluster are refused. */
  readonly cluster?: string;
  /** Clients that name another server are refused. */
  readonly server?: NodeId;
  readonly calls?: CallObserver;
  readonly limits?: Partial<GrpcLimits>;
  /** The memory that the services' operations hold. While it is full, clients that do not read are cut off sooner. */
  readonly backlog?: Backlog;
  /** Without it, connections are in plain text. */
  readonly tls?: ServerTls;
  /** Receives the connections that fail because of TLS, or the lack of it. */
  readonly refusals?: RefusalLog;
  /**
   * Receives each failure in handling a connection or a call, and the beginning and the end of an overload. A failure
   * ends only its connection or call, and by default it becomes a warning of the process. A broken invariant is not
   * reported here, but thrown as an uncaught exception.
   */
  readonly report?: Report;
  /** The access rules, and the log for denials and admin calls. By default every call is allowed and none is logged. */
  readonly access?: AccessControl;
  /** Also serves clients that send a URL as `:authority`, as those of etcd 3.4 do. */
  readonly acceptsUrlAuthority?: boolean;
  /** Also serves etcd's HTTP interface, which announces this version. It implies `acceptsUrlAuthority`. */
  readonly etcdVersion?: string;
  /**
   * Returns the server's state for the checks of etcd's `/readyz`, such as why it does not serve even stale reads, and
   * whether it is a learner.
   */
  readonly probedState?: () => {
    readonly whyClosed: string | undefined;
    readonly isLearner: boolean;
    readonly whyDiverged?: string | undefined;
    /** @internal */
    readonly whyStalled?: string | undefined;
  };
}

/** How long clients get to acknowledge that their connections are closing. */
const goodbyeMs = 200;
/** nghttp2's error for a connection that does not begin as HTTP/2. */
const badClientMagic = -903;

/** A listening gRPC server, with health and reflection. */
export class GrpcHost {
  readonly #server: Server;
  readonly #services: readonly GrpcService[];
  readonly #health = new Health();
  /** The host part of the address, or the path of the local socket. */
  readonly #hostname: string;
  readonly #isSocket: boolean;
  readonly #guard: CallGuard;
  readonly #barrier: FaultBarrier;
  readonly #overload: Episode;
  #port = 0;
  #acceptors: readonly TlsAcceptor[] = [];
  #connections: Connections | undefined;
  #injector: ReturnType<Server['createConnectionInjector']> | undefined;
  #isClosed = false;

  private constructor(options: GrpcHostOptions, limits: GrpcLimits) {
    const { address, services, cluster, server, calls, backlog, tls, access } = options;
    this.#services = services;
    this.#isSocket = options.isSocket === true;
    this.#hostname = this.#isSocket ? address : splitAddress(address);
    this.#barrier = new FaultBarrier(options.report);
    const end = { kind: 'overload-ended', message: 'the server is no longer overloaded' };
    this.#overload = new Episode({ kind: 'overloaded', end, report: options.report ?? (() => {}) });
    if (backlog) backlog.onOverload = this.#onOverload;
    const essential = services.filter((service) => service.essential);
    this.#guard = new CallGuard(limits, { backlog, essential, onOverload: this.#onOverload });
    const watchers = [this.#guard.watcher];
    if (tls) watchers.push(refusePlainText);
    const authoriser = access && new Authoriser(access);
    if (authoriser) watchers.push(authoriser.watcher);
    const wide = services.filter(({ windowBytes }) => windowBytes !== undefined);
    if (wide.length > 0) watchers.push(widenWindows(wide));
    const borrowing = services.filter(({ borrowsWindow }) => borrowsWindow);
    if (borrowing.length > 0) watchers.push(lendWindows(borrowing, limits));
    if (calls) watchers.push(countCalls(calls, new Set(services.flatMap(countedByItself))));
    if (cluster !== undefined) watchers.push(refuseOtherClusters(cluster));
    if (server !== undefined) watchers.push(refuseForOthers(server));
    this.#server = new Server({ ...channelOptions(limits), interceptors: [watchCalls(watchers, this.#barrier)] });
    const served = [...services, this.#health.service];
    for (const service of served) {
      const handlers = handlersOf(service, limits, authoriser, this.#guard, this.#barrier);
      this.#server.addService(readable(service.definition), handlers);
    }
    addReflection(
      this.#server,
      served.map(({ name }) => name),
    );
    this.setServing(true);
  }

  /**
   * Rejects with `SynodError` `config` if the address cannot be bound, if grpc-js is incompatible, or if a handshake
   * with the certificates fails.
   */
  static async listen(options: GrpcHostOptions): Promise<GrpcHost> {
    // The check is skipped if timers may be faked, because its in-memory connection would wait for a fake timer.
    if (!mayHaveFakeTimers()) await checkGrpcInternals();
    await options.tls?.verified;
    const limits = { ...defaultLimits, ...options.limits };
    const { services, etcdVersion } = options;
    const gateway = etcdVersion
      ? new (await importGateway())(services, etcdVersion, limits, options.probedState)
      : undefined;
    const host = new GrpcHost(options, limits);
    if (gateway) gateway.onOverload = host.#onOverload;
    if (gateway) allowManyCancellations(host.#server);
    if (host.#isSocket) {
      host.#injector = host.#server.createConnectionInjector(ServerCredentials.createInsecure());
    } else {
      host.#port = await bind(host.#server, options.address).catch((error: unknown) => {
        host.#guard.close();
        throw error;
      });
    }
    for (const listener of listenersOf(host.#server)) host.#barrier.guardServer(listener);
    const most = limits.maxConnections ?? connectionsAtMost();
    if (gateway || options.acceptsUrlAuthority) {
      for (const listener of listenersOf(host.#server))
        acceptUrlAuthority(listener, gateway?.attach(listener, host.#barrier), () => host.#isClosed);
    }
    // This must come after `gateway.attach`, which assumes that the first `stream` handler is that of grpc-js.
    for (const listener of listenersOf(host.#server)) acceptLongDeadlines(listener);
    host.#secure(options, most);
    host.#connections = new Connections(host.#server, most, () => host.#guard.connections, host.#onOverload);
    return host;
  }

  readonly #onOverload = (reason: string): void =>
    this.#overload.note(`overloaded at ${this.address}: ${reason}`, reason);

  #secure({ tls, etcdVersion, refusals = new RefusalLog() }: GrpcHostOptions, most: number): void {
    const listeners = listenersOf(this.#server);
    if (tls) {
      const waiting = Math.min(Math.ceil(most / 2), 4_096);
      const protocols = etcdVersion ? ['h2', 'http/1.1'] : ['h2'];
      this.#acceptors = listeners.map(
        (listener) => new TlsAcceptor(listener, tls, refusals, this.#barrier, waiting, protocols),
      );
      return;
    }
    for (const listener of listeners) {
      listener.on('session', (session: Http2Session) => {
        const address = addressOf(session.socket);
        session.on('error', ({ errno }: NodeJS.ErrnoException) => {
          if (errno === badClientMagic) refusals.add(address, 'it is not plain-text gRPC, and this server has no TLS');
        });
      });
    }
  }

  /** Whether only this machine can connect. */
  get isLoopback(): boolean {
    return listenersOf(this.#server).every((listener) => {
      const bound: AddressInfo | string | null = listener.address();
      return typeof bound !== 'object' || bound === null || /^(::1$|(::ffff:)?127\.)/.test(bound.address);
    });
  }

  /** `host:port`, with the port that was taken. */
  get address(): string {
    return this.#isSocket ? this.#hostname : `${this.#hostname}:${this.#port}`;
  }

  get port(): number {
    return this.#port;
  }

  /** @internal Serves a connection to the local socket of a host with `isSocket`. */
  accept(connection: Socket): void {
    if (this.#isClosed || connection.destroyed) connection.destroy();
    else this.#injector!.injectConnection(connection);
  }

  /** Sets what the health service answers for every service. A new host is serving. */
  setServing(serving: boolean): void {
    for (const name of ['', ...this.#services.map(({ name }) => name)]) this.#health.set(name, serving);
  }

  /** Refuses new calls, ends streams, lets running calls finish for at most `graceMs` (default 2,000). */
  async close(graceMs = 2_000): Promise<void> {
    this.#isClosed = true;
    this.#overload.close();
    this.setServing(false);
    for (const acceptor of this.#acceptors) acceptor.close();
    for (const service of [...this.#services, this.#health.service]) service.close?.();
    await new Promise<void>((resolve) => {
      const timers = [
        realTime.setTimeout(() => this.#guard.disconnect(), graceMs),
        realTime.setTimeout(() => {
          // A client that is frozen or has vanished never acknowledges the close.
          this.#connections?.destroy();
          // grpc-js would wait for ever for a connection that was abandoned earlier but has not closed yet.
          realTime.setImmediate(resolve);
        }, graceMs + goodbyeMs),
      ];
      this.#server.tryShutdown(() => {
        for (const timer of timers) realTime.clearTimeout(timer);
        resolve();
      });
    });
    this.#guard.close();
  }
}

type Handler = (call: ServerDuplexStream<unknown, unknown>, callback?: unknown) => unknown;

/** A service's handlers, wrapped with the barrier, the authoriser's preludes and, for streams, the fast path. */
function handlersOf(
  { definition, implementation, countsPausedCalls, joinsWrites }: GrpcService,
  limits: GrpcLimits,
  authoriser: Authoriser | undefined,
  guard: CallGuard,
  barrier: FaultBarrier,
): GrpcService['implementation'] {
  const fast = Object.create(implementation) as GrpcService['implementation'];
  for (const [name, method] of Object.entries(definition)) {
    const { path, requestStream, responseStream, requestDeserialize, responseSerialize } = method;
    const handle = implementation[name]?.bind(implementation) as Handler | undefined;
    if (!handle) continue;
    const prelude = authoriser?.preludeOf(path);
    const begin: Handler = (call, callback) => {
      prelude?.(call);
      if (requestStream && countsPausedCalls) guard.countWhilePaused(call);
      if (requestStream && responseStream) readFast(call, requestDeserialize, limits.maxReceiveBytes);
      if (responseStream && joinsWrites) joinWrites(call, responseSerialize);
      return handle(call, callback);
    };
    fast[name] = (call: Parameters<Handler>[0], callback?: unknown) => {
      barrier.guardCall(call);
      try {
        const running = begin(call, callback);
        if (isPromise(running)) running.catch((error: unknown) => barrier.failCall(call, error));
      } catch (error) {
        barrier.logCall(call, error);
        throw error; // grpc-js answers with `UNKNOWN`
      }
    };
  }
  return fast;
}

/**
 * Imports the HTTP gateway in two steps. Protobuf's well-known types come first, because Node would otherwise open about
 * 29 files at once instead of 18.
 */
async function importGateway(): Promise<typeof Gateway> {
  await import('@bufbuild/protobuf/wkt');
  const gateway = await import('../gateway/gateway.js');
  return gateway.Gateway;
}

function countedByItself({ name, countsItself = [] }: GrpcService): string[] {
  return countsItself.map((method) => `${name}/${method}`);
}

function splitAddress(address: string): string {
  const [, hostname, port] = /^(.+):(\d+)$/.exec(address) ?? [];
  if (hostname === undefined || Number(port) > 65_535) {
    throw new SynodError('config', `address '${address}' is not host:port`);
  }
  return hostname;
}
