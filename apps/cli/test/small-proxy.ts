import { once } from 'node:events';
import {
  connect,
  constants,
  createServer,
  type ClientHttp2Session,
  type Http2Session,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo } from 'node:net';

/** Describes the HTTP answer that the proxy gives in place of the server's response. */
export interface Fault {
  readonly status: number;
  /** The paths that get this answer. Default: all. */
  readonly paths?: RegExp;
  /** The server runs the request, and the proxy replaces its response. Default: the server gets nothing. */
  readonly isAfterServer?: boolean;
}

/** An HTTP/2 proxy in front of one server, which can be made to answer by itself. */
export class SmallProxy {
  fault: Fault | undefined;
  /** Once the proxy has given this many answers of its own, it leaves the requests that a fault concerns unanswered. */
  mostAnswers = Infinity;
  /** The paths of the requests that were passed on, and of those that the proxy has answered. */
  readonly passed: string[] = [];
  readonly answered: string[] = [];
  /** How many connections the proxy has accepted. */
  connections = 0;
  readonly #server = createServer();
  readonly #sessions = new Set<Http2Session>();
  readonly #upstream: ClientHttp2Session;

  private constructor(target: string) {
    this.#upstream = connect(`http://${target}`).on('error', () => {});
    this.#server.on('session', (session) => {
      this.connections++;
      this.#sessions.add(session);
    });
    this.#server.on('stream', (stream: ServerHttp2Stream, headers) => this.#serve(stream, headers));
  }

  static async before(target: string): Promise<SmallProxy> {
    const proxy = new SmallProxy(target);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Drops the connections of all clients, as a restart does. */
  dropConnections(): void {
    for (const session of this.#sessions) session.destroy();
    this.#sessions.clear();
  }

  close(): void {
    this.dropConnections();
    this.#upstream.destroy();
    this.#server.close();
  }

  #serve(near: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    near.on('error', () => {});
    const path = headers[':path']!;
    const isFaulty = this.fault?.paths?.test(path) ?? true;
    const fault = isFaulty ? this.fault : undefined;
    if (fault && !fault.isAfterServer) return this.#answer(near, path, fault);
    this.passed.push(path);
    const far = this.#upstream.request(headers).on('error', () => {});
    near.on('close', () => far.close(constants.NGHTTP2_CANCEL));
    near.pipe(far);
    far.on('response', (response, flags) => {
      if (near.closed || near.destroyed) return;
      if (fault) return this.#answer(near, path, fault);
      if (flags & constants.NGHTTP2_FLAG_END_STREAM) return near.respond(response, { endStream: true });
      let trailers: IncomingHttpHeaders = {};
      far.on('trailers', (received: IncomingHttpHeaders) => (trailers = received));
      near.on('wantTrailers', () => near.sendTrailers(trailers));
      near.respond(response, { waitForTrailers: true });
      far.pipe(near);
    });
  }

  #answer(near: ServerHttp2Stream, path: string, { status }: Fault): void {
    if (this.answered.length >= this.mostAnswers) return;
    this.answered.push(path);
    near.respond({ ':status': status, 'content-type': 'text/html' });
    near.end('<html>a page of the proxy</html>');
  }
}
