// One attempt of a call at one endpoint, and the timer that ends such attempts.
import { SynodError } from '@synod/kernel';
import { restate } from '@synod/kernel/internal/error-fields';
import { ChurnSet } from '../../common/churn-set.js';
import type { KvClock } from '../../common/clock.js';
import { EtcdError, notOffered } from '../../protocol/errors.js';
import { isRead, type Method, type Request, type Response } from '../../protocol/protocol.js';
import { wireOf } from '../../protocol/wire.js';
import type { Transport } from './transport.js';

/** A check of the deadlines schedules the next one at least this much later, because it looks at every call. */
const sweepMs = 10;

/** One attempt of a call. */
export interface Attempt {
  /** When the attempt times out, on the client's clock. */
  readonly deadline: number;
  /** The request does no harm if it arrives twice. */
  readonly mayRepeat: boolean;
  /** Set by the channel when the response headers of a unary gRPC call arrive. Stays false for a call on a stream. */
  hasBegun: boolean;
  /** Set by the channel: ends the attempt with `cancelled`. It costs much less than an `AbortSignal`. */
  cancel: (() => void) | undefined;
}

export interface Outcome {
  resolve(response: Response<Method>): void;
  reject(error: unknown): void;
}

/**
 * A call that is queued or in flight at one endpoint. It knows whether its request has left this process, and so
 * whether a failure has certainly had no effect.
 */
export class PendingCall {
  readonly method: Method;
  readonly request: Request<Method>;
  readonly encoded: Buffer;
  readonly readOnly: boolean;
  readonly attempt: Attempt;
  /**
   * `streamed`: the request was handed to a stream. `unary`: it has a gRPC call of its own, which enforces the
   * deadline.
   */
  state: 'waiting' | 'streamed' | 'unary' | 'ended' = 'waiting';
  /** Called once, before the caller hears of the end. */
  onEnd: (call: PendingCall) => void = () => {};
  readonly #outcome: Outcome;

  constructor(method: Method, request: Request<Method>, attempt: Attempt, outcome: Outcome) {
    this.method = method;
    this.request = request;
    this.encoded = wireOf(method).requestSerialize(request);
    this.readOnly = isRead(method, request);
    this.attempt = attempt;
    this.#outcome = outcome;
    attempt.cancel = () => this.fail(new SynodError('cancelled', 'cancelled', { definite: false }));
  }

  get hasEnded(): boolean {
    return this.state === 'ended';
  }

  succeed(response: Response<Method>): void {
    if (this.#end()) this.#outcome.resolve(response);
  }

  fail(error: SynodError): void {
    const definite = error.definite || this.readOnly || this.state === 'waiting';
    if (!this.#end()) return;
    if (error instanceof EtcdError) this.#outcome.reject(error.withOutcome(definite));
    else this.#outcome.reject(definite === error.definite ? error : restate(error, error.code, { cause: error }));
  }

  /**
   * Sends the request as a unary gRPC call of etcd's protocol. A call that exists only in batches is rejected with
   * `notOffered`.
   */
  sendAsUnary(transport: Transport, clock: KvClock): void {
    if (!wireOf(this.method).path) return this.#reject(notOffered);
    const { attempt } = this;
    const controller = new AbortController();
    this.state = 'unary';
    attempt.cancel = () => controller.abort();
    const onBegin = (): void => {
      attempt.hasBegun = true;
    };
    const timeoutMs = Math.max(1, attempt.deadline - clock.now());
    transport.unary(this.method, this.request, { signal: controller.signal, timeoutMs, onBegin }).then(
      (response) => this.succeed(response),
      (error: unknown) => this.#reject(error),
    );
  }

  #reject(error: unknown): void {
    if (this.#end()) this.#outcome.reject(error);
  }

  /** Marks the call as ended. Returns false if it had ended before. */
  #end(): boolean {
    if (this.hasEnded) return false;
    this.onEnd(this);
    this.state = 'ended';
    return true;
  }
}

/** One timer for the deadlines of many calls. */
export class Deadlines {
  readonly #clock: KvClock;
  readonly #expire: (call: PendingCall) => void;
  readonly #calls = new ChurnSet<PendingCall>();
  #sweepAt = Infinity;
  #cancelSweep = (): void => {};

  constructor(clock: KvClock, expire: (call: PendingCall) => void) {
    this.#clock = clock;
    this.#expire = expire;
  }

  add(call: PendingCall): void {
    this.#calls.add(call);
    this.#sweepBy(call.attempt.deadline);
  }

  delete(call: PendingCall): void {
    this.#calls.delete(call);
    if (this.#calls.size > 0) return;
    this.#cancelSweep();
    this.#sweepAt = Infinity;
  }

  #sweepBy(time: number): void {
    if (time >= this.#sweepAt) return;
    this.#cancelSweep();
    this.#sweepAt = time;
    this.#cancelSweep = this.#clock.at(time, () => this.#sweep(Math.max(time, this.#clock.now())));
  }

  #sweep(now: number): void {
    this.#sweepAt = Infinity;
    let next = Infinity;
    for (const call of [...this.#calls]) {
      if (call.attempt.deadline > now) next = Math.min(next, call.attempt.deadline);
      else this.#expire(call);
    }
    this.#sweepBy(Math.max(next, now + sweepMs));
  }
}
