// Retries one request across the endpoints. A write that is not idempotent must not take effect twice, and an error
// must not be `definite` if any attempt may have had an effect. Say that S1 commits a put, and the connection breaks
// before the answer. Sending the put to S2 could overwrite a later write, so the call fails with an unknown outcome.
import { SynodError } from '@synod/kernel';
import { withFields, withoutOutcome } from '@synod/kernel/internal/error-fields';
import { after, every, type KvClock } from '../../common/clock.js';
import { EtcdError, hasCode, isFromServer, isTransient } from '../../protocol/errors.js';
import {
  isLocal,
  isRead,
  type BackendOptions,
  type Method,
  type Request,
  type Response,
} from '../../protocol/protocol.js';
import { callFailed } from './call-failed.js';
import { Refusals, type Endpoints, type Link } from './endpoints.js';
import type { Attempt } from './pending-call.js';
import { tellsMore } from './telling-failure.js';
import { follow } from '../../common/signals.js';

const timing = {
  /**
   * A request that can be repeated also goes to the next server if the current one answers nothing for so long. The
   * time doubles with each round over the endpoints, up to the call's option `maxSilenceMs` (default: 30 s).
   */
  silenceMs: 1_500,
  /** Silence is counted in so many timer ticks, so that a stall of this process counts as only one. */
  silenceTicks: 5,
  /**
   * The ticks of silence that are allowed once a read's response has begun to arrive. Another copy of a long response
   * would only slow it down.
   */
  transferTicks: 40,
  /** An attempt of a call with `onLate` gets at least this long for its answer, even after the call has timed out. */
  lateMs: 10_000,
  lastAttemptMs: 50,
};

