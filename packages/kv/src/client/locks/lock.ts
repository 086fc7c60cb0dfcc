// Locks and elections: how long a caller waits, when it queues again, and which error it gets if it does not get the lock.
import { hostname } from 'node:os';
import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { LockOptions } from '../../api.js';
import { after } from '../../clock.js';
import { hasCode, isTransient } from '../../errors.js';
import type { ClientContext } from '../context.js';
import { Contender, type Task } from './contender.js';
import type { QueueStanding } from './queue-view.js';
import { prefixOf } from './queue.js';
import { bytesOf, invalid } from '../requests.js';
import { checkSignal, follow, LazyController, sleepUnless } from '../signals.js';

const retryMs = 200;
const maxRetryMs = 5_000;

let defaultValue: Buffer | undefined;

export async function lock<T>(context: ClientContext, name: string, task: Task<T>, options: LockOptions): Promise<T> {
  const holder = await acquire(context, name, task, options);
  const outcome = await runTask(holder, `the task of the lock ${name}`, task);
  if ('lost' in outcome) throw outcome.lost;
  return outcome.value;
}

export async function elect<T>(context: ClientContext, name: string, lead: Task<T>, options: LockOptions): Promise<T> {
  for (;;) {
    const holder = await acquire(context, name, lead, { ...options, timeoutMs: Infinity });
    const outcome = await runTask(holder, `the leader's task of ${name}`, lead);
    if ('value' in outcome) return outcome.value;
  }
}

async function runTask<T>(holder: Contender, subject: string, task: Task<T>): ReturnType<typeof holder.run<T>> {
  const outcome = await holder.run((held) => holder.supervise(subject, () => task(held)));
  if ('lost' in outcome && holder.hasTimedOut) holder.warnOfLoss(subject, 'Another holder may have run beside it');
  return outcome;
}

export function checkWait(task: unknown, { signal, timeoutMs = Infinity }: CallOptions): void {
  if (typeof task !== 'function') throw invalid('task', 'be a function', task);
  checkSignal(signal);
  if (!(typeof timeoutMs === 'number' && timeoutMs >= 0)) throw invalid('timeoutMs', 'be 0 or more', timeoutMs);
}

/** Queues until it holds the lock. It queues again after losing its lease, and within a given time limit after an outage. */
export async function acquire(
  context: ClientContext,
  name: string,
  task: unknown,
  options: LockOptions,
): Promise<Contender> {
  checkWait(task, options);
  return new Acquisition(context, name, options).run();
}

/** How the wait of one contender has ended. */
type Outcome =
  | { readonly standing: QueueStanding; readonly failure?: undefined }
  | { readonly standing?: undefined; readonly failure: unknown };

/** One caller's wait, which may take several contenders. */
class Acquisition {
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #options: LockOptions;
  readonly #timeoutMs: number;
  readonly #value: Buffer;
  /** Fires at the time limit, by the caller's signal, and when the client begins to close. */
  readonly #over = new LazyController();
  #contender: Contender | undefined;
  #losses = 0;
  /** The last failure to reach the store, unless the lock was seen to be busy afterwards. */
  #outage: SynodError | undefined;

  constructor(context: ClientContext, name: string, options: LockOptions) {
    this.#context = context;
    this.#name = name;
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? Infinity;
    this.#value = valueOf(options);
  }

  async run(): Promise<Contender> {
    const { clock, draining, waits } = this.#context;
    const endWait = waits.begin('the wait for the lock', prefixOf(this.#name));
    const abort = (): void => {
      this.#over.abort(() => 'the wait is over');
      this.#contender?.stopWaiting();
    };
    const hasTimer = this.#timeoutMs > 0 && this.#timeoutMs < Infinity;
    const cancelTimer = hasTimer ? after(clock, this.#timeoutMs, abort) : undefined;
    const unfollow = follow({ abort }, draining, this.#options.signal);
    try {
      for (;;) {
        draining.throwIfAborted();
        const contender = new Contender(this.#context, this.#name, this.#options);
        const outcome = await this.#queue(contender);
        if (outcome.standing === 'holds' && !contender.isLost && !this.#over.aborted) return contender;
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

  /** Takes a contender out of the queue. Resolves when it is time for the next one, and rejects if there is to be none. */
  async #withdraw(contender: Contender, { standing, failure }: Outcome): Promise<void> {
    const { clock, draining, spareLeases } = this.#context;
    const { signal, timeoutMs } = this.#options;
    const isLost = contender.isLost || hasCode(failure, 'unknown_lease');
    const isOver = this.#over.aborted;
    if (isTransient(failure)) this.#outage = failure;
    else if (contender.wasBlocked) this.#outage = undefined;
    // Whatever has ended this lease may have ended the spare ones too.
    if (isLost) spareLeases.discard();
    const released = contender.release();
    const outlastsOutage = isCutOffByRemoval(failure) || (isTransient(failure) && Boolean(timeoutMs));
    if (!isOver && (isLost || outlastsOutage)) {
      const ms = isLost ? this.#pauseAfterLoss() : retryMs;
      if (ms > 0) await sleepUnless(clock, ms, this.#over.signal);
      return;
    }
    const isReachable = await released;
    draining.throwIfAborted();
    if (signal?.aborted)
      throw new SynodError('cancelled', `the wait for ${this.#name} was cancelled`, { cause: signal.reason });
    if (standing === 'waits' || (isOver && contender.wasBlocked && isReachable))
      throw busy(this.#name, this.#timeoutMs);
    throw isOver ? (this.#outage ?? unanswered(this.#name, this.#timeoutMs)) : failure;
  }

  /** It grows, because a store that is too slow for the renewals would only get slower by new leases. */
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
 * Whether the embedded server was removed while a write was in flight. An instance joins afresh, and the wait goes on
 * with a new lease. Whatever the write has left ends with the old one.
 */
function isCutOffByRemoval(error: unknown): boolean {
  return isTransient(error) && !error.definite && hasCode(error.cause, 'removed');
}

function busy(name: string, timeoutMs: number): SynodError {
  const error = new SynodError('deadline', `the lock ${name} was not free within ${timeoutMs} ms`);
  return Object.assign(error, { busy: true });
}

function unanswered(name: string, timeoutMs: number): SynodError {
  const cause = new SynodError('unavailable', 'the store did not answer');
  return new SynodError('deadline', `the lock ${name} may be free, but ${cause.message} within ${timeoutMs} ms`, {
    cause,
  });
}
