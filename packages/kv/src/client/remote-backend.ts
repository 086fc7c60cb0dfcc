import { Metadata, status, type ServiceError } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import { Connection, type Method as WireMethod } from '@synod/rpc/internal/connection/connection';
import { fromServiceError } from '@synod/rpc/internal/errors/wire-errors';
import { after, every, realClock, sleep, type KvClock } from '../clock.js';
import { errorIn, EtcdError, hasCode, isTransient } from '../errors.js';
import type { RemoteOptions } from '../options.js';
import { isRead, pb } from '../protocol.js';
import type { Backend, BackendOptions, Event, Method, Request, Response } from '../protocol.js';
import { invalid, optionCheck } from './requests.js';
import { checkSignal, follow } from './signals.js';

const timing = {
  callMs: 10_000,
  /** A server has this long to accept a connection. */
  attemptMs: 1_500,
  /** A request that can be repeated leaves a server that answers no request for this long. It doubles each round. */
  silenceMs: 1_500,
  /** Silence is counted in so many timer ticks, so that a stall of this process counts as only one. */
  silenceTicks: 5,
  /** A watch stream is reset if the server has not ended it this long after its watcher. etcd never does. */
  endMs: 5_000,
  /** The pause after all servers have failed. It grows by as much with each round, up to `maxPauses` times. */
  pauseMs: 50,
  maxPauses: 6,
};
/** A renewal is a stream of one request and one response, which looks like a unary call on the wire. */
const methods = { ...pb.KVService, ...pb.LeaseService, ...pb.MaintenanceService };
const checkOptions = optionCheck('openKv', 'endpoints', 'tls', 'timeoutMs');

/** Asks a server without a leader to refuse at once. */
const needsLeader = new Metadata();
needsLeader.set('hasleader', 'true');

/** Speaks etcd's protocol to one server at a time, and moves on to the next one when that fails. */
export class RemoteBackend implements Backend {
  readonly #clock: KvClock;
  readonly #connections: readonly Connection[];
  /** The open watch streams. They move with the calls, which notice a hanging server sooner. */
  readonly #streams = new Set<{ cancel(): void }>();
  /** How many requests that need a majority each server has answered. */
  readonly #answers = new Map<Connection, number>();
  #current = 0;
  #isClosed = false;

