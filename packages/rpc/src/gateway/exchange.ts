import { STATUS_CODES, type IncomingHttpHeaders } from 'node:http';
import type { ClientHttp2Session, ClientHttp2Stream } from 'node:http2';
import type { Readable, Writable } from 'node:stream';
import type { DescMethod } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { prefixLength } from '../stream/unfinished-message.js';
import type { Budget } from './budget.js';
import { encodeRequest, JsonSplitter } from './request-json.js';
import { ResponseConverter, type JsonPart } from './response-json.js';

/** The parts of a request and of a response that HTTP/1.1 and HTTP/2 have in common. */
export type Request = Readable & { readonly headers: IncomingHttpHeaders; method?: string; url?: string };
export type Response = Writable & { statusCode: number; setHeader(name: string, value: string): unknown };

export interface Bounds {
  readonly requestBytes: number;
  readonly requests: Budget;
  readonly responses: Budget;
}

/** A single response is sent in chunks of about this size. */
const unaryChunkBytes = 64 << 10;
/** A line of a stream is one chunk up to this size, because some clients, such as etcd3gw, parse each chunk alone. */
const lineChunkBytes = 16 << 20;
/** A client that takes this long to read a chunk counts as stalled. */
const stalledMs = 1_000;
/**
 * The bytes that can arrive for an open call while nothing reads it: HTTP/2's window plus the buffer of Node's stream.
 */
const windowBytes = 80 << 10;

/** The HTTP status for each gRPC status. */
const httpStatus = [200, 408, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401];

/** Answers with etcd's error body. */
export function refuse(response: Response, code: status, message: string, http = httpStatus[code]!): void {
  response.statusCode = http;
  response.end(JSON.stringify({ error: message, code, message }));
}

/** Ends a stream with etcd's last line for an error. */
export function failStream(response: Response, code: status, message: string): void {
  const http = httpStatus[code]!;
  const error = { grpc_code: code, http_code: http, message, http_status: STATUS_CODES[http] };
  response.statusCode = http;
  response.end(`${JSON.stringify({ error })}\n`);
}

/** One HTTP request, and the gRPC call that serves it. */
export class Exchange {
  readonly #response: Response;
  readonly #method: DescMethod;
  readonly #bounds: Bounds;
  readonly #call: ClientHttp2Stream;
  readonly #over = new AbortController();
  /** The JSON that is not written yet. It is kept in buffers, which are outside the heap. */
  #chunk: Buffer[] = [];
  #chunkBytes = 0;
  /** Whether the client has got the beginning of a JSON object, but not its end. */
  #isInsideObject = false;
  /** Whether the HTTP response is closed or cut off. */
  #hasEnded = false;
  #status: [status, string] = [status.UNAVAILABLE, 'the call was interrupted, and its outcome is unknown'];

