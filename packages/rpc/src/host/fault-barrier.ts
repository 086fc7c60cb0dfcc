import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2Session, Http2Stream } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { InvariantError } from '@synod/kernel';
import { http2StreamOf } from '../stream/layers.js';
import { addressOf, unknownAddress } from './caller.js';
import { ThrottledLog, type Report } from './throttled-log.js';

/** Each listener of these events frees something, so one that throws must not keep the others from running. */
const lastEvents: ReadonlySet<string | symbol> = new Set(['close', 'cancelled']);
/** An error may quote a request. */
const longestReason = 500;

/**
 * Keeps a failure in handling a connection or a call from ending the process. It ends that connection or call, and is
 * logged. An `InvariantError` passes, because the state of the whole server is then in doubt.
 *
 * A program that embeds a server owns the handlers of its process. The barrier therefore replaces `emit` on each object
 * of a port, and so catches what its listeners throw, and an `error` event that has none. It cannot see timers and
 * promises: code that continues in one must pass its errors on, to the call or to this class.
 */
export class FaultBarrier {
  readonly #log: ThrottledLog;
  readonly #guardSocket = guard<Socket>((socket, error) => this.failConnection(socket, error));
  readonly #guardSession = guard<Http2Session>((session, error) => this.#failSession(session, error));
  readonly #guardStream = guard<Http2Stream>((stream, error) => this.#failStream(stream, error));
  readonly #guardRequest = guard<IncomingMessage>(({ socket }, error) => this.failConnection(socket, error));
  readonly #guardResponse = guard<ServerResponse>(({ req }, error) => this.failConnection(req.socket, error));

  /** Guards the listeners of a gRPC call, as its handler gets it. */
  readonly guardCall: (call: EventEmitter) => void = guard((call, error) => this.failCall(call, error));

  /** Without `report`, failures become warnings of the process. */
  constructor(report: Report = (_level, _kind, message) => process.emitWarning(message)) {
    this.#log = new ThrottledLog('failures', (message) => report('error', 'request-failed', message));
  }

  /** Guards a TCP, TLS, HTTP/1 or HTTP/2 server, and each connection and request that it gets from now on. */
  guardServer<S extends Server>(server: S): S {
    const emit = server.emit.bind(server) as EventEmitter['emit'];
    server.emit = (event: string, ...args: unknown[]): boolean => {
      if (event === 'stream' && dropIfReset(args[0] as Http2Stream)) return true;
      const fail = this.#guardArrival(event, args);
      try {
        return emit(event, ...args);
      } catch (error) {
        fail(error);
        return true;
      }
    };
    return server;
  }

  /** Logs a failure, and closes the connection. */
  failConnection(socket: Socket, error: unknown): void {
    this.#record('a connection', addressOf(socket), error);
    socket.destroy();
  }

  /** Logs a failure, and resets the gRPC call. Its client sees `INTERNAL`, which leaves the outcome open. */
  failCall(call: object, error: unknown): void {
    this.#failStream(http2StreamOf(call), error);
  }

  /** Logs the failure of a gRPC call that is being ended with a status. */
  logCall(call: object, error: unknown): void {
    this.#record('a call', addressOfSession(http2StreamOf(call)?.session), error);
  }

  /** Guards what a server's event announces. Returns the function that ends it. */
  #guardArrival(event: string, [subject, second]: unknown[]): (error: unknown) => void {
    switch (event) {
      case 'connection':
      case 'secureConnection':
        this.#guardSocket(subject as Socket);
        return (error) => this.failConnection(subject as Socket, error);
      case 'session':
        this.#guardSession(subject as Http2Session);
        return (error) => this.#failSession(subject as Http2Session, error);
      case 'stream':
        this.#guardStream(subject as Http2Stream);
        return (error) => this.#failStream(subject as Http2Stream, error);
      case 'request':
        this.#guardRequest(subject as IncomingMessage);
        this.#guardResponse(second as ServerResponse);
        return (error) => this.failConnection((subject as IncomingMessage).socket, error);
      default:
        // Such as an `error`, when a connection cannot be accepted for lack of file descriptors.
        return (error) => this.#record('a connection', unknownAddress, error);
    }
  }

  #failSession(session: Http2Session, error: unknown): void {
    this.#record('a connection', addressOfSession(session), error);
    session.destroy();
  }

  #failStream(stream: Http2Stream | undefined, error: unknown): void {
    this.#record('a call', addressOfSession(stream?.session), error);
    // Node reports the reset as an error of the stream. Unlike `close`, `destroy` does not end the response first.
    stream?.on('error', ignore).destroy(new Error('the call has failed'));
  }

  #record(what: string, address: string, error: unknown): void {
    if (error instanceof InvariantError) {
      // From a tick of its own, because grpc-js swallows what a handler throws.
      return process.nextTick(() => {
        throw error;
      });
    }
    const reason = describe(error).slice(0, longestReason);
    this.#log.add(address, reason, `${what} from ${address} failed: ${reason}`);
  }
}

/**
 * Returns a function that guards an emitter. All emitters share one `emit`, because a closure would keep a call in
 * memory for as long as Node keeps its stream.
 */
function guard<E extends EventEmitter>(fail: (emitter: E, error: unknown) => void): (emitter: E) => void {
  function emit(this: E, event: string | symbol, ...args: unknown[]): boolean {
    if (lastEvents.has(event)) return emitToEach(this, event, args);
    try {
      return (Object.getPrototypeOf(this) as E).emit.call(this, event, ...args);
    } catch (error) {
      fail(this, error);
      return true;
    }
  }
  function emitToEach(emitter: E, event: string | symbol, args: unknown[]): boolean {
    const listeners = emitter.rawListeners(event);
    for (const listener of listeners) {
      try {
        Reflect.apply(listener, emitter, args);
      } catch (error) {
        fail(emitter, error);
      }
    }
    return listeners.length > 0;
  }
  return (emitter) => {
    emitter.emit = emit;
  };
}

/**
 * Node announces a stream a tick after its headers, so a reset that came in the same read has closed it by then. Nobody
 * waits for its response, and sending one would throw.
 */
function dropIfReset(stream: Http2Stream): boolean {
  if (!stream.closed && !stream.destroyed) return false;
  stream.on('error', ignore).destroy();
  return true;
}

function addressOfSession(session: Http2Session | undefined): string {
  return session && !session.destroyed ? addressOf(session.socket) : unknownAddress;
}

/** An error with the place where it was thrown, in one line. */
function describe(error: unknown): string {
  const place = /^ +(at .*)$/m.exec((error as Partial<Error> | undefined)?.stack ?? '')?.[1];
  return place === undefined ? String(error) : `${String(error)} (${place})`;
}

function ignore(): void {}
