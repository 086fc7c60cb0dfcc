// The client's end of Synod's batches (proto/synod/kv/v1/batch_service.proto).
import { ChurnMap, type SynodError } from '@synod/kernel';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { status } from '@synod/rpc/internal/grpc/status';
import { after, type KvClock } from '../../common/clock.js';
import { pb } from '../../protocol/protocol.js';
import { batchedMethods, batchLimits, wireOf } from '../../protocol/wire.js';
import { ClientStream, type StreamContext } from './client-stream.js';
import type { PendingCall } from './pending-call.js';
import { errorOf } from './transport.js';

/**
 * The size and age at which a stream is replaced. To a proxy a stream is one request, and it resets one that is too
 * large or too long: nginx at 1 MiB or a quiet minute, others after some seconds. The writes in flight would then have
 * an unknown outcome, so a stream stays below both. It takes calls for `ms` from its first one, and waits `unusedMs` for
 * that. The wait is longer, because a first write needs the server's answer, however slow the link is.
 */
const streamLimits = { bytes: 1_000_000, ms: 2_000, unusedMs: 5_000 };
/** The most that a call adds to its request on the wire. */
const callOverheadBytes = 32;
/** A larger request gets a message of its own, and a larger read a gRPC call of its own. */
const smallRequestBytes = batchLimits.bytes / 4;
/** A range with a higher limit gets a gRPC call of its own, so that others do not wait behind its response. */
const maxRangeKeys = 512;
/**
 * How long to wait before trying batches on a server again. One that has refused them may be upgraded, and one that has
 * failed may be back soon.
 */
const askAgainMs = { afterRefusal: 60_000, afterFailure: 5_000 };

/** The calls that a server takes beyond etcd's. */
export type OfferedCalls = Omit<pb.BatchResponse, 'answers'>;

/** Tracks whether the server of one connection supports batches, and which calls it accepts in them. */
export class BatchOffer {
  readonly #clock: KvClock;
  #isConfirmed = false;
  #calls: OfferedCalls = {};
  #absentUntil = -Infinity;
  #smallOnlyUntil = -Infinity;

  constructor(clock: KvClock) {
    this.#clock = clock;
  }

  /** Whether the server has answered a batch, and `withdraw` has not been called since. */
  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** The calls beyond etcd's that the server has offered in its last answer. */
  get calls(): OfferedCalls {
    return this.#calls;
  }

  /** Whether to try batches: the server is known to support them, or it is time to find out. */
  get mayExist(): boolean {
    return this.#isConfirmed || this.#clock.now() >= this.#absentUntil;
  }

  /** Whether the call can travel in a batch, if the server has them. */
  covers(call: PendingCall): boolean {
    const { method, request, readOnly } = call;
    if (!batchedMethods.includes(method)) return false;
    if (method === 'range' && (request as pb.RangeRequest).limit > maxRangeKeys) return false;
    if (!isLarge(call)) return true;
    return !readOnly && wireBytesOf(call) <= streamLimits.bytes && this.#clock.now() >= this.#smallOnlyUntil;
  }

  confirm(calls: OfferedCalls): void {
    this.#isConfirmed = true;
    this.#calls = calls;
  }

  withdraw(forMs: number): void {
    this.#isConfirmed = false;
    this.#calls = {};
    this.#absentUntil = this.#clock.now() + forMs;
  }

  /** Keeps large calls out of batches for a while. A server of release 0.3.0 accepts only small ones there. */
  withdrawLargeCalls(): void {
    this.#smallOnlyUntil = this.#clock.now() + askAgainMs.afterRefusal;
  }
}

export interface BatchListener {
  /** Called when waiting calls may be ready to send, on this stream or on a new one. */
  wake(): void;
  /** The server has not run this call, and takes it only by etcd's own method. */
  redirected(call: PendingCall): void;
  /**
   * These calls must be queued again, and sent in the way that the updated `BatchOffer` allows. That is safe, because
   * each is a read, a lease renewal, or a write that the server has not run.
   */
  returned(calls: readonly PendingCall[]): void;
  /** The stream has failed while it took calls, or had these in flight. */
  failed(stream: BatchStream, calls: readonly PendingCall[], error: SynodError): void;
}

/**
 * A gRPC stream that carries many calls in each message. It sends only reads and renewals until the server has answered
 * on it. So no outcome of a write is left unknown by a server without batches, or by a proxy that refuses a new stream.
 */
export class BatchStream extends ClientStream {
  readonly #offer: BatchOffer;
  readonly #listener: BatchListener;
  readonly #isForWrites: boolean;
  /**
   * The calls that were sent and have no answer, by id. A call that was given up stays, because it still takes room at
   * the server.
   */
  readonly #unanswered = new ChurnMap<number, PendingCall>();
  #lastId = 0;
  /** The calls collected for the next message, and the bytes of its requests. */
  #gathered: pb.BatchRequest['calls'] = [];
  #gatheredBytes = 0;
  #writtenBytes = 0;
  #retiresAt = Infinity;
  #cancelRetirement = (): void => {};
  #hasAnswer = false;
  #isRetired = false;

  constructor(context: StreamContext, offer: BatchOffer, listener: BatchListener, isForWrites: boolean) {
    super(context, pb.BatchService.batch.path);
    this.#offer = offer;
    this.#listener = listener;
    this.#isForWrites = isForWrites;
  }

  /** Whether the stream was opened, and the server has sent nothing on it. */
  get lacksAnswer(): boolean {
    return this.#wasOpened && !this.#hasAnswer;
  }

