import { Metadata, status, type ClientDuplexStream, type MethodDefinition, type ServiceError } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import { Connection, fromServiceError } from '@synod/rpc/client';
import { after, type KvClock } from '../clock.js';
import { errorIn, EtcdError } from '../errors.js';
import type { RemoteOptions } from '../options.js';
import { isLocal, isRead, pb, type Method, type Request, type Response } from '../protocol.js';

const timing = {
  /** An attempt waits this long for the connection, which goes on connecting afterwards. */
  connectMs: 1_500,
  /** gRPC's own sign of life waits behind a long answer, so it would end a connection that is only slow. */
  lifeSignMs: 600_000,
  /** A watch stream is reset if the server has not ended it this long after its watcher. etcd never does. */
  endMs: 5_000,
};
/** A renewal is a stream of one request and one response, which looks like a unary call on the wire. */
const methods = { ...pb.KVService, ...pb.LeaseService, ...pb.MaintenanceService };

/** Asks a server without a leader to refuse at once. */
const needsLeader = new Metadata();
needsLeader.set('hasleader', 'true');

export interface AttemptOptions {
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
  /** The request does no harm if it arrives twice. */
  readonly mayRepeat: boolean;
  /** The first bytes of the response have arrived. */
  readonly onBegin?: (() => void) | undefined;
}

/** One watcher on one server. It ends by its signal, or with `SynodError`. */
export interface WatchCall {
  readonly responses: AsyncIterable<pb.WatchResponse>;
  requestProgress(): void;
}

/** One connection to one endpoint, over gRPC or simulated. It repeats nothing, and rejects with `SynodError`. */
export interface Channel {
  call<M extends Method>(method: M, request: Request<M>, options: AttemptOptions): Promise<Response<M>>;
  watch(request: pb.WatchCreateRequest, signal: AbortSignal): WatchCall;
  /** The addresses at which the members serve clients. */
  clientUrls(): Promise<string[]>;
  /** Ends all calls with `cancelled`. */
  close(): void;
}

export class GrpcChannel implements Channel {
  readonly #connection: Connection;
  readonly #clock: KvClock;

  /** Throws `SynodError` `config` if the certificates cannot be used. */
  constructor(address: string, tls: RemoteOptions['tls'], clock: KvClock) {
    const { connectMs: connectTimeoutMs, lifeSignMs } = timing;
    // A limit on the response would report a write that has happened as refused.
    this.#connection = new Connection(address, { tls, connectTimeoutMs, lifeSignMs, maxResponseBytes: 2 ** 31 - 1 });
    this.#clock = clock;
  }

  call<M extends Method>(method: M, request: Request<M>, options: AttemptOptions): Promise<Response<M>> {
    const { signal, timeoutMs, onBegin } = options;
    const wire = methods[method] as unknown as MethodDefinition<Request<M>, Response<M>>;
    const [readOnly, metadata] = [isRead(method, request), isLocal(method, request) ? undefined : needsLeader];
    return this.#connection.unary(wire, request, { signal, timeoutMs, onBegin, readOnly, metadata }).catch(rethrow);
  }

  watch(value: pb.WatchCreateRequest, signal: AbortSignal): WatchCall {
    let stream: ClientDuplexStream<pb.WatchRequest, pb.WatchResponse> | undefined;
    const open = async (): Promise<NonNullable<typeof stream>> =>
      (stream = await this.#connection.duplex(pb.WatchService.watch, timing.connectMs, needsLeader).catch(rethrow));
    return {
      responses: this.#responses(open, value, signal),
      requestProgress: () => {
        if (stream?.writable) stream.write({ requestUnion: { $case: 'progressRequest', value: {} } });
      },
    };
  }

  async clientUrls(): Promise<string[]> {
    const request = { linearizable: false };
    const { members } = await this.#connection.unary(pb.ClusterService.memberList, request, { readOnly: true });
    return members.flatMap(({ isLearner, clientURLs }) => (isLearner ? [] : clientURLs));
  }

  close(): void {
    this.#connection.close();
  }

  async *#responses(
    open: () => Promise<ClientDuplexStream<pb.WatchRequest, pb.WatchResponse>>,
    value: pb.WatchCreateRequest,
    signal: AbortSignal,
  ): AsyncGenerator<pb.WatchResponse> {
    const stream = await open();
    let isOpen = true;
    // Node closes a connection on which many streams are reset, so the server is first asked to end this one.
    const end = (): void => {
      if (!isOpen) return;
      isOpen = false;
      stream.end({ requestUnion: { $case: 'cancelRequest', value: { watchId: 0n } } });
      stream.push(pb.WatchResponse.create({ canceled: true })); // wakes the reader
      const cancelReset = after(this.#clock, timing.endMs, () => stream.cancel(), { background: true });
      stream.once('status', cancelReset);
    };
    stream.on('error', () => {}); // its own cancellation arrives when nobody reads any more
    stream.once('status', () => (isOpen = false));
    signal.addEventListener('abort', end);
    try {
      if (signal.aborted) return;
      stream.write({ requestUnion: { $case: 'createRequest', value } });
      yield* stream.iterator({ destroyOnReturn: false });
    } catch (error) {
      rethrow(fromServiceError(error as ServiceError, { readOnly: true, cancelled: false }));
    } finally {
      signal.removeEventListener('abort', end);
      end();
      stream.resume();
    }
  }
}

/** Gives an error of etcd's protocol its code. */
function rethrow(error: unknown): never {
  if (!(error instanceof SynodError)) throw error;
  const { code, details = '' } = (error.cause ?? {}) as Partial<ServiceError>;
  // gRPC's libraries report this, and the reset below, as RESOURCE_EXHAUSTED. Only their texts distinguish the cases.
  if (/received message larger than max.* vs\.? 2097152/i.test(details)) throw new EtcdError('tooLarge');
  if (code === status.UNIMPLEMENTED) {
    throw new SynodError('refused', `this is not the client port of a key-value server: ${details}`, { cause: error });
  }
  // A reset stream, a proposal that etcd has dropped and a response that could not be sent have no status of their own.
  const isLost = error.code === 'internal' || (error.code === 'resource_exhausted' && !error.definite);
  const isReset = isLost || details.startsWith('Bandwidth exhausted');
  const unavailable =
    isReset && new SynodError('unavailable', error.message, { definite: error.definite, cause: error });
  throw errorIn(details) ?? (unavailable || error);
}
