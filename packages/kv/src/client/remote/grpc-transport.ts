import { Metadata, status, type StatusObject } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import type { LocalSocket } from '@synod/rpc/internal/connection/local-socket';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { Connection, ServedMethods, takeFastPath } from '@synod/rpc/internal/etcd-connection';
import { wireOf } from '../../protocol/wire.js';
import { realClock } from '../../common/clock.js';
import type { RemoteOptions } from '../../protocol/options.js';
import { isLocal, isRead, pb, type Method, type Request, type Response } from '../../protocol/protocol.js';
import { Login, type Credentials } from './login.js';
import { connectMs, errorOf, translated } from './transport.js';
import type { Stream, StreamListener, Transport, UnaryOptions } from './transport.js';

/**
 * A connection is dropped after this long without a sign of life. The time is long, because the reply to gRPC's ping
 * waits behind a large response, and a connection that is only slow must not be dropped.
 */
const lifeSignMs = 600_000;

/** Asks a server without a leader to refuse at once. */
export const needsLeader: Metadata = new Metadata();
needsLeader.set('hasleader', 'true');

export class GrpcTransport implements Transport {
  readonly #connection: Connection;
  readonly #login: Login | undefined;
  readonly #served: ServedMethods;

  /** Throws `SynodError` `config` if the certificates cannot be used. */
  constructor(
    server: string | LocalSocket,
    tls: RemoteOptions['tls'],
    credentials?: Credentials,
    served: ServedMethods = new ServedMethods(),
  ) {
    this.#served = served;
    // Accept responses of any size. A limit on the response would report a write that has happened as refused.
    const maxResponseBytes = 2 ** 31 - 1;
    const options = { tls, connectTimeoutMs: connectMs, lifeSignMs, maxResponseBytes, served };
    this.#connection =
      typeof server === 'string'
        ? new Connection(server, options)
        : new Connection(server.address, { ...options, localSocket: server });
    this.#login = credentials && new Login(this.#connection, credentials);
  }

  unary<M extends Method>(method: M, request: Request<M>, options: UnaryOptions): Promise<Response<M>> {
    const readOnly = isRead(method, request);
    const metadata = isLocal(method, request) ? undefined : needsLeader;
    return this.#signed(metadata, options, (signed) =>
      this.#connection.unary(wireOf(method), request, { ...options, readOnly, ...signed }),
    ).catch((error: unknown) => {
      const sizeOfRequest = (): number => wireOf(method).requestSerialize(request).length;
      throw error instanceof SynodError ? translated(error, sizeOfRequest) : error;
    });
  }

  async open(path: string, listener: StreamListener): Promise<Stream> {
    const same = (bytes: Buffer): Buffer => bytes;
    const wire = { path, requestSerialize: same, responseDeserialize: same };
    const login = this.#login;
    const metadata = login ? await login.sign(needsLeader).catch(rethrow) : needsLeader;
    const stream = await this.#connection.duplex(wire, connectMs, metadata).catch(rethrow);
    if (login && path === pb.WatchService.watch.path)
      listener = checking(listener, (message) => login.watchExpiry(message, metadata));
    if (path === pb.BatchService.batch.path) takeFastPath(stream);
    const delivery = this.#connection.follow(stream, path);
    stream.on('error', () => {}); // the `status` event below reports the failure
    stream.on('data', (message: Buffer) => listener.received(message));
    stream.once('status', (end: StatusObject) => {
      while (stream.readableLength > 0) stream.read();
      const expiry = login?.expiry(end.details, metadata);
      if (expiry) return listener.ended(expiry);
      if (end.code === status.OK) return listener.ended(undefined);
      const { address, closed, hasServed } = this.#connection;
      const error = errorOf(end, false, { cancelled: closed, isUnread: delivery.isUnread(end), hasServed });
      const mayLackRoute = path === pb.BatchService.batch.path && !this.#served.has(address, path);
      if (!delivery.hasHttpAnswer || !mayLackRoute) return listener.ended(error);
      void this.#passesEtcdMethods(metadata).then((passes) => listener.ended(passes ? batchesNotRouted() : error));
    });
    return stream;
  }

  async clientUrls(): Promise<string[]> {
    const request = { linearizable: false };
    const { members } = await this.#signed(undefined, { signal: undefined, timeoutMs: 10_000 }, (signed) =>
      this.#connection.unary(pb.ClusterService.memberList, request, { readOnly: true, ...signed }),
    ).catch(rethrow);
    return members.flatMap(({ isLearner, clientURLs }) => (isLearner ? [] : clientURLs));
  }

  setIdle(isIdle: boolean): void {
    this.#connection.setIdle(isIdle);
  }

  close(): void {
    this.#connection.close();
  }

  /**
   * Whether a read gets past a proxy that has answered a stream of batches by itself. If so, the proxy may route only
   * etcd's own methods. The read names no key, so any server refuses it without work.
   */
  async #passesEtcdMethods(metadata: Metadata): Promise<boolean> {
    const options = { readOnly: true, metadata, timeoutMs: connectMs };
    try {
      await this.#connection.unary(pb.KVService.range, pb.RangeRequest.create(), options);
      return true;
    } catch (error) {
      return !connectionErrors.of(error).isHttpAnswer;
    }
  }

  /** Makes a call with the token, if there is a login. */
  #signed<T>(
    base: Metadata | undefined,
    options: UnaryOptions,
    call: (signed: { metadata: Metadata | undefined; timeoutMs?: number }) => Promise<T>,
  ): Promise<T> {
    const login = this.#login;
    if (!login) return call({ metadata: base });
    const deadline = realClock.now() + options.timeoutMs;
    return login.sign(base, options).then((metadata) =>
      call({ metadata, timeoutMs: Math.max(1, deadline - realClock.now()) }).catch((error: Error) => {
        throw login.expiry(error.message, metadata) ?? error;
      }),
    );
  }
}

/** Ends a stream of batches in a way that makes the client use etcd's methods for a while. */
function batchesNotRouted(): SynodError {
  return new SynodError('unavailable', 'a proxy does not pass batches on');
}

/** Passes messages on in their order, and ends the stream at the first for which `check` finds an error. */
function checking(
  listener: StreamListener,
  check: (message: Buffer) => Promise<SynodError | undefined>,
): StreamListener {
  let last = Promise.resolve();
  return {
    received(message) {
      last = last.then(async () => {
        const error = await check(message).catch(() => undefined); // the listener reports what cannot be decoded
        if (error) listener.ended(error);
        else listener.received(message);
      });
    },
    ended(error) {
      last = last.then(() => listener.ended(error));
    },
  };
}

function rethrow(error: unknown): never {
  throw error instanceof SynodError ? translated(error) : error;
}
