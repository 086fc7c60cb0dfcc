import { createServer as createHttp2Server, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { Server as Listener, Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import { status } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import { connectionErrors } from '../error-fields.js';
import { toStatus } from '../errors/wire-errors.js';
import { addressOf } from '../host/caller.js';
import type { FaultBarrier } from '../host/fault-barrier.js';
import { isGrpc, isHttp1 } from '../host/protocols.js';
import { whyUntrusted } from './certificate.js';
import { tlsServer } from './handshake.js';
import type { RefusalLog } from './refusal-log.js';
import type { ServerTls } from './server-tls.js';
import type { LoadedTls } from './tls-source.js';

/** The first byte of every TLS connection. */
const handshakeRecord = 22;
/** A connection that is not admitted in this time is closed. */
const admitWithinMs = 10_000;
/** How long a refused connection stays open, so that its calls can be answered with the reason. */
const refusalMs = 1_000;
const hungUp = "it hung up during the TLS handshake, and may not accept this server's certificate";

/**
 * Puts TLS in front of a listener of grpc-js, which then sees only admitted connections. On a refused connection, every
 * call gets the reason as its status. A TLS alert is not used, because it would reach the user of a gRPC library as a
 * bare `UNAVAILABLE`.
 */
export class TlsAcceptor {
  readonly #tls: ServerTls;
  readonly #log: RefusalLog;
  readonly #barrier: FaultBarrier;
  readonly #most: number;
  readonly #protocols: string[] | undefined;
  readonly #serve: (socket: TLSSocket) => void;
  /** The connections that are not admitted, oldest first, by the address of their other end. */
  readonly #waiting = new Map<string, { readonly socket: Socket; readonly timer: NodeJS.Timeout }>();
  /** The address of each socket, kept for the log, because a socket that has failed no longer knows its address. */
  readonly #addresses = new WeakMap<object, string>();
  #handshaker: { readonly loaded: LoadedTls; readonly server: Server } | undefined;
  #isClosed = false;

  /**
   * `most` is the number of connections that may wait for admission. Above it the oldest is closed, so that waiting
   * connections cannot keep peers out.
   */
  constructor(
    listener: Listener,
    tls: ServerTls,
    log: RefusalLog,
    barrier: FaultBarrier,
    most: number,
    protocols?: string[],
  ) {
    this.#protocols = protocols;
    this.#tls = tls;
    this.#log = log;
    this.#barrier = barrier;
    this.#most = most;
    const handlers = listener.listeners('connection') as ((socket: Socket) => void)[];
    this.#serve = (socket) => handlers.forEach((handler) => handler.call(listener, socket));
    listener.removeAllListeners('connection').on('connection', (socket: Socket) => this.#accept(socket));
  }

  /** Ends the connections that are not admitted. */
  close(): void {
    this.#isClosed = true;
    for (const { socket } of this.#waiting.values()) socket.destroy();
  }

  #accept(socket: Socket): void {
    socket.on('error', () => {}).setNoDelay();
    if (this.#isClosed || socket.remoteAddress === undefined) return void socket.destroy();
    const key = keyOf(socket);
    const address = addressOf(socket);
    this.#waiting.get(key)?.socket.destroy();
    this.#stopWaiting(key);
    this.#waiting.set(key, { socket, timer: setTimeout(() => socket.destroy(), admitWithinMs).unref() });
    socket.once('close', () => {
      if (this.#waiting.get(key)?.socket === socket) this.#stopWaiting(key);
    });
    for (const [oldest, waiting] of this.#waiting) {
      if (this.#waiting.size <= this.#most) break;
      waiting.socket.destroy();
      this.#stopWaiting(oldest);
    }
    socket.once('readable', () => {
      const first = socket.read() as Buffer | null;
      if (!first) return void socket.destroy(); // a probe of the port
      socket.unshift(first);
      if (first[0] === handshakeRecord) this.#handshake(socket, address);
      else
        this.#refuse(socket, address, 'the server requires TLS, but the connection is in plain text', isHttp1(first));
    });
  }

  #stopWaiting(key: string): void {
    clearTimeout(this.#waiting.get(key)?.timer);
    this.#waiting.delete(key);
  }

  #handshake(socket: Socket, address: string): void {
    const loaded = this.#tls.current();
    if (this.#handshaker?.loaded !== loaded) this.#handshaker = { loaded, server: this.#serverFor(loaded) };
    this.#addresses.set(socket, address);
    this.#handshaker.server.emit('connection', socket);
  }

  #serverFor(loaded: LoadedTls): Server {
    const server = this.#barrier.guardServer(tlsServer(loaded, this.#protocols));
    server.on('secureConnection', (socket) => this.#admit(socket));
    server.on('tlsClientError', ({ reason }: Error & { reason?: string }, socket) => {
      const address = this.#addresses.get((socket as TLSSocket & { _parent?: object })._parent ?? socket);
      socket.destroy();
      if (this.#isClosed) return;
      this.#log.add(address ?? 'an unknown address', reason ? `the TLS handshake failed: ${reason}` : hungUp);
    });
    return server;
  }

  #admit(socket: TLSSocket): void {
    socket.on('error', () => {});
    const address = addressOf(socket);
    const problem = this.#problemWith(socket);
    if (problem !== undefined) return this.#refuse(socket, address, problem, socket.alpnProtocol !== 'h2');
    this.#stopWaiting(keyOf(socket));
    // With TLS 1.3 a client completes the handshake before it checks the server's certificate. A client that closes
    // without sending anything may therefore have refused that certificate.
    socket.once('close', () => {
      if (socket.bytesRead === 0 && !this.#isClosed) this.#log.add(address, hungUp);
    });
    this.#serve(socket);
  }

  #problemWith(socket: TLSSocket): string | undefined {
    const certificate = socket.getPeerCertificate();
    if ('raw' in certificate) {
      if (socket.authorized) return undefined;
      return whyUntrusted(socket.authorizationError, certificate, 'the server', this.#tls.current().roots);
    }
    return this.#tls.requiresClientCertificate ? 'the server requires a client certificate, but got none' : undefined;
  }

  #refuse(socket: Socket, address: string, reason: string, speaksHttp1: boolean): void {
    this.#log.add(address, reason);
    const body = JSON.stringify({ error: reason, code: status.UNAUTHENTICATED, message: reason });
    if (speaksHttp1 && this.#protocols?.includes('http/1.1')) {
      const head = 'HTTP/1.1 401 Unauthorized\r\nContent-Type: application/json\r\nConnection: close';
      return void socket.once('data', () => socket.end(`${head}\r\n\r\n${body}`));
    }
    const refusal = connectionErrors.with(new SynodError('refused', reason), { isAboutTls: true });
    const headers = {
      ':status': 200,
      'content-type': 'application/grpc',
      'grpc-status': status.UNAUTHENTICATED,
      'grpc-message': encodeURI(Buffer.from(reason).toString()),
      ...toStatus(refusal).metadata.toHttp2Headers(),
    };
    this.#barrier
      .guardServer(createHttp2Server({ maxSessionMemory: 1, settings: { maxConcurrentStreams: 100 } }))
      .on('session', (session: ServerHttp2Session) => setTimeout(() => session.close(), refusalMs).unref())
      .on('stream', (stream: ServerHttp2Stream, request) => {
        stream.on('error', () => {}).resume();
        if (isGrpc(request)) return stream.respond(headers, { endStream: true });
        stream.respond({ ':status': 401, 'content-type': 'application/json' });
        stream.end(body);
      })
      .emit('connection', socket);
  }
}

/** Identifies a connection. The key is the same for a TCP socket and for the TLS socket on top of it. */
function keyOf(socket: Socket): string {
  return `${addressOf(socket)} ${socket.localAddress}`;
}
