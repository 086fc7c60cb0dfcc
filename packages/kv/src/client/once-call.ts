// One call of `runOnce`: it looks for the record, takes the lock, looks again, runs the task, and writes the record.
import { isText, SynodError } from '@synod/kernel';
import { restate, withoutNothingDone } from '@synod/kernel/internal/error-fields';
import type { CallOptions } from '@synod/replica';
import type { Holding, RunOnceOptions, RunOnceResult, Value } from '../api.js';
import { hasCode, isTransient } from '../errors.js';
import type { KeyValue } from '../protocol.js';
import type { ClientContext } from './context.js';
import { checkTtl } from './lease.js';
import type { Task } from './contender.js';
import { acquire, checkWait } from './lock.js';
import { invalid, keysOf, keyValuesOf, optionCheck, rangeOf, txnOf } from './requests.js';
import { follow, sleepUnless } from './signals.js';
import type { TtlLeases } from './ttl-leases.js';

/** Records lie apart from locks, because a lock looks through all keys below its name. All releases must agree on both. */
export const oncePrefixes = { record: 'run-once/done/', lock: 'run-once/lock/' };

const defaultKeep = 7 * 24 * 3_600;
/** The longest TTL that etcd and Synod grant. */
const maxKeep = 9_000_000_000;
const retryMs = 200;
/** A request gets a fair chance even at the end of the time limit, or a healthy store would fail it. */
const attemptMs = { least: 1_000, most: 10_000 };
/** A task that blocks its process for a whole TTL loses every lock, and must not be repeated for ever. */
const maxStarts = 2;
const checkNames = optionCheck('runOnce', 'ttl', 'keep', 'signal', 'timeoutMs');

/** What `runOnce` needs of a client beyond its public methods. */
export interface ClientParts {
  readonly context: ClientContext;
  readonly ttls: TtlLeases;
}

/** A run of the task that has ended under its lock. The token in `record` tells it from every other run. */
interface Completion<T> {
  readonly value: T;
  readonly record: string;
}

export class OnceCall<T> {
  readonly #context: ClientContext;
  readonly #ttls: TtlLeases;
  readonly #name: string;
  readonly #key: string;
  readonly #task: Task<T>;
  readonly #options: RunOnceOptions;
  /** Fires when the caller's signal does, or the client begins to close. */
  readonly #cancelled = new AbortController();
  readonly #holder: Value | undefined;
  #deadline = Infinity;
  #starts = 0;
  #completion: Completion<T> | undefined;
  #record: KeyValue | undefined;

  /** `holder`: the value of its lock. The default names the process, which a simulation must not depend on. */
  constructor({ context, ttls }: ClientParts, name: string, task: Task<T>, options: RunOnceOptions, holder?: Value) {
    checkArguments(name, task, options);
    this.#context = context;
    this.#ttls = ttls;
    this.#name = name;
    this.#key = oncePrefixes.record + name;
    this.#task = task;
    this.#options = options;
    this.#holder = holder;
  }

