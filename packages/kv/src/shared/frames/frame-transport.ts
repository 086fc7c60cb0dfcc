import type { Socket } from 'node:net';
import { ChurnMap, Fifo, SynodError } from '@synod/kernel';
import { connectTo, type LocalSocket } from '@synod/rpc/internal/connection/local-socket';
import { status } from '@synod/rpc/internal/grpc/status';
import { errorOf, type Stream, type StreamListener, type UnaryOptions } from '../../client/remote/transport.js';
import { after, realClock } from '../../common/clock.js';
import { EtcdError } from '../../protocol/errors.js';
import { isLocal, isRead, type Method, type Request, type Response } from '../../protocol/protocol.js';
import { wireOf } from '../../protocol/wire.js';
import {
  FrameReader,
  kinds,
  MalformedFrame,
  maxRequestBytes,
  noPayload,
  sendFrame,
  weightOf,
  wholeConnection,
  windowBytes,
  type Frame,
} from './frames.js';

/** The numbers of calls have 32 bits. After the last they begin again. */
const lastCallId = 2 ** 32 - 1;

interface OpenCall {
  readonly id: number;
  readonly listener: StreamListener;
  /** Whether the call changes nothing, so that every failure is definite. */
  readonly readOnly: boolean;
  /** The requests that wait for credit, and then the end of the requests. */
  readonly unsent: Fifo<Buffer | 'end'>;
  /** The weight of the requests that were sent, and for which the server has given no credit. */
  sentWeight: number;
}

/** Why calls end without a status of their own. */
interface Ending {
  readonly code: status;
  readonly details: string;
  readonly cancelled: boolean;
  readonly isUnread: boolean;
}

const dropped: Ending = { code: status.UNAVAILABLE, details: 'Connection dropped', cancelled: false, isUnread: false };
const cancelled: Ending = { code: status.CANCELLED, details: 'Cancelled on client', cancelled: true, isUnread: false };
const timedOut: Ending = { ...dropped, code: status.DEADLINE_EXCEEDED, details: 'Deadline exceeded' };

/** A client's connection to the socket `frames` (see `frames.ts`). It never connects again. */
export class FrameTransport {
  /** Resolves when the server has greeted, or with false when the connection has ended without that. */
  readonly isAccepted: Promise<boolean>;
  readonly #socket: Socket;
  readonly #calls = new ChurnMap<number, OpenCall>();
  #accept: (isAccepted: boolean) => void = () => {};
  #lastId = 0;
  #ending = dropped;

