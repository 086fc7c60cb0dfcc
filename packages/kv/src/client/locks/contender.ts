// One acquisition of a lock: joins the queue, waits, runs the task, and releases. The task's signal fires when the
// lease may have ended or the key is seen to be gone. Each contender has its own lease, so after the release a delayed
// request cannot bring its key back.
import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { Condition, Holding, LockOptions, Value } from '../../protocol/api.js';
import { after, deliver, sleep } from '../../common/clock.js';
import { contenderKeyOf, type JoinResponse } from '../../protocol/lock-calls.js';
import type { BackendOptions } from '../../protocol/protocol.js';
import type { ClientContext } from '../context.js';
import { hangingTaskAdvice } from '../../protocol/reporter.js';
import { now } from '../leases/grant.js';
import { join, leave } from './join-and-leave.js';
import { RenewedLease } from '../leases/lease.js';
import type { Place, QueueStanding } from './queue-view.js';
import { marked } from './queue.js';
import type { Thrown } from '../../protocol/reporter.js';
import {
  bytesOf,
  guardOf,
  invalid,
  keysOf,
  optionCheck,
  rangeOf,
  revisionOf,
  txnOf,
  wholeNumber,
} from '../../protocol/requests.js';
import { untilChanged } from '../../protocol/scans.js';
import { follow, LazyController, unusedControllers, withLazySignal } from '../../common/signals.js';
import type { Waiter } from './waiters.js';

/** A holder begins to watch its own key after this time, so that a short task costs no watch. */
const watchAfterMs = 100;
/** A task is reported as stuck if it outlasts its signal by this long, or by its TTL if that is shorter. */
const stuckAfterMs = 5_000;
const retryMs = 200;
const keyIsGone = 'has expired or was revoked, or its key was deleted or written without it';
const checkSetValueOptions = optionCheck('setValue', 'signal', 'timeoutMs');

export type Task<T> = (held: Holding) => T | PromiseLike<T>;

/** Is consulted and notified when a task still runs long after its signal has fired. */
export interface StuckObserver {
  /**
   * Whether to leave out the report that the task is stuck. Asked again if the task later gets another reason to stop,
   * such as the loss of its lease.
   */
  isExcused(): boolean;
  stuck(): void;
}

/**
 * One place in the queue of a lock: a key, and a lease that serves nothing else. The key's create revision is the
 * fencing token.
 */
export class Contender {
  /** Whether this contender has had to wait behind another one. */
  wasBlocked = false;
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #permits: number;
  readonly #callerSignal: AbortSignal | undefined;
  readonly #lease: RenewedLease;
  /** The TTL that was requested, in seconds. A server may grant a longer one. */
  readonly #ttl: number;
  readonly #followsRelease: boolean;
  /** Whether the release should also request a spare lease for this client's next lock. */
  #wantsSpare = false;
  /** Ends the wait and its requests. Undefined before the wait, and after joining an empty queue. */
  #wait: AbortController | undefined;
  /** Tells the task to stop. */
  readonly #controller = new LazyController(() => this.isLost);
  /** Starts the timer that reports a stuck task. Set while `supervise` runs a task that has not been reported yet. */
  #onSignal: (() => void) | undefined;
  /** The caller's signal has fired, or the client has closed. */
  #isToldToStop = false;
  #hasHeld = false;
  #token = 0;