  async run(): Promise<RunOnceResult<T>> {
    const unfollow = follow(this.#cancelled, this.#context.draining, this.#options.signal);
    this.#startTimeLimit();
    try {
      await this.#readRecord();
      while (!this.#record) await this.#takeTurn();
    } catch (error) {
      throw this.#completion ? this.#unconfirmed(error) : error;
    } finally {
      unfollow();
    }
    const completion = this.#completion;
    return completion?.record === this.#record.value.toString()
      ? { ran: true, value: completion.value }
      : { ran: false };
  }

  /** Holds the lock once. If there is no record afterwards, the lock was lost. */
  async #takeTurn(): Promise<void> {
    const { ttl, signal, timeoutMs } = this.#options;
    // With 0, the requests of a lock would have the client's limit instead of this call's.
    const waitMs = timeoutMs === 0 ? 0 : Math.max(1, this.#leftMs);
    const options = { ttl, signal, timeoutMs: waitMs, value: this.#holder };
    const contender = await acquire(this.#context, oncePrefixes.lock + this.#name, this.#task, options).catch(
      async (error: Error) => {
        // The holder may be another waiter, or a runner that has died after it wrote the record.
        if ('busy' in error) await this.#readRecord();
        if (!this.#record) throw error;
      },
    );
    if (!contender) return;
    const outcome = await contender.run((held) => this.#whileHolding(held));
    // Once the task is complete, the loss of its lock is no failure.
    if (this.#record || this.#completion) return;
    const mayStartAgain = this.#starts < maxStarts && this.#leftMs > 0;
    if ('lost' in outcome && !mayStartAgain) throw outcome.lost;
  }

  async #whileHolding(held: Holding): Promise<void> {
    await this.#readRecord();
    if (this.#record) return;
    // A task that was complete under an earlier lock only lacks its record.
    this.#completion ??= await this.#runTask(held);
    await this.#writeRecord(held, this.#completion.record);
  }

  async #runTask(held: Holding): Promise<Completion<T>> {
    this.#throwIfCancelled();
    held.signal.throwIfAborted();
    this.#starts++;
    const task = this.#task;
    const value = await task(held);
    // The task may have obeyed its signal, and left its work half done.
    if (held.signal.aborted) {
      const message = `the task ${this.#name} was told to stop before it returned, so it is not recorded and may run again`;
      throw new SynodError('cancelled', message, { definite: false, cause: held.signal.reason });
    }
    this.#startTimeLimit();
    return { value, record: JSON.stringify({ token: held.token }) };
  }

  async #readRecord(): Promise<void> {
    const request = rangeOf(keysOf(this.#key));
    const { kvs } = await this.#throughOutages(this.#cancelled.signal, (limits) => {
      this.#throwIfCancelled();
      return this.#context.backend.call('range', request, limits);
    });
    this.#record = kvs[0];
  }

  /** It goes on after the holder's own deadline, because a store that was down has kept the lock. The guard decides. */
  async #writeRecord(held: Holding, value: string): Promise<void> {
    const { keep = defaultKeep, signal } = this.#options;
    const attempt = async (limits: CallOptions): Promise<KeyValue | undefined> => {
      // A client that closes does not wait for the store for longer than its lock lasts.
      if (held.signal.aborted) this.#throwIfCancelled();
      if (keep === Infinity) return this.#putUnlessRecorded(held, value, undefined, limits);
      const put = (lease: bigint): Promise<KeyValue | undefined> => this.#putUnlessRecorded(held, value, lease, limits);
      return this.#ttls.with({ ...limits, ttl: keep }, put, (record, lease) => record?.lease === lease);
    };
    this.#record = await this.#throughOutages(signal, attempt);
  }

  /** Resolves to the record as it is afterwards, so a repeat settles the unknown outcome of an earlier attempt. */
  async #putUnlessRecorded(
    { guard }: Holding,
    value: string,
    lease: bigint | undefined,
    limits: CallOptions,
  ): Promise<KeyValue | undefined> {
    const key = this.#key;
    const request = txnOf({
      if: [guard, { key, createRevision: 0 }],
      then: [{ put: key, value, lease }, { get: key }],
      else: [{ get: key }],
    });
    try {
      const { responses } = await this.#context.backend.call('txn', request, { ...limits, isIdempotent: true });
      return keyValuesOf(responses.at(-1)!)[0];
    } catch (cause) {
      if (isTransient(cause)) throw cause;
      const error = cause as SynodError;
      // The store may have refused only a second copy. A definite error would revoke the lease, and the record with it.
      throw restate(error, error.code, { definite: false, cause });
    }
  }

  /** Repeats an attempt until the store answers or the time is up. */
  async #throughOutages<R>(signal: AbortSignal | undefined, attempt: (limits: CallOptions) => Promise<R>): Promise<R> {
    const { clock, closing, waits } = this.#context;
    const endWait = waits.begin('runOnce for', this.#key);
    try {
      for (;;) {
        try {
          return await attempt({ signal, timeoutMs: this.#attemptMs });
        } catch (error) {
          // The lease of a short `keep` can expire before the record arrives.
          const mayPass = isTransient(error) || hasCode(error, 'unknown_lease');
          if (!mayPass) throw error;
          // The call would have outlasted the outage, so it is the close that ends it.
          closing.throwIfAborted();
          await sleepUnless(clock, Math.min(retryMs, this.#leftMs), signal, closing);
          if (this.#leftMs === 0) throw error;
        }
      }
    } finally {
      endWait();
    }
  }

  #startTimeLimit(): void {
    this.#deadline = this.#context.clock.now() + (this.#options.timeoutMs ?? Infinity);
  }

  get #leftMs(): number {
    return Math.max(0, Math.ceil(this.#deadline - this.#context.clock.now()));
  }

  /** The limit of one request. With `timeoutMs: 0` it is the client's own, as for a lock. */
  get #attemptMs(): number | undefined {
    if (this.#options.timeoutMs === 0) return undefined;
    return Math.min(Math.max(this.#leftMs, attemptMs.least), attemptMs.most);
  }

  #throwIfCancelled(): void {
    const { signal } = this.#options;
    this.#context.draining.throwIfAborted();
    if (signal?.aborted)
      throw new SynodError('cancelled', `the wait for ${this.#name} was cancelled`, { cause: signal.reason });
  }

  #unconfirmed(cause: unknown): unknown {
    if (!(cause instanceof SynodError)) return cause;
    const reason = withoutNothingDone(cause);
    const message = `the task ${this.#name} has run, but its record is not confirmed, so it may run again: ${reason}`;
    return new SynodError(cause.code, message, { definite: false, cause });
  }
}

/** Everything is checked first, so that a mistake shows neither only after the task nor only for the runner. */
function checkArguments(name: string, task: unknown, options: RunOnceOptions): void {
  if (typeof name !== 'string' || name === '' || !isText(name))
    throw invalid('name', 'be well-formed text that is not empty', name);
  if (typeof options !== 'object' || options === null) throw invalid('options', 'be an object', options);
  checkNames(options);
  checkWait(task, options);
  const { ttl, keep = defaultKeep } = options;
  if (ttl !== undefined) checkTtl(ttl);
  if (keep !== Infinity && !(typeof keep === 'number' && keep > 0 && keep <= maxKeep))
    throw invalid('keep', `be a positive number of seconds up to ${maxKeep}, or Infinity`, keep);
}