interface Call<M extends Method> {
  readonly method: M;
  readonly request: Request<M>;
  readonly options: BackendOptions<M>;
  readonly timeoutMs: number;
  readonly resolve: (response: Response<M>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * The attempts of one request. A write that is not idempotent is sent again only if it certainly had no effect. A read
 * or an idempotent write also goes to further servers while earlier attempts are open, and the first answer counts.
 */
export class RemoteCall<M extends Method> {
  readonly #endpoints: Endpoints;
  readonly #clock: KvClock;
  readonly #call: Call<M>;
  readonly #readOnly: boolean;
  readonly #mayRepeat: boolean;
  readonly #deadline: number;
  readonly #open = new Map<Link, Attempt>();
  readonly #undo: (() => void)[] = [];
  #stopTicks = (): void => {};
  #refusals: Refusals | undefined;
  #failure: SynodError | undefined;
  /** The failure that says most about the cause. Of several that say as much, this is the last. */
  #mostTelling: SynodError | undefined;
  #latest: Link | undefined;
  #attempts = 0;
  #failures = 0;
  #definite = true;
  #isOver = false;

  constructor(endpoints: Endpoints, clock: KvClock, call: Call<M>) {
    [this.#endpoints, this.#clock, this.#call] = [endpoints, clock, call];
    this.#readOnly = isRead(call.method, call.request);
    this.#mayRepeat = this.#readOnly || call.options.isIdempotent === true;
    this.#deadline = clock.now() + call.timeoutMs;
  }

  start(): void {
    const { options, timeoutMs } = this.#call;
    // With `onLate`, attempts stay open beyond the deadline, so the call needs its own timer.
    if (options.onLate && timeoutMs < Infinity) {
      const expire = (): void =>
        this.#giveUp(this.#failure ?? new SynodError('deadline', 'no server answered in time'));
      this.#undo.push(after(this.#clock, timeoutMs, expire));
    }
    if (options.signal) this.#undo.push(follow({ abort: (cause) => this.#cancel(cause) }, options.signal));
    if (this.#isOver) this.#end();
    else this.#attempt();
  }

  #cancel(cause: unknown): void {
    // Cancel a non-idempotent write through its open attempt. Only the channel knows whether it was sent, and so
    // whether the error is definite.
    if (this.#open.size > 0 && !this.#mayRepeat) for (const { cancel } of this.#open.values()) cancel?.();
    else this.#giveUp(new SynodError('cancelled', 'cancelled', { cause }));
  }

  /**
   * Makes another attempt. A non-idempotent write is not sent again just before the deadline, which would turn a
   * refusal into an unknown outcome.
   */
  #retry(): void {
    const { options, timeoutMs } = this.#call;
    const isLate = this.#deadline - this.#clock.now() < Math.min(timing.lastAttemptMs, timeoutMs / 10);
    if (this.#isOver) return;
    if (options.signal?.aborted) this.#cancel(options.signal.reason);
    else if (isLate && !this.#mayRepeat) this.#giveUp(this.#failure!);
    else this.#attempt();
  }

  #attempt(): void {
    if (this.#isOver) return;
    try {
      const link = (this.#latest = this.#endpoints.current);
      if (this.#mayRepeat) this.#watchSilence(link);
      if (!this.#open.has(link)) this.#send(link);
    } catch (error) {
      this.#giveUp(error as SynodError);
    }
  }

  #send(link: Link): void {
    const { method, request, options } = this.#call;
    const { answers } = link;
    const deadline = options.onLate ? Math.max(this.#deadline, this.#clock.now() + timing.lateMs) : this.#deadline;
    const attempt: Attempt = { deadline, mayRepeat: this.#mayRepeat, hasBegun: false, cancel: undefined };
    const sent = link.channel.call(method, request, attempt);
    link.users++;
    this.#open.set(link, attempt);
    sent.then(
      (response) => this.#answered(link, response),
      (error: unknown) => this.#failed(link, error, link.answers > answers),
    );
  }

  #answered(link: Link, response: Response<M>): void {
    const { method, request, options, resolve } = this.#call;
    this.#open.delete(link);
    this.#endpoints.responded(link);
    if (!this.#isOver && !isLocal(method, request)) this.#endpoints.answered(link);
    this.#endpoints.release(link);
    if (this.#isOver) return options.onLate?.(response);
    this.#end();
    resolve(response);
  }

  #failed(link: Link, error: unknown, answersOthers: boolean): void {
    const endpoints = this.#endpoints;
    this.#open.delete(link);
    if (isFromServer(error)) endpoints.responded(link);
    if (error instanceof EtcdError && !isTransient(error)) link.answers++;
    const mayRetry = isTransient(error) || (this.#refusals ??= new Refusals()).leavesOthers(error, link, endpoints);
    const isOnlyLate = hasCode(error, 'deadline') && answersOthers;
    if (mayRetry && !isOnlyLate && !this.#isOver) endpoints.leave(link);
    endpoints.release(link);
    if (this.#isOver) return;
    if (error instanceof SynodError) this.#definite &&= error.definite || this.#readOnly;
    if (hasCode(error, 'cancelled')) return this.#giveUp(error as SynodError);
    if (!mayRetry) return this.#refused(error);
    if (!this.#mostTelling || !tellsMore(this.#mostTelling, error as SynodError))
      this.#mostTelling = error as SynodError;
    // The deadline cuts the last attempt short, which must not hide that a server has diverged.
    const hasDiverged = this.#failure instanceof EtcdError && this.#failure.refusal === 'diverged';
    if (!hasDiverged || !hasCode(error, 'deadline')) this.#failure = error as SynodError;
    if (this.#clock.now() >= this.#deadline || !(this.#definite || this.#mayRepeat)) this.#giveUp(this.#failure!);
    else if (link === this.#latest) {
      this.#stopTicks();
      void endpoints.pause(link, ++this.#failures).then(() => this.#retry());
    }
  }

  /**
   * Fails over to the next endpoint if the server's count of answers (`Link.answers`) stands still for a while. A
   * server that answers other requests is only busy, and repeating its requests elsewhere would multiply the load.
   */
  #watchSilence(link: Link): void {
    const round = Math.floor(this.#attempts++ / this.#endpoints.count);
    const ms = Math.min(timing.silenceMs * 2 ** round, this.#call.options.maxSilenceMs ?? 30_000);
    let [seen, ticks] = [link.answers, 0];
    this.#stopTicks();
    this.#stopTicks = every(this.#clock, ms / timing.silenceTicks, () => {
      [seen, ticks] = [link.answers, link.answers === seen ? ticks + 1 : 0];
      const isArriving = this.#readOnly && [...this.#open.values()].some(({ hasBegun }) => hasBegun);
      if (ticks < (isArriving ? timing.transferTicks : timing.silenceTicks)) return;
      this.#endpoints.leave(link);
      this.#attempt();
    });
  }

  /**
   * Fails the call with an error that is not retried. The error stays definite only if no other attempt may have
   * had an effect, because the store may have refused only a second copy of the request.
   */
  #refused(error: unknown): void {
    if (error instanceof EtcdError) return this.#fail(error.withOutcome(this.#hadNoEffect));
    const hidesEffect = error instanceof SynodError && error.definite && !this.#hadNoEffect;
    this.#fail(hidesEffect ? callFailed(this.#call.method, error, false) : error);
  }

  get #hadNoEffect(): boolean {
    return this.#readOnly || (this.#definite && this.#open.size === 0);
  }

  /** Fails the call, with an error that says whether any of its attempts may have had an effect. */
  #giveUp(last: SynodError): void {
    const error = (last.code !== 'cancelled' && this.#definite && this.#refusals?.last) || last;
    const definite = this.#hadNoEffect;
    const isAsGiven = error.code === 'cancelled' && error.definite === definite;
    const telling = this.#mostTelling;
    const earlier = telling && tellsMore(telling, error) ? telling : undefined;
    const failure = isAsGiven ? error : callFailed(this.#call.method, error, definite, earlier);
    // A wait for a lock cancels its request at its own time limit, and then needs the cause for its own error.
    if (telling && error.code === 'cancelled') withFields(failure, { earlierProblem: withoutOutcome(telling) });
    this.#fail(failure);
  }

  #fail(error: unknown): void {
    this.#end();
    this.#call.reject(error);
  }

  #end(): void {
    this.#isOver = true;
    this.#stopTicks();
    for (const undo of this.#undo.splice(0)) undo();
    if (!this.#call.options.onLate) for (const { cancel } of this.#open.values()) cancel?.();
  }
}