  /** Throws `SynodError` `config`. */
  constructor(options: RemoteOptions, clock: KvClock = realClock) {
    this.#clock = clock;
    checkOptions(options);
    const { endpoints, tls } = options;
    const given: unknown = typeof endpoints === 'string' ? endpoints.split(',') : endpoints;
    if (!Array.isArray(given) || given.length === 0) throw wrongEndpoint(endpoints, 'is not a list of host:port');
    const addresses = given.map((endpoint) => addressOf(endpoint, tls !== undefined));
    this.#connections = addresses.map(
      (address) => new Connection(address, { tls, connectTimeoutMs: timing.attemptMs }),
    );
  }

  async call<M extends Method>(method: M, request: Request<M>, options: BackendOptions): Promise<Response<M>> {
    const { signal, timeoutMs = timing.callMs, maxSilenceMs = Infinity } = options;
    if (!(typeof timeoutMs === 'number' && timeoutMs > 0))
      throw invalid('timeoutMs', 'be a positive number', timeoutMs);
    checkSignal(signal);
    const wire = methods[method] as unknown as WireMethod<Request<M>, Response<M>>;
    const readOnly = isRead(method, request);
    const mayRepeat = readOnly || options.isIdempotent === true;
    const isLocal = method === 'status' || (request as Partial<pb.RangeRequest>).serializable;
    const metadata = isLocal ? undefined : needsLeader;
    const deadline = this.#clock.now() + timeoutMs;
    let definite = true;
    for (let attempt = 0; ; attempt++) {
      const connection = this.#connection();
      const round = Math.floor(attempt / this.#connections.length);
      const silenceMs = Math.min(timing.silenceMs * 2 ** round, maxSilenceMs, 2 ** 30);
      const silence = mayRepeat ? this.#watchSilence(connection, silenceMs, signal) : undefined;
      try {
        const limits = { timeoutMs: Math.max(1, deadline - this.#clock.now()), signal: silence?.signal ?? signal };
        const response = await connection.unary(wire, request, { readOnly, metadata, ...limits });
        if (!isLocal) this.#answers.set(connection, (this.#answers.get(connection) ?? 0) + 1);
        return response;
      } catch (thrown) {
        const isSilent = hasCode(thrown, 'cancelled') && silence?.signal.aborted && !signal?.aborted;
        const error = isSilent
          ? new SynodError('deadline', `${connection.address} does not answer`, {
              definite: (thrown as SynodError).definite,
            })
          : translate(thrown);
        if (!isTransient(error)) throw error;
        definite &&= error.definite || readOnly;
        await this.#leave(connection, attempt);
        if ((definite || mayRepeat) && this.#clock.now() < deadline) continue;
        const reason = error.message.replace(/; (nothing was done|the outcome is unknown)$/, '');
        const outcome = definite ? 'nothing was done' : 'the outcome is unknown';
        throw new SynodError(error.code, `${method} failed: ${reason}; ${outcome}`, { definite, cause: error });
      } finally {
        silence?.stop();
      }
    }
  }

  async *watch(request: pb.WatchCreateRequest, signal: AbortSignal): AsyncGenerator<Event[]> {
    let { startRevision } = request;
    for (let attempt = 0; !signal.aborted; attempt++) {
      const connection = this.#connection();
      try {
        const create = { ...request, startRevision, progressNotify: true, fragment: true };
        let events: Event[] = [];
        for await (const response of this.#responses(connection, create, signal)) {
          const { created, canceled, cancelReason, compactRevision, fragment, header } = response;
          if (compactRevision) throw new EtcdError('compacted');
          if (canceled)
            throw errorIn(cancelReason.replace(/^.*desc = /, '')) ?? new SynodError('refused', cancelReason);
          events = events.concat(response.events);
          if (created || fragment) continue;
          const next = (events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0n) + 1n;
          if (next > startRevision) startRevision = next;
          if (events.length > 0) yield events.splice(0);
        }
      } catch (thrown) {
        if (signal.aborted) return;
        const error = translate(thrown);
        if (!isTransient(error)) throw error;
      }
      if (!signal.aborted) await this.#leave(connection, attempt);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.close();
  }

  async *#responses(
    connection: Connection,
    value: pb.WatchCreateRequest,
    signal: AbortSignal,
  ): AsyncGenerator<pb.WatchResponse> {
    const stream = await connection.duplex(pb.WatchService.watch, timing.attemptMs, needsLeader);
    let isOpen = true;
    // Node closes a connection on which many streams are reset, so the server is first asked to end this one.
    const end = (): void => {
      if (!isOpen || !this.#streams.delete(stream)) return;
      stream.end({ requestUnion: { $case: 'cancelRequest', value: { watchId: 0n } } });
      stream.push(pb.WatchResponse.create({ canceled: true })); // wakes the reader
      const cancelReset = after(this.#clock, timing.endMs, () => stream.cancel(), { background: true });
      stream.once('status', cancelReset);
    };
    stream.on('error', () => {}); // its own cancellation arrives when nobody reads any more
    stream.once('status', () => (isOpen = false));
    signal.addEventListener('abort', end);
    this.#streams.add(stream);
    try {
      if (signal.aborted) return;
      stream.write({ requestUnion: { $case: 'createRequest', value } });
      yield* stream.iterator({ destroyOnReturn: false });
    } catch (error) {
      throw fromServiceError(error as ServiceError, { readOnly: true, cancelled: false });
    } finally {
      signal.removeEventListener('abort', end);
      end();
      this.#streams.delete(stream);
      stream.resume();
    }
  }

  /**
   * A signal that fires with the caller's, or when the server has answered nothing for some time. A server that is only
   * busy is not left, because repeating its requests elsewhere would multiply the load.
   */
  #watchSilence(connection: Connection, ms: number, caller?: AbortSignal): { signal: AbortSignal; stop(): void } {
    const controller = new AbortController();
    const unfollow = follow(controller, caller);
    let [seen, ticks] = [this.#answers.get(connection), 0];
    const stopTicks = every(this.#clock, ms / timing.silenceTicks, () => {
      const answers = this.#answers.get(connection);
      [seen, ticks] = [answers, answers === seen ? ticks + 1 : 0];
      if (ticks >= timing.silenceTicks) controller.abort();
    });
    return { signal: controller.signal, stop: () => (stopTicks(), unfollow()) };
  }

  #connection(): Connection {
    if (this.#isClosed) throw new SynodError('cancelled', 'the client is closed');
    return this.#connections[this.#current]!;
  }

  /** Turns to the next server, unless another call has done so already. */
  async #leave(connection: Connection, attempt: number): Promise<void> {
    const count = this.#connections.length;
    if (count > 1 && connection === this.#connections[this.#current]) {
      this.#current = (this.#current + 1) % count;
      for (const stream of this.#streams) stream.cancel();
    }
    const rounds = (attempt + 1) / count;
    if (Number.isInteger(rounds)) await sleep(this.#clock, timing.pauseMs * Math.min(rounds, timing.maxPauses));
  }
}

/** Gives an error of etcd's protocol its code. */
function translate(error: unknown): unknown {
  if (!(error instanceof SynodError)) return error;
  const { code, details = '' } = (error.cause ?? {}) as Partial<ServiceError>;
  if (/received message larger than max.* vs\.? 2097152/i.test(details)) return new EtcdError('tooLarge');
  if (code === status.UNIMPLEMENTED) {
    return new SynodError('refused', `this is not the client port of a key-value server: ${details}`, { cause: error });
  }
  // A reset stream, and a proposal that etcd has dropped, have no status of their own.
  const isReset = error.code === 'internal' || details.startsWith('Bandwidth exhausted');
  const unavailable =
    isReset && new SynodError('unavailable', error.message, { definite: error.definite, cause: error });
  return errorIn(details) ?? (unavailable || error);
}

function addressOf(endpoint: unknown, hasTls: boolean): string {
  const pattern = /^(?:(https?):\/\/)?((?:[\w.-]+|\[[\da-f:.]+\]):(\d{1,5}))\/?$/i;
  const [, scheme, address, port] = (typeof endpoint === 'string' && pattern.exec(endpoint.trim())) || [];
  if (!address || Number(port) > 65_535) throw wrongEndpoint(endpoint, 'is not host:port, for example 127.0.0.1:2379');
  if (scheme === 'https' && !hasTls) throw wrongEndpoint(endpoint, 'needs the option tls');
  return address;
}

function wrongEndpoint(endpoint: unknown, problem: string): SynodError {
  return new SynodError('config', `endpoints: ${JSON.stringify(endpoint)} ${problem}`);
}
