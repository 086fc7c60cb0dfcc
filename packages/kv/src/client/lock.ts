// Locks and elections. A contender's create revision is its fencing token, and a waiter watches only what blocks it.
import { hostname } from 'node:os';
import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { Condition, Holding, LockOptions, Value } from '../api.js';
import { after, sleep } from '../clock.js';
import { hasCode, isTransient } from '../errors.js';
import { EventType, type Event, type pb } from '../protocol.js';
import type { ClientContext } from './cleanups.js';
import { RenewedLease } from './lease.js';
import { blockersOf, isQueued, keysBelow, marked, newestOf, prefixOf } from './queue.js';
import { bytesOf, compareOf, guardOf, invalid, keysOf, keyValuesOf, putOf, rangeOf } from './requests.js';
import { revisionOf, txnOf, wholeNumber } from './requests.js';
import { untilEvent } from './scans.js';
import { checkedController, checkSignal, follow, sleepUnless } from './signals.js';

/** A holder begins to watch its own key after this time, so that a short task costs no watch. */
const watchAfterMs = 100;
const [retryMs, maxRetryMs] = [200, 5_000];
const keyIsGone = 'has expired or was revoked, or its key was deleted or written without it';

export type Task<T> = (held: Holding) => T | PromiseLike<T>;

export async function lock<T>(context: ClientContext, name: string, task: Task<T>, options: LockOptions): Promise<T> {
  const outcome = await (await acquire(context, name, task, options)).run(task);
  if ('lost' in outcome) throw outcome.lost;
  return outcome.value;
}

