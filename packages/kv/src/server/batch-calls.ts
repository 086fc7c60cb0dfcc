import type { ServerDuplexStream } from '@grpc/grpc-js';
import { ByteReader } from '@synod/kernel';
import { rightsOf } from '@synod/rpc/internal/server-parts';
import { status } from '@synod/rpc/internal/grpc/status';
import { batchedMethods, batchLimits, wireOf } from '../protocol/wire.js';
import { EtcdError, StatusError, statusOf } from '../protocol/errors.js';
import { isLocal, noBytes, pb, type Method } from '../protocol/protocol.js';
import { WriteOrder } from '../protocol/write-order.js';
import { decode, serveRequest, type Caller, type Port } from './serve-request.js';
import { EncodedTxn } from './sizes.js';
import { smallBytes, tinyBytes, type Account } from './turns.js';
import { memoryOf } from './unary-call.js';

/**
 * The limit on open calls in all batch streams of a port. It equals the port's highest limit on ordinary gRPC calls.
 */
const maxCalls = 65_536;
/** Buffered answers are sent as soon as they reach this size, so that a client on a slow link keeps receiving some. */
const responseBytes = 32 << 10;
/** The first byte of a `BatchRequest` that has a call. */
const callsTag = 0x0a;
/**
 * The methods that must reach the node in the order of their arrival, in addition to transactions that write. Lease
 * renewals are left out, because they must not wait, and their order does not matter.
 */
const writes: readonly Method[] = [
  'put',
  'deleteRange',
  'leaseGrant',
  'leaseRevoke',
  'lockJoin',
  'lockLeave',
  'increment',
];
const notInBatch = new StatusError(status.UNIMPLEMENTED, 'make this call by itself');
const nothingReserved = Promise.resolve(() => {});

type Call = pb.BatchRequest['calls'][number];
type Answer = pb.BatchResponse['answers'][number];

/**
 * Serves one stream of the batch service, whose messages each carry many calls. Writes must start in order, so a
 * large write waits here until memory is free. A read that is large, or would have to wait, is refused with
 * `notInBatch`, which tells the client to repeat it as an ordinary gRPC call.
 */
export class BatchCalls {
  readonly #port: Port;
  readonly #call: ServerDuplexStream<Buffer, pb.BatchResponse>;
  readonly #account: Account;
  readonly #reader: Caller;
  readonly #writer: Caller;
  #answers: Answer[] = [];
  #answerBytes = 0;
  /**
   * `#running` counts the calls whose answer has not been sent, and `#unread` those whose answer the client has not
   * read.
   */
  #running = 0;
  #unread = 0;
  #state: 'open' | 'ending' | 'ended' = 'open';
  #end = (): void => void this.#call.end();