  constructor(socket: LocalSocket) {
    this.isAccepted = new Promise((resolve) => (this.#accept = resolve));
    // A limit on responses would report a write that has happened as refused.
    const reader = new FrameReader(2 ** 31 - 1, (frame) => this.#received(frame));
    this.#socket = connectTo(socket);
    this.#socket.on('data', (chunk: Buffer) => {
      try {
        reader.push(chunk);
      } catch (error) {
        if (!(error instanceof MalformedFrame)) throw error;
        this.#socket.destroy();
      }
    });
    this.#socket.on('close', () => {
      this.#accept(false);
      for (const call of [...this.#calls.values()]) this.#fail(call, this.#ending);
    });
  }

  /** Whether it can take no further call. */
  get hasEnded(): boolean {
    return !this.#socket.writable;
  }

  unary<M extends Method>(method: M, request: Request<M>, options: UnaryOptions): Promise<Response<M>> {
    const { signal, timeoutMs, onBegin } = options;
    const wire = wireOf(method);
    const readOnly = isRead(method, request);
    return new Promise((resolve, reject) => {
      const encoded = wire.requestSerialize(request);
      let response: Buffer | undefined;
      const received = (message: Buffer): void => {
        onBegin?.();
        response = message;
      };
      const ended = (error: SynodError | undefined): void => {
        cancelTimer();
        signal?.removeEventListener('abort', abort);
        if (error) return reject(error);
        try {
          resolve(wire.responseDeserialize(response!));
        } catch (cause) {
          reject(new SynodError('unavailable', 'the response cannot be decoded', { definite: readOnly, cause }));
        }
      };
      const call = this.#open(wire.path, !isLocal(method, request), { received, ended }, readOnly);
      const abort = (): void => this.#giveUp(call, cancelled);
      const cancelTimer = after(realClock, timeoutMs, () => this.#giveUp(call, timedOut));
      signal?.addEventListener('abort', abort);
      this.#write(call, encoded);
    });
  }

  async open(path: string, listener: StreamListener): Promise<Stream> {
    const call = this.#open(path, true, listener, false);
    return {
      write: (message) => this.#write(call, message),
      end: () => this.#write(call, 'end'),
      cancel: () => this.#cancel(call),
    };
  }

  setIdle(isIdle: boolean): void {
    if (isIdle) this.#socket.unref();
    else this.#socket.ref();
  }

  close(): void {
    this.#ending = cancelled;
    this.#socket.destroy();
  }

  #open(path: string, needsLeader: boolean, listener: StreamListener, readOnly: boolean): OpenCall {
    if (this.hasEnded) throw new SynodError('unavailable', 'the connection has closed');
    const call = { id: this.#nextId(), listener, readOnly, unsent: new Fifo<Buffer | 'end'>(), sentWeight: 0 };
    this.#calls.set(call.id, call);
    this.#send(kinds.open, call, Buffer.concat([Buffer.of(Number(needsLeader)), Buffer.from(path)]));
    return call;
  }

  /** Skips the numbers of calls that are still open, such as a watch. */
  #nextId(): number {
    do {
      this.#lastId = (this.#lastId % lastCallId) + 1;
    } while (this.#calls.get(this.#lastId));
    return this.#lastId;
  }

  #write(call: OpenCall, request: Buffer | 'end'): void {
    if (!this.#calls.get(call.id)) return;
    // The server would take such a frame for damage, and close the connection with all its calls.
    if (request !== 'end' && request.length > maxRequestBytes) {
      this.#cancel(call);
      return call.listener.ended(new EtcdError('tooLarge', 'unknown'));
    }
    call.unsent.push(request);
    this.#sendUnsent(call);
  }

  #sendUnsent(call: OpenCall): void {
    while (call.sentWeight < windowBytes) {
      const request = call.unsent.shift();
      if (request === undefined) return;
      if (request === 'end') return this.#send(kinds.end, call, noPayload);
      call.sentWeight += weightOf(request);
      this.#send(kinds.message, call, request);
    }
  }

  #cancel(call: OpenCall): void {
    if (this.#calls.delete(call.id)) this.#send(kinds.cancel, call, noPayload);
  }

  #giveUp(call: OpenCall, ending: Ending): void {
    this.#cancel(call);
    this.#fail(call, ending);
  }

  #fail(call: OpenCall, { code, details, ...stream }: Ending): void {
    this.#calls.delete(call.id);
    call.listener.ended(errorOf({ code, details }, call.readOnly, stream));
  }

  #send(kind: number, { id }: OpenCall, payload: Buffer): void {
    sendFrame(this.#socket, { kind, call: id, payload });
  }

  #received({ kind, call: id, payload }: Frame): void {
    if (this.#socket.destroyed) return;
    // A frame may cross the cancellation of its call, and is then dropped.
    const call = this.#calls.get(id);
    if (kind === kinds.hello) {
      this.#accept(true);
    } else if (kind === kinds.message) {
      call?.listener.received(payload);
    } else if (kind === kinds.credit && payload.length === 4) {
      if (call) this.#credited(call, payload.readUInt32BE(0));
    } else if (kind === kinds.status && payload.length > 0) {
      if (call) this.#finished(call, payload.readUInt8(0), payload.toString('utf8', 1));
    } else if (kind === kinds.refusal) {
      this.#refused(id, { ...dropped, details: payload.toString(), isUnread: true });
    } else {
      throw new MalformedFrame(`the server has sent a malformed frame of kind ${kind}`);
    }
  }

  #credited(call: OpenCall, weight: number): void {
    call.sentWeight -= weight;
    this.#sendUnsent(call);
  }

  #finished(call: OpenCall, code: status, details: string): void {
    this.#calls.delete(call.id);
    call.listener.ended(code === status.OK ? undefined : errorOf({ code, details }, call.readOnly));
  }

  #refused(id: number, ending: Ending): void {
    const call = this.#calls.get(id);
    if (call) this.#fail(call, ending);
    if (id !== wholeConnection) return;
    this.#ending = ending;
    this.#socket.destroy();
  }
}
