import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2Session, Http2Stream } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { InvariantError } from '@synod/kernel';
import { http2StreamOf } from '../stream/layers.js';
import { addressOf, unknownAddress } from './caller.js';
import { sendGoawayBeforeClose } from './graceful-close.js';
import { ThrottledLog, type Report } from './throttled-log.js';

/** The events whose listeners free resources. If one of these listeners throws, the others must still run. */
const lastEvents: ReadonlySet<string | symbol> = new Set(['close', 'cancelled']);
/** The reason in a log line is cut to this length, because an error may quote a request. */
const longestReason = 500;

/**
 * Keeps a failure in handling a connection or a call from ending the process. Such a failure is logged, and ends only
 * that connection or call. An `InvariantError` is rethrown, because the state of the whole server is then in doubt.
 *
 * The barrier installs no handlers on the process, because those belong to the program that embeds the server. Instead
 * it replaces `emit` on each server, socket, session, stream and call. It thereby catches what their listeners throw,
 * and any `error` event without a listener. It cannot catch errors in timers and promises, so code that runs in one
 * must pass its errors to the call or to this class.
 */
export class FaultBarrier {
  readonly #log: ThrottledLog;
  readonly #guardSocket = guard<Socket>((socket, error) => this.failConnection(socket, error));
  readonly #guardSession = guard<Http2Session>((session, error) => this.#failSession(session, error));
  readonly #guardStream = guard<Http2Stream>((stream, error) => this.#failStream(stream, error));
  readonly #guardRequest = guard<IncomingMessage>(({ socket }, error) => this.failConnection(socket, error));
  readonly #guardResponse = guard<ServerResponse>(({ req }, error) => this.failConnection(req.socket, error));

  /** Guards the event listeners of the call object that a gRPC handler receives. */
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

  /** Logs a failure, and resets the gRPC call. Its client sees `INTERNAL`, which means that the outcome is unknown. */
  failCall(call: object, error: unknown): void {
    this.#failStream(http2StreamOf(call), error);
  }

  /** Logs the failure of a gRPC call that is being ended with a status. */
  logCall(call: object, error: unknown): void {
    this.#record('a call', addressOfSession(http2StreamOf(call)?.session), error);
  }

  /**
   * Guards the connection, session, stream or request that a server's event announces. Returns a function that logs a
   * failure and ends that object.
   */
  #guardArrival(event: string, [subject, second]: unknown[]): (error: unknown) => void {
    switch (event) {
      case 'connection':
      case 'secureConnection':
        this.#guardSocket(subject as Socket);
        return (error) => this.failConnection(subject as Socket, error);
      case 'session':
        this.#guardSession(subject as Http2Session);
        sendGoawayBeforeClose(subject as Http2Session);
        return (error) => this.#failSession(subject as Http2Session, error);
      case 'stream':
        this.#guardStream(subject as Http2Stream);
        return (error) => this.#failStream(subject as Http2Stream, error);
      case 'request':
        this.#guardRequest(subject as IncomingMessage);
        this.#guardResponse(second as ServerResponse);
        return (error) => this.failConnection((subject as IncomingMessage).socket, error);
      default:
        // Other events have nothing to end. One is `error`, when there is no file descriptor for a new connection.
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
      // The error is thrown from a new tick, because grpc-js swallows what a handler throws.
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
 * Destroys a stream that its client has already reset, and returns whether it did. Node announces a stream one tick
 * after its headers, so a reset that arrived in the same read has closed it by then. Nobody waits for its response, and
 * sending one would throw.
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
