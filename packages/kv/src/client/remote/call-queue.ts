import { SynodError } from '@synod/kernel';
import { ChurnSet } from '../../common/churn-set.js';
import { batchLimits } from '../../protocol/wire.js';
import { BatchStream, type BatchListener, type BatchOffer } from './batch-stream.js';
import type { StreamContext } from './client-stream.js';
import { Deadlines, type PendingCall } from './pending-call.js';
import { renewSingly } from './renewal-stream.js';

/**
 * Each kind has a queue and streams of its own, so that reads and renewals do not wait behind a backlog of writes. A
 * small read may still join a short queue of writes; see `Channel`.
 */
export type CallKind = 'reads' | 'writes' | 'renewals';

/**
 * The route of a call: a batch stream, a unary gRPC call because it cannot be batched (represented by the call itself),
 * or `'etcd'` for the unary calls to a server without batches. Calls on different routes can overtake each other.
 */
type Way = BatchStream | PendingCall | 'etcd';

/**
 * Sends the calls of one kind to one endpoint, oldest first. To keep writes in their order, a write that takes another way
 * than those in flight waits until they have ended.
 */
export class CallQueue {
  readonly #kind: CallKind;
  readonly #context: StreamContext;
  readonly #offer: BatchOffer;
  readonly #deadlines: Deadlines;
  #waiting = new ChurnSet<PendingCall>();
  #waitingBytes = 0;
  /** The writes that were sent and have not ended. `#way` is the route on which they were sent. */
  readonly #inFlight = new ChurnSet<PendingCall>();
  #way: Way | undefined;
  #stream: BatchStream | undefined;
  /** The successor of `#stream`. It is opened ahead of need, so that a steady writer never waits for a first answer. */
  #nextStream: BatchStream | undefined;
  /** Whether `#stream` replaces one on which the server never answered. */
  #isSecondTry = false;
  #isFlushDue = false;

  constructor(kind: CallKind, context: StreamContext, offer: BatchOffer) {
    this.#kind = kind;
    this.#context = context;
    this.#offer = offer;
    this.#deadlines = new Deadlines(context.clock, (call) => this.#expire(call));
  }

  /** Whether calls are waiting, and their requests take at most `batchLimits.bytes` together. */
  get isGathering(): boolean {
    return this.#waiting.size > 0 && this.#waitingBytes <= batchLimits.bytes;
  }

  add(call: PendingCall): void {
    call.onEnd = this.#ended;
    this.#waiting.add(call);
    this.#waitingBytes += call.encoded.length;
    this.#deadlines.add(call);
    const mayShareStream = this.#offer.mayExist || this.#kind === 'renewals';
    if (mayShareStream) this.#flushSoon();
    else this.#flush();
  }

  /** Schedules a flush, so that the calls of one turn of the event loop are sent together. */
  #flushSoon(): void {
    if (this.#isFlushDue || this.#waiting.size === 0) return;
    this.#isFlushDue = true;
    this.#context.clock.soon(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    const hasBatches = this.#offer.mayExist;
    if (!hasBatches && this.#kind === 'renewals') {
      const calls = [...this.#waiting];
      for (const call of calls) this.#stopWaiting(call);
      return renewSingly(this.#context, calls);
    }
    for (const call of this.#waiting) {
      const way = hasBatches ? this.#wayFor(call) : 'etcd';
      if (this.#inFlight.size > 0 && way !== this.#way) break;
      if (way instanceof BatchStream && !way.isReadyFor(call)) break;
      this.#send(call, way);
    }
    this.#stream?.flush();
  }

  /**
   * Chooses the route for a call, and turns to another stream if the current one is spent. The old one goes on
   * answering.
   */
  #wayFor(call: PendingCall): Way {
    if (!this.#offer.covers(call)) return call;
    if (this.#stream && !this.#stream.isSpentFor(call)) return this.#stream;
    this.#stream?.retire();
    this.#isSecondTry = this.#stream?.lacksAnswer ?? false;
    const next = this.#nextStream;
    this.#nextStream = undefined;
    this.#stream = next && !next.isSpentFor(call) ? next : this.#openStream();
    return this.#stream;
  }

  #openStream(): BatchStream {
    return new BatchStream(this.#context, this.#offer, this.#listener, this.#kind === 'writes');
  }

  #send(call: PendingCall, way: Way): void {
    this.#stopWaiting(call);
    if (this.#kind === 'writes' && !call.readOnly) {
      this.#inFlight.add(call);
      this.#way = way;
    }
    if (!(way instanceof BatchStream)) return this.#sendAsUnary(call);
    way.add(call);
    if (this.#kind === 'writes' && way.isHalfSpent) this.#nextStream ??= this.#openStream();
  }

  #stopWaiting(call: PendingCall): void {
    if (this.#waiting.delete(call)) this.#waitingBytes -= call.encoded.length;
  }

  #sendAsUnary(call: PendingCall): void {
    this.#deadlines.delete(call);
    call.sendAsUnary(this.#context.transport, this.#context.clock);
  }

  #expire(call: PendingCall): void {
    const isUnconnected = call.state === 'waiting' && this.#stream?.isConnecting;
    if (isUnconnected) call.fail(new SynodError('unavailable', 'the server did not connect in time'));
    else call.fail(new SynodError('deadline', 'no answer in time', { definite: false }));
  }

  #queueAgain(calls: readonly PendingCall[]): void {
    const open = calls.filter((call) => !call.hasEnded);
    for (const call of open) {
      call.state = 'waiting';
      this.#waitingBytes += call.encoded.length;
      this.#inFlight.delete(call);
    }
    this.#waiting = new ChurnSet([...open, ...this.#waiting]);
    this.#flush();
  }

  #streamFailed(stream: BatchStream, calls: readonly PendingCall[], error: SynodError): void {
    // No call waits for the successor yet, and `#wayFor` will pass it over.
    if (stream === this.#nextStream) return;
    // A stream without an answer has carried no write. A proxy also loses one before a healthy server, as nginx does
    // when it ends a connection. So the calls get one more stream here, where they keep their order.
    const deservesSecondTry = stream.lacksAnswer && error.code === 'unavailable' && !this.#isSecondTry;
    if (stream === this.#stream && deservesSecondTry) return this.#queueAgain(calls);
    // Fail the unsent calls too, so that they move to the next endpoint together with those of the stream.
    for (const call of [...calls, ...this.#waiting]) call.fail(error);
  }

  readonly #ended = (call: PendingCall): void => {
    this.#deadlines.delete(call);
    this.#stopWaiting(call);
    this.#inFlight.delete(call);
    if (this.#inFlight.size === 0) this.#flushSoon();
  };

  readonly #listener: BatchListener = {
    wake: () => this.#flush(),
    redirected: (call) => this.#sendAsUnary(call),
    returned: (calls) => this.#queueAgain(calls),
    failed: (stream, calls, error) => this.#streamFailed(stream, calls, error),
  };
}
