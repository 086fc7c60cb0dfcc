import type { ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import { SequenceMap, SynodError } from '@synod/kernel';
import { alreadyEncoded, unencodable } from '../encoding/encode-request.js';
import { inPages } from '../encoding/pages.js';
import type { Connection } from '../connection/connection.js';
import { asSynodError, fromServiceError } from '../errors/wire-errors.js';
import { readFast, writeFast } from '../stream/fast-path.js';
import type { SessionResponse, SessionWire } from './session-wire.js';

/**
 * A stream of operations to one server. The operations that are submitted in one turn of the event loop are sent
 * together.
 */
export interface Session<Command, Result> {
  /**
   * `done` is called once, with the result or a `SynodError`, and synchronously if the command is invalid. If the
   * session ends before the answer, `done` gets the error that ended it, which is definite only if the command was
   * never sent.
   */
  submit(command: Command, done: (result: Result | SynodError) => void): Submission;
  /** Sends what was submitted, waits for the answers that are due, then ends. */
  close(): void;
}

export interface Submission {
  /** Abandons the command, so that `done` is not called. Returns true if it was not sent, and so never will be. */
  withdraw(): boolean;
}

export interface SessionOptions {
  /** How long to wait before connecting, in milliseconds. Commands that are submitted meanwhile wait too. Default 0. */
  readonly delayMs?: number;
  /** The server has accepted the stream. */
  readonly onOpen?: () => void;
  /** The session is over. Called once, before its unanswered operations fail. */
  readonly onEnd?: () => void;
}

/**
 * A session over gRPC. It writes nothing until the server has accepted the stream, so earlier failures are definite.
 */
export class SessionStream<Command, Result, Request, Answer> implements Session<Command, Result> {
  readonly #connection: Connection;
  readonly #wire: SessionWire<Command, Result, Request, Answer>;
  readonly #options: SessionOptions;
  #call: ClientDuplexStream<Buffer, SessionResponse<Answer>> | undefined;
  #unsent: PendingItem<Result, Request>[] = [];
  #withdrawn: bigint[] = [];
  readonly #sent = new SequenceMap<PendingItem<Result, Request>>();
  readonly #withdrawItem = (number: number): void => this.#withdraw(number);
  #lastNumber = 0;
  #open = false;
  #flushing = false;
  /** The error for new commands, once the session is closed or has ended. */
  #refusal: SynodError | undefined;
  #ended = false;

  constructor(connection: Connection, wire: SessionWire<Command, Result, Request, Answer>, options: SessionOptions) {
    this.#connection = connection;
    this.#wire = wire;
    this.#options = options;
    setTimeout(() => this.#start(), options.delayMs ?? 0);
  }

  submit(command: Command, done: (result: Result | SynodError) => void): Submission {
    const item = new PendingItem<Result, Request>(done, this.#withdrawItem);
    const request = this.#refusal ?? this.#write(command);
    if (request instanceof SynodError) {
      item.finish(request);
    } else {
      item.request = request;
      this.#unsent.push(item);
      this.#flushSoon();
    }
    return item;
  }

  close(): void {
    this.#refusal ??= new SynodError('unavailable', 'the session is closed');
    this.#flushSoon();
  }

  #start(): void {
    this.#connection.duplex({ ...this.#wire.method, requestSerialize: alreadyEncoded }).then(
      (call) => this.#listen(call),
      (error: unknown) => this.#finish(asSynodError(error)),
    );
  }

  #listen(call: ClientDuplexStream<Buffer, SessionResponse<Answer>>): void {
    this.#call = call;
    const delivery = this.#connection.follow(call, this.#wire.method.path);
    call.on('metadata', () => {
      if (delivery.hasHttpAnswer) return;
      readFast(call, this.#wire.method.responseDeserialize);
      writeFast(call, alreadyEncoded);
      this.#open = true;
      this.#options.onOpen?.();
      this.#flush();
    });
    call.on('data', ({ results }: SessionResponse<Answer>) => {
      for (const { number, result } of results) this.#sent.take(number)?.finish(this.#wire.read(result));
      if (this.#refusal) this.#flushSoon();
    });
    call.on('error', (error: ServiceError) => {
      const isUnread = delivery.isUnread(error);
      const failure = fromServiceError(error, { readOnly: false, cancelled: this.#connection.closed, isUnread });
      // An HTTP answer says nothing about the commands, none of which was sent. They may go to another server.
      if (delivery.hasHttpAnswer) this.#finish(new SynodError('unavailable', failure.message, { cause: error }));
      else this.#finish(failure);
    });
    call.on('end', () => this.#finish(new SynodError('unavailable', 'the server ended the session')));
  }

  #write(command: Command): Request | SynodError {
    try {
      return this.#wire.write(command);
    } catch (error) {
      return unencodable(error);
    }
  }

  /** Forgets a sent operation. A silent server never answers, so it would otherwise be kept for ever. */
  #withdraw(number: number): void {
    this.#sent.take(number);
    this.#withdrawn.push(BigInt(number));
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    setImmediate(() => this.#flush());
  }

  #flush(): void {
    this.#flushing = false;
    if (!this.#open || !this.#call || this.#ended) return;
    const waiting = this.#unsent;
    this.#unsent = [];
    const { items, frames } = this.#encodeValid(waiting);
    for (const item of items) {
      item.markSent(++this.#lastNumber);
      this.#sent.add(this.#lastNumber, item);
    }
    for (const frame of frames) this.#call.write(frame);
    if (this.#withdrawn.length > 0 && this.#wire.stops)
      this.#call.write(this.#wire.method.requestSerialize({ items: [], withdrawn: this.#withdrawn }));
    this.#withdrawn = [];
    if (this.#refusal && this.#sent.size === 0) this.#call.end();
  }

  /**
   * Encodes the waiting items, and fails only those that cannot be encoded. It tries the items one by one only if the
   * whole batch cannot be encoded.
   */
  #encodeValid(waiting: readonly PendingItem<Result, Request>[]): EncodedItems<Result, Request> {
    try {
      return this.#encode(waiting);
    } catch {
      for (const item of waiting) this.#failIfUnencodable(item);
      return this.#encode(waiting);
    }
  }

  #failIfUnencodable(item: PendingItem<Result, Request>): void {
    try {
      this.#encode([item]);
    } catch (error) {
      item.finish(unencodable(error));
    }
  }

  /** Encodes the items that are still wanted, and gives them the next numbers in the frames. It changes no state. */
  #encode(waiting: readonly PendingItem<Result, Request>[]): EncodedItems<Result, Request> {
    const items = waiting.filter((item) => item.isWanted);
    const numbered = items.map(({ request }, place) => ({ number: this.#lastNumber + 1 + place, request: request! }));
    const pages = inPages(numbered, ({ request }) => this.#wire.sizeOf(request));
    return { items, frames: pages.map((page) => this.#wire.method.requestSerialize({ items: page, withdrawn: [] })) };
  }

  #finish(error: SynodError): void {
    if (this.#ended) return;
    this.#ended = true;
    const { code, message } = error;
    const neverSent = new SynodError(code, message, { definite: true, cause: error });
    this.#refusal = neverSent;
    this.#options.onEnd?.();
    const unknown = new SynodError(code, message, { definite: false, cause: error });
    for (const item of this.#sent.values()) item.finish(unknown);
    for (const item of this.#unsent) item.finish(neverSent);
    this.#sent.clear();
    this.#unsent = [];
  }
}

interface EncodedItems<Result, Request> {
  readonly items: readonly PendingItem<Result, Request>[];
  readonly frames: readonly Buffer[];
}

/** One operation on its way through a session. */
class PendingItem<Result, Request> implements Submission {
  request: Request | undefined;
  #done: ((result: Result | SynodError) => void) | undefined;
  readonly #withdraw: (number: number) => void;
  /** 0 until it is sent. */
  #number = 0;

  constructor(done: (result: Result | SynodError) => void, withdraw: (number: number) => void) {
    this.#done = done;
    this.#withdraw = withdraw;
  }

  /** False once it has finished or was withdrawn. */
  get isWanted(): boolean {
    return this.#done !== undefined;
  }

  markSent(number: number): void {
    this.#number = number;
  }

  finish(result: Result | SynodError): void {
    const done = this.#done;
    this.#done = undefined;
    done?.(result);
  }

  withdraw(): boolean {
    if (this.#done && this.#number > 0) this.#withdraw(this.#number);
    this.#done = undefined;
    return this.#number === 0;
  }
}