export async function elect<T>(context: ClientContext, name: string, lead: Task<T>, options: LockOptions): Promise<T> {
  for (;;) {
    const outcome = await (await acquire(context, name, lead, { ...options, timeoutMs: Infinity })).run(lead);
    if ('value' in outcome) return outcome.value;
  }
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
  const { clock, draining } = context;
  const { timeoutMs = Infinity, signal } = options;
  checkWait(task, options);
  const value = bytesOf(options.value === undefined ? `${hostname()}:${process.pid}` : options.value);
  const endWait = context.waits.begin('the wait for the lock', prefixOf(name));
  const limit = new AbortController();
  const cancelLimit = timeoutMs > 0 && timeoutMs < 2 ** 31 ? after(clock, timeoutMs, () => limit.abort()) : undefined;
  // The limit ends only the wait, so a holder does not hear of a `close` that lets it finish.
  const unfollow = follow(limit, draining);
  let outage: SynodError | undefined;
  try {
    for (let losses = 0; ;) {
      draining.throwIfAborted();
      const contender = new Contender(context, name, options, limit.signal);
      let failure: unknown;
      const isFirst = await contender.queue(value, timeoutMs > 0).catch((error: unknown) => void (failure = error));
      if (isFirst && !contender.signal.aborted) return contender;
      const isLost = contender.isLost || hasCode(failure, 'unknown_lease');
      const isOver = signal?.aborted || limit.signal.aborted;
      outage = isTransient(failure) ? failure : contender.isBlocked ? undefined : outage;
      const released = contender.release({ awaitsDelete: true });
      if (!isOver && (isLost || isCutOffByRemoval(failure) || (isTransient(failure) && options.timeoutMs))) {
        // A store that is too slow for the renewals would only get slower by new leases.
        const ms = isLost ? Math.min(retryMs * (2 ** losses++ - 1), maxRetryMs) : retryMs;
        if (ms > 0) await sleepUnless(clock, ms, signal, limit.signal);
        continue;
      }
      const isReachable = await released;
      draining.throwIfAborted();
      if (signal?.aborted)
        throw new SynodError('cancelled', `the wait for ${name} was cancelled`, { cause: signal.reason });
      if (isFirst === false || (isOver && contender.isBlocked && isReachable)) throw busy(name, timeoutMs);
      throw isOver ? (outage ?? unanswered(name, timeoutMs)) : failure;
    }
  } finally {
    cancelLimit?.();
    unfollow();
    endWait();
  }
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

function permitsOf({ mode, permits }: LockOptions): number {
  if (![undefined, 'exclusive', 'shared'].includes(mode)) throw invalid('mode', 'be exclusive or shared', mode);
  if (mode === 'exclusive' && (permits ?? 1) !== 1) throw invalid('permits', 'be 1 for an exclusive lock', permits);
  if (permits === undefined) return mode === 'shared' ? Infinity : 1;
  return Number(wholeNumber('permits', permits, 1));
}

/** One place in the queue of a lock, with its own lease. */
class Contender {
  /** Whether it last saw others before it. */
  isBlocked = false;
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #prefix: string;
  readonly #permits: number;
  readonly #lease: RenewedLease;
  readonly #controller = checkedController(() => this.isLost);
  readonly #unfollow: () => void;
  #token = 0;
  #deleted: Promise<void> | undefined;

  constructor(context: ClientContext, name: string, options: LockOptions, limit: AbortSignal) {
    this.#context = context;
    this.#name = name;
    this.#prefix = prefixOf(name);
    this.#permits = permitsOf(options);
    this.#lease = new RenewedLease(context, options.ttl, this.#deleteKey);
    this.#unfollow = follow(this.#controller, this.#lease.signal, context.closing, options.signal, limit);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get isLost(): boolean {
    return this.#lease.signal.aborted;
  }

  /** Resolves to whether it holds the lock. */
  async queue(value: Buffer, mayWait: boolean): Promise<boolean> {
    const [{ backend, clock }, { signal }, name] = [this.#context, this, this.#name];
    await this.#lease.start({ signal });
    const request: pb.TxnRequest = {
      compare: [compareOf({ key: this.#key, createRevision: 0 })],
      success: [
        { request: { $case: 'requestRange', value: newestOf(name, { keysOnly: true }) } },
        { request: { $case: 'requestPut', value: putOf(this.#key, marked(this.#permits, value), this.#lease) } },
      ],
      failure: [{ request: { $case: 'requestRange', value: rangeOf(keysOf(this.#key)) } }],
    };
    const response = await backend.call('txn', request, { signal, isIdempotent: true });
    const [found] = keyValuesOf(response.responses[0]!);
    this.#token = response.succeeded ? revisionOf(response) : Number(found!.createRevision);
    if (!found) return true;
    for (const place = { name, token: this.#token, permits: this.#permits }; ;) {
      const { blockers, revision } = await blockersOf(backend, place, { signal });
      this.isBlocked = blockers.length > 0;
      // No older key can appear, so it is enough that this one still exists afterwards.
      if (!this.isBlocked) return (await this.#revisionIfQueued(signal)) !== undefined;
      if (!mayWait) return false;
      // The end of a lease that has lost its key causes no event.
      if (blockers.every((kv) => isQueued(name, kv)))
        await this.#change(
          blockers.map(({ key }) => key),
          revision,
          signal,
        );
      else await sleep(clock, retryMs);
    }
  }

  /** Runs the task, and releases the lock. */
  async run<T>(task: Task<T>): Promise<{ value: T } | { lost: SynodError }> {
    const endTask = this.#context.tasks.begin();
    const cancelWatch = after(this.#context.clock, watchAfterMs, () => void this.#watchOwnKey());
    try {
      const [token, guard] = [this.#token, guardOf(this.#key, this.#token, this.#lease.id)];
      const setValue: Holding['setValue'] = (value, options = {}) => this.#setValue(guard, value, options);
      const value = await task({ signal: this.signal, token, guard, setValue });
      return this.isLost ? { lost: this.#lost() } : { value };
    } catch (error) {
      if (this.isLost) return { lost: this.#lost(error) };
      throw error;
    } finally {
      cancelWatch();
      endTask();
      await this.release({ awaitsDelete: this.isLost });
    }
  }

  /** Resolves to whether the store has confirmed it within a second. The delete costs another round trip. */
  release({ awaitsDelete }: { awaitsDelete: boolean }): Promise<boolean> {
    if (!this.signal.aborted) this.#controller.abort(new SynodError('cancelled', `the lock ${this.#name} is released`));
    this.#unfollow();
    return this.#context.cleanups.briefly(this.#lease.revoke().then(() => (awaitsDelete ? this.#deleted : undefined)));
  }

  /** For a key that somebody has written without its lease. Once that has ended, no late request can put the key again. */
  readonly #deleteKey = (): void => {
    const request = { ...keysOf(this.#key), prevKv: false };
    this.#deleted = this.#context.cleanups.run((options) =>
      this.#context.backend.call('deleteRange', request, options),
    );
  };

  get #key(): string {
    return this.#prefix + this.#lease.id.toString(16);
  }

  #lost(cause?: unknown): SynodError {
    const message = `the lock ${this.#name} was lost: ${(this.#lease.signal.reason as Error).message}`;
    return new SynodError('lock_lost', message, { definite: false, cause });
  }

  async #setValue(guard: Condition, value: Value, options: CallOptions): Promise<void> {
    const put = { put: this.#key, value: marked(this.#permits, bytesOf(value)), lease: this.#lease };
    if ((await this.#context.backend.call('txn', txnOf({ if: [guard], then: [put] }), options)).succeeded) return;
    this.#lease.lose(keyIsGone);
    throw new SynodError('lock_lost', `the lock ${this.#name} is no longer held; its value was not changed`);
  }

  /** Notices that somebody has deleted or rewritten the key, or revoked the lease. The deadline does not depend on it. */
  async #watchOwnKey(): Promise<void> {
    const { signal } = this.#lease;
    while (!signal.aborted) {
      try {
        const revision = await this.#revisionIfQueued(signal);
        if (revision !== undefined) await this.#change([Buffer.from(this.#key)], revision, signal);
      } catch {
        if (!signal.aborted) await sleep(this.#context.clock, retryMs, { background: true });
      }
    }
  }

  /** The current revision. If the key is gone or has left the lease, it gives up the lease instead. */
  async #revisionIfQueued(signal: AbortSignal): Promise<number | undefined> {
    const request = rangeOf(keysOf(this.#key), { keysOnly: true });
    const response = await this.#context.backend.call('range', request, { signal });
    const [kv] = response.kvs;
    if (kv?.createRevision === BigInt(this.#token) && kv.lease === this.#lease.id) return revisionOf(response);
    this.#lease.lose(keyIsGone);
    return undefined;
  }

  /** Waits until one of the keys may have changed after a revision. */
  #change(keys: readonly Buffer[], revision: number, signal: AbortSignal): Promise<void> {
    const ids = new Set(keys.map((key) => key.toString('latin1')));
    const isChange = ({ type, kv }: Event): boolean =>
      (type === EventType.DELETE || kv!.modRevision > revision) && ids.has(kv!.key.toString('latin1'));
    const watched = keys.length === 1 ? keysOf(keys[0]!) : keysBelow(this.#name);
    return untilEvent(this.#context.backend, watched, revision, signal, isChange);
  }
}
