import { createServer, type IncomingHttpHeaders } from 'node:http';
import {
  connect,
  constants,
  Http2ServerRequest,
  Http2ServerResponse,
  type ClientHttp2Session,
  type Http2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Server as Listener, Socket } from 'node:net';
import type { DescMethod } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { actFor } from '../host/caller.js';
import type { FaultBarrier } from '../host/fault-barrier.js';
import type { GrpcService } from '../host/grpc-service.js';
import type { GrpcLimits } from '../host/limits.js';
import { isGrpc } from '../host/protocols.js';
import { ReceiveBuffer } from '../stream/receive-buffer.js';
import { streamPair } from '../stream/stream-pair.js';
import { Budget } from './budget.js';
import { Exchange, failStream, refuse, type Bounds, type Request, type Response } from './exchange.js';
import { OpenRequests } from './open-requests.js';
import { answerLiveness, answerReadiness, asksForLiveness, type ProbedState } from './probes.js';
import { routesOf } from './routes.js';

const unreadBytes = 256 << 20;

/**
 * Serves etcd's HTTP interface on the listeners of a gRPC server. Each client gets a gRPC connection in memory that has
 * its address and certificate, so its calls meet the same access rules, audit log and limits as all others.
 */
export class Gateway {
  /** Receives the reason whenever a request is refused for lack of room. */
  onOverload: (reason: string) => void = () => {};
  readonly #services: readonly GrpcService[];
  readonly #version: string;
  readonly #bounds: Bounds;
  readonly #open = new OpenRequests();
  readonly #probedState: () => ProbedState;
  #routes: ReadonlyMap<string, DescMethod> | undefined;

  constructor(
    services: readonly GrpcService[],
    version: string,
    limits: GrpcLimits,
    probedState = (): ProbedState => ({ whyClosed: undefined, isLearner: false }),
  ) {
    this.#probedState = probedState;
    this.#services = services;
    this.#version = version;
    this.#bounds = {
      requestBytes: 1.5 * limits.maxReceiveBytes, // base64 adds a third
      requests: new Budget(limits.maxUnfinishedBytes, limits.messageMs),
      responses: new Budget(unreadBytes, limits.messageMs),
    };
  }

  /**
   * Makes a listener serve the HTTP/2 requests that are not gRPC. Call it while the listener has only the handlers of
   * grpc-js. Returns the handler for HTTP/1 connections.
   */
  attach(listener: Listener, barrier: FaultBarrier): (socket: Socket) => void {
    const [accept] = listener.listeners('connection');
    const [serveGrpc] = listener.listeners('stream');
    const sessions = new WeakMap<object, ClientHttp2Session>();
    const open = (client: Socket | Http2Session, socket: Socket, closed: () => void): void => {
      const [near, far] = streamPair();
      listener.prependOnceListener('session', (session: Http2Session) => actFor(session, socket));
      accept!.call(listener, far as Socket);
      const session = connect('http://localhost', { createConnection: () => near, maxSessionMemory: 128 });
      sessions.set(client, session.on('error', () => {}).once('close', closed));
      far.once('close', () => near.push(null));
      client.once('close', () => [session, near, far].forEach((each) => each.destroy()));
    };
    listener.removeAllListeners('stream').on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
      const client = stream.session;
      if (!client || isGrpc(headers)) return void serveGrpc!.call(listener, stream, headers);
      if (!sessions.has(client)) open(client, client.socket, () => client.close());
      this.#countReceiveBuffer(stream);
      this.#serve(
        sessions.get(client)!,
        new Http2ServerRequest(stream, headers, {}, []),
        new Http2ServerResponse(stream),
      );
    });
    // The gRPC server closes its connections when they are idle or too many, and when it stops. The HTTP/1 socket
    // behind such a connection is closed too, but only after its response has been sent.
    const answering = new WeakMap<Socket, Response>();
    const closeIfDone = (socket: Socket): void => {
      if (sessions.get(socket)!.destroyed && !answering.has(socket)) socket.destroy();
    };
    const http1 = createServer((request, response) => {
      const { socket } = request;
      answering.set(socket, response);
      response.once('close', () => {
        if (answering.get(socket) === response) answering.delete(socket);
        closeIfDone(socket);
      });
      this.#serve(sessions.get(socket)!, request, response);
    });
    barrier.guardServer(http1);
    http1.keepAliveTimeout = 0;
    return (socket) => {
      open(socket, socket, () => closeIfDone(socket));
      http1.emit('connection', socket.setNoDelay().setKeepAlive(true, 30_000));
    };
  }

  /**
   * Counts the unread data of a request against the budget, if there is much of it. That can happen because a request
   * has a large flow-control window if its connection also makes gRPC calls.
   */
  #countReceiveBuffer(stream: ServerHttp2Stream): void {
    const { requests } = this.#bounds;
    const holder = { cut: () => stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM) };
    const buffer = new ReceiveBuffer(stream, () => {
      if (buffer.isLarge) requests.hold(holder, buffer.bytes);
      else requests.release(holder);
    });
    stream.once('close', () => {
      buffer.release();
      requests.release(holder);
    });
  }

  #serve(session: ClientHttp2Session, request: Request, response: Response): void {
    response.on('error', () => {}).setHeader('content-type', 'application/json');
    const url = request.url ?? '';
    const path = url.split('?')[0]!;
    const query = new URLSearchParams(url.slice(path.length));
    const isLiveness = asksForLiveness(path, query);
    const method = (this.#routes ??= routesOf(this.#services)).get(path);
    if (!method && !isLiveness && path !== '/version') return refuse(response, status.NOT_FOUND, 'Not Found');
    const verb = path.startsWith('/v3') ? 'POST' : 'GET';
    if (request.method !== verb) {
      response.setHeader('allow', verb);
      return refuse(response, status.UNIMPLEMENTED, 'Method Not Allowed', 405);
    }
    // A browser sends `Origin` with every POST, also to the page's own host name, so this stops DNS rebinding too.
    if (verb === 'POST' && ('origin' in request.headers || 'sec-fetch-site' in request.headers)) {
      return refuse(response, status.PERMISSION_DENIED, 'requests from web pages are refused');
    }
    // A liveness probe is answered without a gRPC call. Otherwise the access rules or a flood of other calls could fail
    // the probe, and get the server restarted.
    if (isLiveness) return answerLiveness(response, path, query);
    if (!method) {
      const version = { etcdserver: this.#version, etcdcluster: this.#version.replace(/\d+$/, '0') };
      return void response.end(JSON.stringify(version));
    }
    if (this.#open.isFull) {
      this.onOverload(`${this.#open.limit} HTTP requests are open, so further ones are refused`);
      const message = `too many open HTTP requests (limit ${this.#open.limit}); nothing was done`;
      // As in gRPC, a stream gets the status after which etcd's clients resume it.
      if (method.methodKind === 'unary') return refuse(response, status.RESOURCE_EXHAUSTED, message);
      return failStream(response, status.UNAVAILABLE, message);
    }
    try {
      const exchange = new Exchange(session, method, request, response, this.#bounds);
      this.#open.add(session, response);
      const answerProbe = async (): Promise<void> => {
        const health = await exchange.health();
        if (health) answerReadiness(response, path, query, this.#probedState(), health === 'serving');
      };
      (verb === 'GET' ? answerProbe() : exchange.answer()).catch(() => exchange.cut());
    } catch {
      refuse(response, status.UNAVAILABLE, 'the connection is closing; nothing was done');
    }
  }
}
