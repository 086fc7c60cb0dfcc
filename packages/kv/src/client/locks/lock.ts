// Locks and elections: how long a caller waits, when it queues again, and which error it gets if it does not get the lock.
import { hostname } from 'node:os';
import { SynodError } from '@synod/kernel';
import { fieldsOf } from '@synod/kernel/internal/error-fields';
import { checkFunction, checkSignal } from '@synod/kernel/internal/arguments';
import type { CallOptions } from '@synod/replica';
import type { LockOptions } from '../../protocol/api.js';
import { after } from '../../common/clock.js';
import type { ResultQueue } from '../../common/result-queue.js';
import { hasCode, isTransient } from '../../protocol/errors.js';
import type { ClientContext } from '../context.js';
import { Contender, type Task } from './contender.js';
import type { QueueStanding } from './queue-view.js';
import { prefixOf } from './queue.js';
import { bytesOf, invalid } from '../../protocol/requests.js';
import { follow, LazyController, sleepUnless } from '../../common/signals.js';
import { nextStepAfter, refusalFor, type Refusal } from './wait-verdicts.js';

const retryMs = 200;
const maxRetryMs = 5_000;

let defaultValue: Buffer | undefined;

export async function lock<T>(context: ClientContext, name: string, task: Task<T>, options: LockOptions): Promise<T> {
  checkWait(task, options);
  try {
    const acquisition = new Acquisition(context, name, options, context.attempts.locksEnd);
    const holder = await acquisition.run(context.clock.results);
    const outcome = await runTask(holder, `the task of the lock ${name}`, task);
    if ('lost' in outcome) throw outcome.lost;
    if (mayBeCutShort(context, holder)) context.attempts.callFailed(context.closing.reason);
    return outcome.value;
  } catch (error) {
    context.attempts.callFailed(error);
    throw error;
  }
}

export async function elect<T>(context: ClientContext, name: string, lead: Task<T>, options: LockOptions): Promise<T> {
  checkWait(lead, options);
  const { attempts, draining, closing } = context;
  // The task of a job or of `runOnce` may need this election to finish within the grace period, as it may need a lock.
  // Any other candidate withdraws as soon as the client begins to close.
  const closed = attempts.isAnyRunning ? attempts.locksEnd : draining;
  const callFailed = attempts.beginLongCall();
  try {
    for (;;) {
      const acquisition = new Acquisition(context, name, { ...options, timeoutMs: Infinity }, closed);
      const holder = await acquisition.run(context.clock.results);
      const outcome = await runTask(holder, `the leader's task of ${name}`, lead);
      if ('lost' in outcome) continue;
      if (mayBeCutShort(context, holder)) callFailed(closing.reason);
      return outcome.value;
    }
  } catch (error) {
    callFailed(error);
    throw error;
  }
}

/**
 * A task that stops early because the client closes may return as if it had done its work. If a job's task has called
 * this `lock` or `elect`, that attempt of the job must not count as done.
 */
function mayBeCutShort({ closing }: ClientContext, holder: Contender): boolean {
  return closing.aborted && holder.isSignalObserved;
}

async function runTask<T>(holder: Contender, subject: string, task: Task<T>): ReturnType<typeof holder.run<T>> {
  const outcome = await holder.run((held) => holder.supervise(subject, () => task(held)));
  if ('lost' in outcome && holder.hasTimedOut) holder.warnOfLoss(subject, 'Another holder may have run beside it');
  return outcome;
}

export function checkWait(task: unknown, { signal, timeoutMs = Infinity }: CallOptions): void {
  checkFunction('task', task);
  checkSignal(signal);
  if (!(typeof timeoutMs === 'number' && timeoutMs >= 0)) throw invalid('timeoutMs', 'be 0 or more', timeoutMs);
}

/**
 * Waits for the lock, and resolves to the contender that holds it. Queues again after a lost lease, and also after an
 * outage if the caller has given a `timeoutMs` above 0. The rules are in `wait-verdicts.ts`.
 *
 * @param closed - Fires when the closing client stops serving this caller. The wait then rejects with its reason.
 */
export async function acquire(
  context: ClientContext,
  name: string,
  options: LockOptions,
  closed: AbortSignal,
): Promise<Contender> {
  return new Acquisition(context, name, options, closed).run();
}

/** How the wait of one contender has ended. */
type Outcome =
  | { readonly standing: QueueStanding; readonly failure?: undefined }
  | { readonly standing?: undefined; readonly failure: unknown };

/** One caller's wait for a lock. It queues with a new `Contender` after a lost lease or an outage. */
class Acquisition {
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #options: LockOptions;
  readonly #closed: AbortSignal;
  readonly #timeoutMs: number;
  readonly #value: Buffer;
  /** Fires at the time limit, by the caller's signal, and by `#closed`. */
  readonly #over = new LazyController();
  #contender: Contender | undefined;
  #losses = 0;
  /** The last failure to reach the store, unless the lock was seen to be busy afterwards. */
  #outage: SynodError | undefined;

  constructor(context: ClientContext, name: string, options: LockOptions, closed: AbortSignal) {
    this.#context = context;
    this.#name = name;
    this.#options = options;
    this.#closed = closed;
    this.#timeoutMs = options.timeoutMs ?? Infinity;
    this.#value = valueOf(options);
  }

