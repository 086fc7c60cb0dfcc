import { status, type ServerDuplexStream } from '@grpc/grpc-js';
import { ByteReader } from '@synod/kernel';
import { rightsOf } from '@synod/rpc/server';
import { batchedMethods, batchLimits, wireOf } from '../wire.js';
import { EtcdError, StatusError, statusOf } from '../errors.js';
import { isLocal, noBytes, pb, type Method } from '../protocol.js';
import { WriteOrder } from '../write-order.js';
import { decode, serveRequest, type Caller, type Port } from './serve-request.js';
import { EncodedTxn } from './sizes.js';
import { smallBytes, tinyBytes, type Account } from './turns.js';
import { memoryOf } from './unary-call.js';

/** The open calls of all streams of a port, as many as it takes of etcd's own. */
const maxCalls = 65_536;
/** A response is sent at this size, so that a slow link keeps delivering answers. */
const responseBytes = 32 << 10;
/** The first byte of a `BatchRequest` that has a call. */
const callsTag = 0x0a;
/** Beside transactions. A renewal is left out, because it must not wait and its order does not matter. */
const writes: readonly Method[] = ['put', 'deleteRange', 'leaseGrant', 'leaseRevoke'];
const notInBatch = new StatusError(status.UNIMPLEMENTED, 'make this call by itself');
const nothingReserved = Promise.resolve(() => {});

type Answer = pb.BatchResponse['answers'][number];

/**
 * Serves one batched stream. Its writes take effect in their order, so one that is large waits here for its memory. A read
 * that is large, or would have to wait, is sent back to etcd's method.
 */
export class BatchCalls {
  readonly #port: Port;
  readonly #call: ServerDuplexStream<Buffer, pb.BatchResponse>;
  readonly #account: Account;
  readonly #reader: Caller;
  readonly #writer: Caller;
  #answers: Answer[] = [];
  #answerBytes = 0;
  /** The calls that have no answer yet, and those whose answer the client has not read. */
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
      this.#count(0, -this.#unread);
    });
  }

  /** Begins no more calls, and ends the stream once the others are answered. */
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
    if (calls.length === 0) this.#write([], 0);
    for (const call of calls) this.#begin(call);
    if (this.#isFull) this.#call.pause();
  }

  #begin({ id, method: number, request: bytes }: pb.BatchRequest['calls'][number]): void {
    const [port, method] = [this.#port, batchedMethods[number]];
    const fail = (error: unknown): void => this.#answer({ id, response: noBytes, ...statusOf(error) });
    this.#count(1, 0);
    try {
      if (!method || port.batchedCalls > maxCalls) throw notInBatch;
      const request = method === 'txn' ? new EncodedTxn(bytes) : decode(method, bytes);
      if (!port.hasMajority && !isLocal(method, request)) throw new EtcdError('noLeader');
      const isWrite = request instanceof EncodedTxn ? request.hasWrite : writes.includes(method);
      serveRequest(port, isWrite ? this.#writer : this.#reader, method, request, (response) =>
        this.#answer({ id, response: wireOf(method).responseSerialize(response), code: status.OK, details: '' }),
      ).catch(fail);
    } catch (error) {
      fail(error);
    }
  }

  #answer(answer: Answer): void {
    this.#answerBytes += answer.response.length;
    if (this.#answers.push(answer) === 1) this.#port.node.clock.soon(this.#flush);
    if (this.#answerBytes >= responseBytes) this.#flush();
  }

  readonly #flush = (): void => {
    const [answers, bytes] = [this.#answers, this.#answerBytes];
    [this.#answers, this.#answerBytes] = [[], 0];
    this.#count(-answers.length, 0);
    if (answers.length > 0 && this.#state !== 'ended') this.#write(answers, bytes);
    if (this.#state !== 'ending' || this.#running > 0) return;
    this.#state = 'ended';
    this.#end();
  };

  #write(answers: Answer[], bytes: number): void {
    const count = Math.max(answers.length, 1);
    // Only the result of a write can be larger than the small answers of one message.
    const release = this.#account.hold(bytes, bytes > responseBytes + smallBytes ? 'large' : 'small');
    this.#count(0, count);
    this.#call.write({ answers }, () => {
      if (this.#call.cancelled) return;
      release();
      this.#count(0, -count);
      if (!this.#isFull) this.#call.resume();
    });
  }

  #count(running: number, unread: number): void {
    this.#running += running;
    this.#unread += unread;
    this.#port.batchedCalls += running + unread;
  }
}

/** Undefined if the message is no batch within the limits. */
function callsIn(message: Buffer): pb.BatchRequest['calls'] | undefined {
  try {
    // A large message is looked at before it is decoded, because it could hold a million empty calls.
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