  constructor(port: Port, call: ServerDuplexStream<Buffer, pb.BatchResponse>) {
    const memory = memoryOf(port, call);
    const rights = rightsOf(call);
    this.#port = port;
    this.#call = call;
    this.#account = memory.account();
    this.#reader = { rights, reserve: this.#reserveAtOnce };
    this.#writer = { rights, reserve: memory.reserve, order: new WriteOrder() };
    call.on('data', (message: Buffer) => this.#received(message));
    call.on('end', () => this.close());
    call.once('cancelled', () => {
      this.#state = 'ended';
      this.#addUnread(-this.#unread);
    });
  }

  /** Stops accepting calls, and ends the stream once all running calls are answered. */
  close(): void {
    if (this.#state === 'open') this.#state = 'ending';
    this.#flush();
  }

  readonly #reserveAtOnce: Caller['reserve'] = (measure, lane) => {
    const bytes = measure();
    if (bytes <= tinyBytes) return nothingReserved;
    if (lane === 'request' || bytes > smallBytes || this.#account.isPressed()) return Promise.reject(notInBatch);
    return Promise.resolve(this.#account.hold(bytes));
  };

  get #isFull(): boolean {
    const open = this.#running + this.#unread;
    return open > batchLimits.openCalls || (open > 0 && this.#port.batchedCalls >= maxCalls);
  }

  #received(message: Buffer): void {
    if (this.#state !== 'open') return;
    const calls = callsIn(message);
    if (!calls) {
      const limits = `${batchLimits.calls} calls and ${batchLimits.bytes} bytes`;
      const details = `a batch must be a BatchRequest with one call, or with at most ${limits}`;
      this.#end = () => void this.#call.emit('error', { code: status.INVALID_ARGUMENT, details });
      return this.close();
    }
    // With an empty batch, a client asks whether this server has batches.
    if (calls.length === 0) this.#write([], 0);
    for (const call of calls) this.#begin(call);
    if (this.#isFull) this.#call.pause();
  }

  #begin(call: Call): void {
    const { id } = call;
    const fail = (error: unknown): void => this.#answer({ id, response: noBytes, ...statusOf(error) });
    this.#addRunning(1);
    try {
      this.#serve(call).catch(fail);
    } catch (error) {
      fail(error);
    }
  }

  /** Runs one call of a batch and queues its answer. Throws synchronously if the call cannot begin. */
  #serve({ id, method: methodNumber, request: bytes }: Call): Promise<unknown> {
    const port = this.#port;
    const method = batchedMethods[methodNumber];
    if (!method || port.batchedCalls > maxCalls) throw notInBatch;
    const request = method === 'txn' ? new EncodedTxn(bytes) : decode(method, bytes);
    if (!port.hasMajority && !isLocal(method, request)) throw new EtcdError('noLeader');
    const isWrite = request instanceof EncodedTxn ? request.hasWrite : writes.includes(method);
    const caller = isWrite ? this.#writer : this.#reader;
    return serveRequest(port, caller, method, request, (result) => {
      const response = wireOf(method).responseSerialize(result);
      this.#answer({ id, response, code: status.OK, details: '' });
    });
  }

  #answer(answer: Answer): void {
    this.#answerBytes += answer.response.length;
    this.#answers.push(answer);
    if (this.#answers.length === 1) this.#flushSoon();
    if (this.#answerBytes >= responseBytes) this.#flush();
  }

  /** The answers of one block, or of one batch of reads, all come within one callback. */
  #flushSoon(): void {
    const { clock } = this.#port.node;
    if (clock.afterCallback) clock.afterCallback(this.#flush);
    else clock.soon(this.#flush);
  }

  readonly #flush = (): void => {
    const answers = this.#answers;
    const bytes = this.#answerBytes;
    this.#answers = [];
    this.#answerBytes = 0;
    this.#addRunning(-answers.length);
    if (answers.length > 0 && this.#state !== 'ended') this.#write(answers, bytes);
    if (this.#state !== 'ending' || this.#running > 0) return;
    this.#state = 'ended';
    this.#end();
  };

  #write(answers: Answer[], bytes: number): void {
    const count = Math.max(answers.length, 1);
    // Small answers add up to at most `responseBytes + smallBytes`. A bigger message must contain the large result of a
    // write, so it counts against the memory for large responses.
    const release = this.#account.hold(bytes, bytes > responseBytes + smallBytes ? 'large' : 'small');
    this.#addUnread(count);
    this.#call.write({ answers, lockCalls: this.#port.node.hasLockCalls(), increment: true }, () => {
      if (this.#call.cancelled) return;
      release();
      this.#addUnread(-count);
      if (!this.#isFull) this.#call.resume();
    });
  }

  #addRunning(count: number): void {
    this.#running += count;
    this.#port.batchedCalls += count;
  }

  #addUnread(count: number): void {
    this.#unread += count;
    this.#port.batchedCalls += count;
  }
}

/** Decodes the calls of a batch. Returns undefined if the message is malformed or exceeds `batchLimits`. */
function callsIn(message: Buffer): Call[] | undefined {
  try {
    // An oversized batch may hold only one call. Check that before decoding, because it could hold a million empty
    // calls.
    if (message.length > batchLimits.bytes && !isOneCall(message)) return undefined;
    const { calls } = pb.BatchService.batch.requestDeserialize(message);
    return calls.length > batchLimits.calls ? undefined : calls;
  } catch {
    return undefined;
  }
}

function isOneCall(message: Buffer): boolean {
  const reader = new ByteReader(message);
  if (reader.number() !== callsTag) return false;
  const length = reader.number();
  return reader.at + length === message.length;
}