  /** @param results - Given if a task of the program starts next. That start waits there for its turn, like a result. */
  async run(results?: ResultQueue): Promise<Contender> {
    const { clock, waits } = this.#context;
    const endWait = waits.begin('the wait for the lock', prefixOf(this.#name));
    const abort = (): void => {
      this.#over.abort(() => 'the wait is over');
      this.#contender?.stopWaiting();
    };
    const hasTimer = this.#timeoutMs > 0 && this.#timeoutMs < Infinity;
    const cancelTimer = hasTimer ? after(clock, this.#timeoutMs, abort) : undefined;
    const unfollow = follow({ abort }, this.#closed, this.#options.signal);
    try {
      for (;;) {
        this.#closed.throwIfAborted();
        const contender = new Contender(this.#context, this.#name, this.#options);
        const outcome = await this.#queue(contender);
        const isGranted = outcome.standing === 'holds' && !this.#over.aborted;
        if (isGranted && results) await results.turn();
        // The lock was granted in time, so the time limit no longer counts. All else may have happened during the turn.
        const isCancelled = this.#closed.aborted || this.#options.signal?.aborted === true;
        if (isGranted && !contender.isLost && !isCancelled) return contender;
        await this.#withdraw(contender, outcome);
      }
    } finally {
      cancelTimer?.();
      unfollow();
      endWait();
    }
  }

  async #queue(contender: Contender): Promise<Outcome> {
    if (this.#over.aborted) return { standing: 'unknown' };
    this.#contender = contender;
    try {
      return { standing: await contender.queue(this.#value, this.#timeoutMs > 0) };
    } catch (failure) {
      return { failure };
    }
  }

  /** Takes a contender out of the queue. Resolves after the pause before the next one, or rejects to end the wait. */
  async #withdraw(contender: Contender, { standing, failure }: Outcome): Promise<void> {
    const { clock, spareLeases } = this.#context;
    const isOver = this.#over.aborted;
    const isLeaseLost = contender.isLost || hasCode(failure, 'unknown_lease');
    if (isTransient(failure)) this.#outage = failure;
    else if (contender.wasBlocked) this.#outage = undefined;
    // Whatever has ended this lease may have ended the spare ones too.
    if (isLeaseLost) spareLeases.discard();
    const released = contender.release();
    const step = nextStepAfter({
      isOver,
      isLeaseLost,
      isOutage: isTransient(failure),
      waitsThroughOutages: Boolean(this.#options.timeoutMs),
      isCutOffByRemoval: isCutOffByRemoval(failure),
    });
    if (step !== 'giveUp') {
      const ms = step === 'queueAfterLoss' ? this.#pauseAfterLoss() : retryMs;
      if (ms > 0) await sleepUnless(clock, ms, this.#over.signal);
      return;
    }
    const isReachable = await released;
    const refusal = refusalFor({
      isClientClosing: this.#closed.aborted,
      isCancelled: this.#options.signal?.aborted === true,
      isTurnedAway: standing === 'waits',
      isOver,
      wasBlocked: contender.wasBlocked,
      isReachable,
      hasSeenOutage: this.#outage !== undefined,
    });
    throw this.#errorFor(refusal, failure);
  }

  #errorFor(refusal: Refusal, failure: unknown): unknown {
    switch (refusal) {
      case 'closed':
        return this.#closed.reason;
      case 'cancelled':
        return new SynodError('cancelled', `the wait for ${this.#name} was cancelled`, {
          cause: this.#options.signal?.reason,
        });
      case 'busy':
        return busy(this.#name, this.#timeoutMs);
      case 'outage':
        return this.#outage;
      case 'unanswered':
        return unanswered(this.#name, this.#timeoutMs, fieldsOf(failure).earlierProblem);
      case 'failure':
        return failure;
    }
  }

  /**
   * Returns the backoff before queueing again after a lost lease. It grows, because a store that is too slow for the
   * renewals would only get slower by new leases.
   */
  #pauseAfterLoss(): number {
    const ms = Math.min(retryMs * (2 ** this.#losses - 1), maxRetryMs);
    this.#losses++;
    return ms;
  }
}

function valueOf({ value }: LockOptions): Buffer {
  if (value !== undefined) return bytesOf(value);
  defaultValue ??= bytesOf(`${hostname()}:${process.pid}`);
  return defaultValue;
}

/**
 * Whether the embedded server was removed from its cluster while a write was in flight. A server that uses the option
 * `discover` then rejoins by itself, and the wait goes on with a new lease. If the write has put a key, that key is
 * deleted with the old lease.
 */
function isCutOffByRemoval(error: unknown): boolean {
  return isTransient(error) && !error.definite && hasCode(error.cause, 'removed');
}

function busy(name: string, timeoutMs: number): SynodError {
  const error = new SynodError('deadline', `the lock ${name} was not free within ${timeoutMs} ms`);
  return Object.assign(error, { busy: true });
}

function unanswered(name: string, timeoutMs: number, problem: string | undefined): SynodError {
  const cause = new SynodError('unavailable', 'the store did not answer');
  const finding = `the lock ${name} may be free, but ${cause.message} within ${timeoutMs} ms`;
  return new SynodError('deadline', problem === undefined ? finding : `${finding}: ${problem}`, { cause });
}