  constructor(context: ClientContext, name: string, options: LockOptions) {
    this.#context = context;
    this.#name = name;
    this.#permits = permitsOf(options);
    this.#callerSignal = options.signal;
    this.#lease = new RenewedLease(context, options.ttl, {
      lost: () => this.#leaseLost(),
      revoke: (limits) => this.#removeFromStore(limits),
    });
    this.#ttl = this.#lease.ttl;
    this.#followsRelease = context.spareLeases.isInDemand(this.#ttl);
  }

  /**
   * Whether the lease has ended or has missed its deadline, or the key was seen to be gone. Like the task's signal,
   * this never resets.
   */
  get isLost(): boolean {
    return this.#lease.isLost;
  }

  /** Whether the lease has ever missed its deadline, because no renewal succeeded in time. */
  get hasTimedOut(): boolean {
    return this.#lease.hasTimedOut;
  }

  /** Whether the task's signal has fired only because a renewal was late, and the lease is still renewed. */
  get isOnlyInDoubt(): boolean {
    return this.#lease.isInDoubt && !this.#isToldToStop;
  }

  /**
   * Whether the store still has the lease, as far as the renewals show. Unlike `isLost`, this recovers if a renewal
   * succeeds after a missed deadline.
   */
  get isKept(): boolean {
    return !this.isLost || this.#lease.isRenewedAgain;
  }

  /** Whether the task has read its `signal`, and so may have stopped early because of it. */
  get isSignalObserved(): boolean {
    return this.#controller.isObserved;
  }

  /**
   * Keeps renewing the lease after a missed deadline. Only a holder may call this, because a waiter that misses its
   * deadline queues again with a new lease.
   */
  keepRenewingInDoubt(): void {
    this.#lease.renewsInDoubt = true;
  }

  /**
   * Joins the queue, and waits for the lock. If `mayWait` is false and the lock is busy, resolves to `waits` instead.
   */
  async queue(value: Buffer, mayWait: boolean): Promise<QueueStanding> {
    const wait = unusedControllers.take();
    this.#wait = wait;
    const { token, isAlone } = await this.#join(marked(this.#permits, value), wait.signal);
    this.#token = token;
    if (!isAlone) return this.#findStanding(mayWait, wait.signal);
    this.#wait = undefined;
    unusedControllers.giveBack(wait);
    return 'holds';
  }

  /** Cancels the wait for the lock, so that a pending `queue()` rejects. */
  stopWaiting(): void {
    this.#wait?.abort();
  }

  /**
   * Runs the task, and releases the lock.
   *
   * @param awaitsRelease - If false, the release goes on in the background, and only the client's `close` waits for it.
   */
  async run<T>(task: Task<T>, awaitsRelease = true): Promise<{ value: T } | { lost: SynodError }> {
    const { clock, closing, tasks, spareLeases } = this.#context;
    this.#hasHeld = true;
    const abort = (reason: unknown): void => {
      this.#isToldToStop = true;
      this.#signal(() => reason);
    };
    const unfollow = follow({ abort }, closing, this.#callerSignal);
    const endTask = tasks.begin();
    const cancelWatch = after(clock, watchAfterMs, () => void this.#watchOwnKey());
    try {
      const value = await task(this.#holding());
      return this.isLost ? { lost: this.#lost() } : { value };
    } catch (error) {
      if (this.isLost) return { lost: this.#lost(error) };
      throw error;
    } finally {
      cancelWatch();
      unfollow();
      endTask();
      this.#wantsSpare = spareLeases.released(this.#ttl, this.#followsRelease);
      // `release` marks the lease as lost, so ask first. After a real loss, the wait keeps the caller from queueing
      // again at once.
      const mustWait = awaitsRelease || this.isLost;
      const released = this.release();
      if (mustWait) await released;
    }
  }

  /**
   * Runs a task of the program under this lock, and warns if it goes on long after its signal. This method neither
   * stops the task nor releases the lock.
   *
   * @param subject - Names the task in the warning.
   */
  async supervise<T>(subject: string, task: () => T | PromiseLike<T>, observer?: StuckObserver): Promise<T> {
    const delayMs = Math.min(this.#lease.ttl * 1000, stuckAfterMs);
    let cancelReport: (() => void) | undefined;
    const report = (): void => {
      cancelReport = undefined;
      if (observer?.isExcused()) return;
      this.#onSignal = undefined;
      this.#warnOfStuckTask(subject, delayMs);
      observer?.stuck();
    };
    this.#onSignal = () => {
      cancelReport ??= after(this.#context.clock, delayMs, report, { background: true });
    };
    try {
      return await task();
    } finally {
      this.#onSignal = undefined;
      cancelReport?.();
    }
  }

  /** Warns that a task has lost its lock. `consequence` is a sentence without its full stop. */
  warnOfLoss(subject: string, consequence: string, thrown?: Thrown): void {
    const { message } = this.#lease.signal.reason as Error;
    const advice =
      'Unless the store was out of reach, the task may block the event loop: set `ttl` above its longest block';
    this.#context.warn('task-lost-lock', `${subject} has lost its lock: ${message}. ${consequence}. ${advice}`, thrown);
  }

  /**
   * Fires the task's signal, to stop any work that the task has left running. `release` does this itself. A holder that
   * deletes its key in another way must call this first, because the next holder may start before the answer arrives.
   */
  signalRelease(): void {
    this.#controller.abort(() => new SynodError('cancelled', `the lock ${this.#name} is released`));
  }

  /**
   * Releases the lock, or leaves its queue. Waits up to a second, and goes on in the background. Resolves to whether
   * the first attempt has succeeded in that time.
   */
  release(): Promise<boolean> {
    this.signalRelease();
    // Do not wait for retries if the lock is lost. The store may be gone, and the caller should learn of the loss
    // without delay.
    const awaitsRepeats = !this.isLost;
    return this.#context.cleanups.briefly(this.#lease.revoke(), awaitsRepeats);
  }

  get #key(): string {
    return contenderKeyOf(this.#name, this.#lease.id);
  }

  /** Puts the contender's key into the queue, under a spare lease if there is one, and otherwise under a new one. */
  #join(value: Buffer, signal: AbortSignal): Promise<JoinResponse> {
    const { backend, clock, queues, spareLeases } = this.#context;
    const lease = this.#lease;
    const spare = spareLeases.take(this.#ttl);
    if (spare) lease.adopt(spare);
    const granted = spare ? undefined : lease.start({ signal });
    const send = (): Promise<JoinResponse> => {
      const renews = lease.needsRenewal;
      const sentAt = now(clock);
      const joined = join(backend, { name: this.#name, lease: lease.id, renews, value }, signal);
      if (!renews) return joined;
      return joined.then((response) => {
        lease.renewed(sentAt);
        return response;
      });
    };
    return queues.sendInOrder(this.#name, granted, signal, send);
  }

  async #findStanding(mayWait: boolean, signal: AbortSignal): Promise<QueueStanding> {
    const place = { key: this.#key, token: this.#token, permits: this.#permits };
    const standing = mayWait
      ? await this.#waitForTurn(place, signal)
      : await this.#context.queues.readerOf(this.#name).readStanding(place, signal);
    if (standing === 'gone') this.#lease.lose(keyIsGone);
    return standing;
  }

  async #waitForTurn(place: Place, signal: AbortSignal): Promise<QueueStanding> {
    signal.throwIfAborted();
    let waiter!: Waiter;
    const decided = new Promise<QueueStanding>((resolve, reject) => {
      waiter = { ...place, resolve, reject };
    });
    const waiters = this.#context.queues.join(this.#name, waiter);
    const withdraw = (reason: unknown): void => {
      waiters.leave(waiter);
      waiter.reject(reason);
    };
    const unfollow = follow({ abort: withdraw }, signal);
    try {
      return await decided;
    } finally {
      unfollow();
      this.wasBlocked = waiters.wasBlocked(place);
    }
  }

  #signal(makeReason: () => unknown): void {
    this.#controller.abort(makeReason);
    this.#onSignal?.();
  }

  #warnOfStuckTask(subject: string, delayMs: number): void {
    const effect = this.isKept ? 'It keeps its lock, so others wait' : 'Its lock is lost, so another may run beside it';
    const advice = `Make the task end when its signal fires; to end it now, restart the process ${process.pid}. ${hangingTaskAdvice}`;
    this.#context.warn(
      'task-stuck',
      `${subject} is stuck: it still runs ${delayMs / 1000} s after its signal. ${effect}. ${advice}`,
    );
  }

  #leaseLost(): void {
    this.#signal(() => this.#lease.signal.reason);
    if (!this.#hasHeld) this.stopWaiting();
  }

  /** Tries once to revoke the lease and delete the key. Only the first try asks for a spare lease. */
  #removeFromStore(limits: BackendOptions): Promise<void> {
    const spareTtl = this.#wantsSpare ? this.#ttl : 0;
    this.#wantsSpare = false;
    return leave(this.#context, { name: this.#name, lease: this.#lease.id, spareTtl, spare: 0n }, limits);
  }

  #holding(): Holding {
    const guard = guardOf(this.#key, this.#token, this.#lease.id);
    const setValue: Holding['setValue'] = (value, options = {}) =>
      deliver(this.#context.clock, this.#setValue(guard, value, options));
    return withLazySignal({ token: this.#token, guard, setValue }, this.#controller);
  }

  #lost(cause?: unknown): SynodError {
    const message = `the lock ${this.#name} was lost: ${(this.#lease.signal.reason as Error).message}`;
    return new SynodError('lock_lost', message, { definite: false, cause });
  }

  async #setValue(guard: Condition, value: Value, options: CallOptions): Promise<void> {
    checkSetValueOptions(options);
    const put = { put: this.#key, value: marked(this.#permits, bytesOf(value)), lease: this.#lease };
    if ((await this.#context.backend.call('txn', txnOf({ if: [guard], then: [put] }), options)).succeeded) return;
    this.#lease.lose(keyIsGone);
    throw new SynodError('lock_lost', `the lock ${this.#name} is no longer held; its value was not changed`);
  }

  /**
   * Marks the lease as lost when the contender's key is deleted or detached from that lease. The lease's deadline
   * is enforced separately, even if this watch fails.
   */
  async #watchOwnKey(): Promise<void> {
    const { backend, clock } = this.#context;
    const { signal } = this.#lease;
    const keys = keysOf(this.#key);
    while (!signal.aborted) {
      try {
        const response = await backend.call('range', rangeOf(keys), { signal });
        const [kv] = response.kvs;
        const isIntact = kv?.createRevision === BigInt(this.#token) && kv.lease === this.#lease.id;
        if (isIntact) await untilChanged(backend, keys, revisionOf(response), signal);
        else this.#lease.lose(keyIsGone);
      } catch {
        if (!signal.aborted) await sleep(clock, retryMs, { background: true });
      }
    }
  }
}

function permitsOf({ mode, permits }: LockOptions): number {
  if (![undefined, 'exclusive', 'shared'].includes(mode)) throw invalid('mode', 'be exclusive or shared', mode);
  if (mode === 'exclusive' && (permits ?? 1) !== 1) throw invalid('permits', 'be 1 for an exclusive lock', permits);
  if (permits === undefined) return mode === 'shared' ? Infinity : 1;
  return Number(wholeNumber('permits', permits, 1));
}