  /** Whether the stream has used half of its bytes, or half of its time since the first call. */
  get isHalfSpent(): boolean {
    if (this.#lastId === 0) return false;
    return this.#writtenBytes >= streamLimits.bytes / 2 || this.clock.now() >= this.#retiresAt - streamLimits.ms / 2;
  }

  /** Whether this stream is too full or too old for the call, which then needs a new stream. */
  isSpentFor(call: PendingCall): boolean {
    const isFull = this.#writtenBytes + wireBytesOf(call) > streamLimits.bytes;
    return this.#isRetired || isFull || this.clock.now() >= this.#retiresAt;
  }

  /**
   * Whether the call can be sent now. Otherwise it waits in the client, where a failure has certainly had no effect.
   */
  isReadyFor(call: PendingCall): boolean {
    const isHarmless = call.readOnly || call.method === 'leaseKeepAlive';
    const hasRoom = this.#unanswered.size < batchLimits.openCalls;
    return this.isWritable && hasRoom && (isHarmless || this.#hasAnswer);
  }

  /** Adds the call to the next message. `flush` sends what is left. */
  add(call: PendingCall): void {
    if (isLarge(call)) this.flush();
    if (this.#lastId === 0) this.#retireAfter(streamLimits.ms);
    const id = ++this.#lastId;
    call.state = 'streamed';
    this.#unanswered.set(id, call);
    this.#gathered.push({ id, method: batchedMethods.indexOf(call.method), request: call.encoded });
    this.#gatheredBytes += call.encoded.length;
    this.#writtenBytes += wireBytesOf(call);
    const isFull = this.#gathered.length === batchLimits.calls || this.#gatheredBytes >= batchLimits.bytes / 2;
    if (isFull || isLarge(call)) this.flush();
  }

  flush(): void {
    if (this.#gathered.length === 0) return;
    this.write(pb.BatchService.batch.requestSerialize({ calls: this.#gathered }));
    this.#gathered = [];
    this.#gatheredBytes = 0;
  }

  /** Takes no more calls. The server answers those that it has, and ends the stream. */
  retire(): void {
    this.flush();
    this.#isRetired = true;
    this.#cancelRetirement();
    this.halfClose();
  }

  protected get isNeeded(): boolean {
    return !this.#isRetired || [...this.#unanswered.values()].some((call) => !call.hasEnded);
  }

  protected opened(): void {
    this.#retireAfter(streamLimits.unusedMs);
    // The server answers an empty batch at once, which confirms the offer and opens the stream to writes.
    const needsAnswer = this.#isForWrites || !this.#offer.isConfirmed;
    if (needsAnswer) this.write(pb.BatchService.batch.requestSerialize({ calls: [] }));
    this.#listener.wake();
  }

  protected received(message: Buffer): void {
    const { answers, lockCalls, increment } = pb.BatchService.batch.responseDeserialize(message);
    this.#hasAnswer = true;
    this.#offer.confirm({ lockCalls, increment });
    for (const answer of answers) this.#answered(answer);
    this.#listener.wake();
  }

  protected ended(error: SynodError): void {
    const calls = [...this.#unanswered.values()];
    const isRefused = error.code === 'refused' && error.definite;
    // Release 0.3.0 answers all calls before a large one, and then ends the stream without looking at any further.
    const isTooLarge = error.code === 'invalid_argument' && calls.length > 0 && isLarge(calls[0]!);
    const wasInUse = !this.#isRetired || calls.some((call) => !call.hasEnded);
    // Once the offer is confirmed, only a refusal of the method speaks against it. Any other failure is an outage.
    // A proxy's own answer is always an outage: the waiting writes would get it too, and have an unknown outcome.
    const isOfProxy = connectionErrors.of(error).isHttpAnswer === true;
    const mayLackBatches = this.lacksAnswer && !isOfProxy && (isRefused || !this.#offer.isConfirmed);
    this.#isRetired = true;
    this.#cancelRetirement();
    if (mayLackBatches) {
      this.#offer.withdraw(isRefused ? askAgainMs.afterRefusal : askAgainMs.afterFailure);
      this.#listener.returned(calls);
    } else if (isTooLarge) {
      this.#offer.withdrawLargeCalls();
      this.#listener.returned(calls);
    } else if (wasInUse) {
      this.#listener.failed(this, calls, error);
    }
  }

  get #wasOpened(): boolean {
    return this.#retiresAt < Infinity;
  }

  #retireAfter(ms: number): void {
    const expire = (): void => {
      this.retire();
      this.#listener.wake();
    };
    this.#cancelRetirement();
    this.#retiresAt = this.clock.now() + ms;
    this.#cancelRetirement = after(this.clock, ms, expire, { background: true });
  }

  #answered({ id, response, code, details }: pb.BatchResponse['answers'][number]): void {
    const call = this.#unanswered.get(id);
    if (call && !call.hasEnded) this.#settle(call, response, code, details);
    this.#unanswered.delete(id);
  }

  #settle(call: PendingCall, response: Buffer, code: status, details: string): void {
    if (code === status.OK) return call.succeed(wireOf(call.method).responseDeserialize(response));
    if (code !== status.UNIMPLEMENTED) return call.fail(errorOf({ code, details }, call.readOnly));
    if (isLarge(call)) this.#offer.withdrawLargeCalls();
    this.#listener.redirected(call);
  }
}

function isLarge({ encoded }: PendingCall): boolean {
  return encoded.length > smallRequestBytes;
}

function wireBytesOf({ encoded }: PendingCall): number {
  return encoded.length + callOverheadBytes;
}
