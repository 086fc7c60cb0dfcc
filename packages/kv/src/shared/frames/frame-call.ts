import { EventEmitter } from 'node:events';
import type { MethodDefinition } from '@grpc/grpc-js';
import { Fifo } from '@synod/kernel';
import { status } from '@synod/rpc/internal/grpc/status';
import { kinds, MalformedFrame, maxRequestBytes, weightOf, windowBytes, type Frame } from './frames.js';

interface Status {
  readonly code: status;
  readonly details: string;
}

/** A method of a gRPC service that has one request and one response, or streams both. */
export interface ServedMethod {
  readonly wire: MethodDefinition<unknown, unknown>;
  readonly handle: (call: FrameCall, respond: (error: Status | null, response?: unknown) => void) => void;
}

/** A call uses its connection through this interface. */
export interface CallConnection {
  send(frame: Frame, onWritten?: () => void): void;
  /** The call has sent its status, or was cancelled. */
  forget(call: FrameCall): void;
  /** The call's waiting requests have grown by this weight, or shrunk if it is negative. */
  hold(weight: number): void;
}

const ok: Status = { code: status.OK, details: '' };

/**
 * The server's end of one call. To a handler it looks like a call of grpc-js: it emits `data` and `end`, fails when the
 * handler emits `error`, and emits `cancelled` at its end, whatever has ended it.
 */
export class FrameCall extends EventEmitter {
  readonly id: number;
  /** The calls of one connection share a part of the server's memory (see `Turns`). */
  readonly connection: CallConnection;
  readonly metadata: { get(key: string): string[] };
  /** The request of a call that has only one. */
  request: unknown;
  cancelled = false;
  readonly #method: ServedMethod;
  /** The requests that wait while the handler has paused the call, and then the end of the requests. */
  readonly #waiting = new Fifo<Buffer | 'end'>();
  /** The weight of those requests, and that of the ones which the handler has got without a credit for the client. */
  #waitingWeight = 0;
  #takenWeight = 0;
  #isPaused = false;
  #hasAllRequests = false;
  #hasEnded = false;

  constructor(id: number, connection: CallConnection, method: ServedMethod, needsLeader: boolean) {
    super();
    this.id = id;
    this.connection = connection;
    this.metadata = { get: (key) => (key === 'hasleader' && needsLeader ? ['true'] : []) };
    this.#method = method;
    this.on('error', (error: Status) => this.#finish(error));
  }

  /** Starts the handler of a stream. That of a single request starts when the request arrives. */
  begin(): void {
    if (this.#method.wire.requestStream) this.#method.handle(this, this.#respond);
  }

  /** Takes a request, or the end of them. Throws if the client breaks the protocol, or a request cannot be decoded. */
  received(request: Buffer | 'end'): void {
    if (this.#hasEnded) return;
    if (this.#hasAllRequests) throw new MalformedFrame('a frame follows the last request of its call');
    const { wire, handle } = this.#method;
    this.#hasAllRequests = request === 'end' || !wire.requestStream;
    if (!wire.requestStream) {
      if (request === 'end') throw new MalformedFrame('a call ends without its request');
      this.request = this.#decode(request);
      return handle(this, this.#respond);
    }
    this.#waiting.push(request);
    if (request !== 'end') this.#addWaiting(weightOf(request));
    if (this.#waitingWeight > 2 * windowBytes + maxRequestBytes) throw new MalformedFrame('a call exceeds its window');
    this.#deliver();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#deliver();
  }

  write(response: unknown, onWritten?: () => void): void {
    if (this.#hasEnded) return;
    const payload = this.#method.wire.responseSerialize(response);
    this.connection.send({ kind: kinds.message, call: this.id, payload }, () => {
      if (!this.cancelled) onWritten?.();
    });
  }

  end(): void {
    this.#finish(ok);
  }

  /** Ends the call without a word to the client, and lets the handler release what the call holds. */
  cancel(): void {
    if (this.cancelled) return;
    this.cancelled = true;
    this.#hasEnded = true;
    this.#addWaiting(-this.#waitingWeight);
    this.connection.forget(this);
    this.emit('cancelled');
  }

  readonly #respond = (error: Status | null, response?: unknown): void => {
    if (!error) this.write(response);
    this.#finish(error ?? ok);
  };

  #finish({ code, details }: Status): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    const payload = Buffer.concat([Buffer.of(code), Buffer.from(details)]);
    // The responses count against the server's memory until the client has taken them.
    this.connection.send({ kind: kinds.status, call: this.id, payload }, () => this.cancel());
  }

  #deliver(): void {
    while (!this.#isPaused && !this.#hasEnded) {
      const request = this.#waiting.shift();
      if (request === undefined) return;
      if (request === 'end') return void this.emit('end');
      this.#addWaiting(-weightOf(request));
      this.#credit(weightOf(request));
      this.emit('data', this.#decode(request));
    }
  }

  #decode(request: Buffer): unknown {
    try {
      return this.#method.wire.requestDeserialize(request);
    } catch (cause) {
      throw new MalformedFrame('a request cannot be decoded', { cause });
    }
  }

  #addWaiting(weight: number): void {
    this.#waitingWeight += weight;
    this.connection.hold(weight);
  }

  #credit(weight: number): void {
    this.#takenWeight += weight;
    if (this.#takenWeight < windowBytes / 2) return;
    const payload = Buffer.alloc(4);
    payload.writeUInt32BE(this.#takenWeight);
    this.#takenWeight = 0;
    this.connection.send({ kind: kinds.credit, call: this.id, payload });
  }
}