  /** Throws if the session is closed. */
  constructor(session: ClientHttp2Session, method: DescMethod, request: Request, response: Response, bounds: Bounds) {
    this.#response = response;
    this.#method = method;
    this.#bounds = bounds;
    const headers = {
      ':method': 'POST',
      ':path': `/${method.parent.typeName}/${method.name}`,
      'content-type': 'application/grpc',
      'grpc-timeout': request.headers['grpc-timeout'],
      hasleader: request.headers['grpc-metadata-hasleader'],
    };
    const readStatus = ({ 'grpc-status': code, 'grpc-message': text = '' }: IncomingHttpHeaders): void => {
      if (code !== undefined) this.#status = [Number(code), decodeURIComponent(String(text))];
    };
    this.#call = session.request(headers, { signal: this.#over.signal });
    this.#call
      .on('response', readStatus)
      .on('trailers', readStatus)
      .on('error', () => {});
    response.once('close', () => this.#end());
    this.#forward(request)
      .catch((error: Error) => {
        this.#status = [status.INVALID_ARGUMENT, `the request cannot be decoded: ${error.message.slice(0, 300)}`];
        this.#over.abort();
      })
      .finally(() => {
        bounds.requests.release(this);
        request.resume();
      });
  }

  /** Sends what the call returns, as fast as the client reads it. Throws if the response must be cut off. */
  answer(): Promise<void> {
    return this.#method.methodKind === 'unary' ? this.#answerUnary() : this.#answerStream();
  }

  /**
   * Reads the result of a gRPC health check. If the call fails, it sends the error to the HTTP client and resolves to
   * undefined.
   */
  async health(): Promise<'serving' | 'not serving' | undefined> {
    let json = '';
    for await (const { text } of this.#results()) json += text;
    if (this.#status[0] !== status.OK) return void refuse(this.#response, ...this.#status);
    return (JSON.parse(json) as { status?: string }).status === 'SERVING' ? 'serving' : 'not serving';
  }

  cut(): void {
    this.#response.destroy(new Error('the call was cut off'));
    this.#end();
  }

  #end(): void {
    this.#hasEnded = true;
    this.#over.abort();
    this.#bounds.responses.release(this);
  }

  async #answerUnary(): Promise<void> {
    for await (const { text, isLast } of this.#results()) {
      this.#append(text);
      // The last part is held back until the call's status is known, so that a failed call never looks complete.
      if (isLast || this.#chunkBytes < unaryChunkBytes) continue;
      this.#isInsideObject = true;
      await this.#flush();
    }
    const [code, message] = this.#status;
    if (code === status.OK) return void this.#response.end(this.#takeChunk());
    this.#abandonObject();
    refuse(this.#response, code, message);
  }

  /** Sends one line for each message. */
  async #answerStream(): Promise<void> {
    let opening = '{"result":';
    for await (const { text, isLast } of this.#results()) {
      this.#append(isLast ? `${opening}${text}}\n` : `${opening}${text}`);
      opening = isLast ? '{"result":' : '';
      if (!isLast && this.#chunkBytes < lineChunkBytes) continue;
      this.#isInsideObject = !isLast;
      await this.#flush();
    }
    const [code, message] = this.#status;
    this.#abandonObject();
    if (code === status.OK) return void this.#response.end();
    failStream(this.#response, code, message);
  }

  /** Drops an incomplete object. Throws if a part of it has been sent, because nothing valid can follow that. */
  #abandonObject(): void {
    if (this.#isInsideObject) throw new Error('the call ended in the middle of a response');
    this.#chunk = [];
    this.#bounds.responses.release(this);
  }

  #append(text: string): void {
    const bytes = Buffer.from(text);
    this.#chunk.push(bytes);
    this.#chunkBytes += bytes.length;
    this.#hold(this.#chunkBytes);
  }

  #takeChunk(): Buffer {
    const chunk = this.#chunk.length === 1 ? this.#chunk[0]! : Buffer.concat(this.#chunk);
    this.#chunk = [];
    this.#chunkBytes = 0;
    return chunk;
  }

  /** Writes the chunk, and waits until the client has taken it. */
  async #flush(): Promise<void> {
    const bytes = this.#chunkBytes;
    const countCall = (): void => this.#hold(bytes + (this.#call.closed ? this.#call.readableLength : windowBytes));
    const stalled = setTimeout(countCall, stalledMs).unref();
    await new Promise((resolve) => this.#response.write(this.#takeChunk(), resolve));
    clearTimeout(stalled);
    this.#bounds.responses.release(this);
  }

  #hold(bytes: number): void {
    if (!this.#hasEnded) this.#bounds.responses.hold(this, bytes);
  }

  async #forward(request: Request): Promise<void> {
    const { requests, requestBytes } = this.#bounds;
    const isStream = this.#method.methodKind === 'bidi_streaming';
    const splitter = new JsonSplitter();
    // A unary request is sent only when the body has ended, so that a body which is refused has no effect.
    let only = '';
    for await (const piece of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      if (this.#call.destroyed) return;
      for (const text of splitter.take(piece)) {
        if (only) throw new Error('it holds more than one JSON object');
        if (isStream) await this.#send(text);
        else only = text;
      }
      const bytes = splitter.bytes + only.length;
      if (bytes > requestBytes) throw new Error(`it is longer than ${requestBytes} bytes`);
      if (bytes > 0) requests.hold(this, bytes);
    }
    if (splitter.bytes > 0) throw new Error('its JSON is incomplete');
    if (!isStream) await this.#send(only || '{}');
    this.#call.end();
  }

  async #send(text: string): Promise<void> {
    const message = Buffer.concat([Buffer.alloc(prefixLength), encodeRequest(this.#method.input, text)]);
    message.writeUInt32BE(message.length - prefixLength, 1);
    this.#bounds.requests.hold(this, text.length);
    await new Promise((resolve) => this.#call.write(message, resolve));
    this.#bounds.requests.release(this);
  }

  /** Yields the JSON of the call's responses. Once it has ended, `#status` holds the status of the call. */
  async *#results(): AsyncGenerator<JsonPart> {
    const converter = new ResponseConverter(this.#method.output);
    try {
      for await (const piece of this.#call as AsyncIterable<Buffer>) yield* converter.take(piece);
    } catch (error) {
      // Responses may be missing, so this must not look like a success.
      if (this.#status[0] === status.OK) throw error;
    }
  }
}
