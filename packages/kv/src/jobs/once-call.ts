// One call of `runOnce`: it looks for the record of completion, takes the lock, looks again, records its attempt, runs the
// task, and records the completion.
import { SynodError } from '@synod/kernel';
import { restate, withoutNothingDone } from '@synod/kernel/internal/error-fields';
import type { CallOptions } from '@synod/replica';
import type { Condition, Holding, RunOnceOptions, RunOnceResult } from '../api.js';
import type { Contender, Task } from '../client/locks/contender.js';
import { defaultTtl } from '../client/leases/lease.js';
import { acquire, checkWait } from '../client/locks/lock.js';
import { optionCheck } from '../client/requests.js';
import { follow } from '../client/signals.js';
import { every } from '../clock.js';
import type { KeyValue } from '../protocol.js';
import { Attempt, type Result } from './attempt.js';
import { attemptOf, describeAttempt, openAttemptOf, withEnding, withoutRunner, withStart } from './attempts.js';
import type { Ending, RunRecord } from './attempts.js';
import { checkIsObject, checkName, checkRunOptions, defaultKeep, maxKeep } from './checks.js';
import { GuardedRecord } from './guarded-record.js';
import { oncePrefixes } from './keys.js';
import type { RecordStore } from './record-store.js';

/** A task that loses every lock must not be repeated for ever. */
const maxStarts = 2;
/** The record of a failure is tried once, because the caller waits for its error. */
const failureMs = 2_000;
const longestRenewalMs = 3_600_000;
const checkNames = optionCheck('runOnce', 'ttl', 'keep', 'attempts', 'signal', 'timeoutMs');

/** A run of the task that has done all its work. The token in `ending` tells it from every other run. */
interface Completion<T> {
  readonly value: T;
  readonly ending: Ending;
}

/** One time that the call holds the lock. */
interface Turn {
  readonly contender: Contender;
  readonly held: Holding;
  readonly attempts: GuardedRecord;
}

export class OnceCall<T> {
  readonly #store: RecordStore;
  readonly #name: string;
  readonly #key: string;
  readonly #task: Task<T>;
  readonly #options: RunOnceOptions;
  /** Fires when the caller's signal does, or the client begins to close. */
  readonly #cancelled = new AbortController();
  #deadline = Infinity;
  /** The revision at which the call began. */
  #arrivedAt: number | undefined;
  #starts = 0;
  #completion: Completion<T> | undefined;
  #record: KeyValue | undefined;

  constructor(store: RecordStore, name: string, task: Task<T>, options: RunOnceOptions) {
    // Everything is checked first, so that a mistake shows neither only after the task nor only for the runner.
    checkName('name', name);
    checkIsObject(options);
    checkNames(options);
    checkWait(task, options);
    checkRunOptions(options);
    this.#store = store;
    this.#name = name;
    this.#key = oncePrefixes.record + name;
    this.#task = task;
    this.#options = options;
  }

  async run(): Promise<RunOnceResult<T>> {
    const unfollow = follow(this.#cancelled, this.#store.context.draining, this.#options.signal);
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
    const isOwn = completion !== undefined && recordOf(completion.ending.token) === this.#record.value.toString();
    return isOwn ? { ran: true, value: completion.value } : { ran: false };
  }

  /** Holds the lock once. If there is no record afterwards, the lock was lost. */
  async #takeTurn(): Promise<void> {
    const { ttl, signal, timeoutMs } = this.#options;
    const { context, holder } = this.#store;
    // With 0, the requests of a lock would have the client's limit instead of this call's.
    const waitMs = timeoutMs === 0 ? 0 : Math.max(1, this.#leftMs);
    const options = { ttl, signal, timeoutMs: waitMs, value: holder };
    const contender = await acquire(context, oncePrefixes.lock + this.#name, this.#task, options).catch(
      async (error: Error) => {
        // The holder may be another waiter, or a runner that has died after it wrote the record.
        if ('busy' in error) await this.#readRecord();
        if (!this.#record) throw error;
      },
    );
    if (!contender) return;
    const outcome = await contender.run((held) => this.#whileHolding(contender, held));
    if (this.#record) return;
    // Once the task is complete, the loss of its lock is no failure.
    if (this.#completion)
      return this.#attemptsUnder({ key: this.#key, createRevision: 0 }).noteCompletion(this.#completion.ending);
    const mayStartAgain = this.#starts < maxStarts && this.#leftMs > 0;
    if ('lost' in outcome && !mayStartAgain) throw outcome.lost;
  }

  async #whileHolding(contender: Contender, held: Holding): Promise<void> {
    const attempts = this.#attemptsUnder(held.guard);
    const readAttempts = (): Promise<void> => this.#beforeTask((limits) => attempts.read(limits));
    await Promise.all([this.#readRecord(), readAttempts()]);
    if (this.#record) return;
    const followsAnother = contender.wasBlocked && !this.#completion;
    // Half of the time that is left remains for the start.
    const hasPaused = followsAnother && (await attempts.awaitLateRunner(this.#leftMs / 2, this.#cancelled.signal));
    if (hasPaused) await readAttempts();
    const turn = { contender, held, attempts };
    const isComplete = this.#completion !== undefined || attempts.record.completedBy !== undefined;
    const mayStart = !isComplete && (await this.#recordStart(turn));
    // A task that was complete under an earlier lock only lacks its record. That may have been noted just now.
    const completedBy = this.#completion?.ending.token ?? attempts.record.completedBy;
    if (completedBy !== undefined) return this.#writeRecord(turn, completedBy);
    if (!mayStart) return;
    this.#completion = await this.#runTask(turn);
    this.#startTimeLimit();
    await this.#writeRecord(turn, held.token);
  }

  #attemptsUnder(guard: Condition): GuardedRecord {
    const keepOf = (record: RunRecord): number => (openAttemptOf(record) ? this.#keepWhileOpen : this.#keep);
    return new GuardedRecord(this.#store, oncePrefixes.attempts + this.#name, [guard], keepOf);
  }

  /** Resolves to whether the task may start. Rejects if the callers that wait together have used up their attempts. */
  async #recordStart(turn: Turn): Promise<boolean> {
    const { held, attempts } = turn;
    const { runner } = this.#store;
    this.#throwIfCancelled();
    held.signal.throwIfAborted();
    const round = this.#startsOfRound(turn);
    const isExhausted = round >= (this.#options.attempts ?? Infinity);
    const change = (record: RunRecord): RunRecord => {
      if (attemptOf(record, held.token) || record.completedBy !== undefined) return record;
      const settled = withoutRunner(record, this.#store.now);
      if (!isExhausted) return withStart({ ...settled, round: round + 1 }, held.token, runner, this.#store.now);
      return settled === record ? record : { ...settled, round };
    };
    const isRecorded = await this.#beforeTask((limits) => attempts.update(change, limits)).catch((error: unknown) => {
      // Whatever has become of the write, the task has not started.
      throw error instanceof SynodError ? restate(error, error.code, { definite: true, cause: error }) : error;
    });
    if (attempts.record.completedBy !== undefined) return false;
    if (isRecorded && isExhausted) throw this.#exhausted(round, attempts.record);
    return isRecorded;
  }

  /** How many starts were made by the callers that have waited together with this one. */
  #startsOfRound({ contender, attempts }: Turn): number {
    const { stored, record } = attempts;
    const isWrittenSinceArrival = stored !== undefined && stored.modRevision > this.#arrivedAt!;
    if (isWrittenSinceArrival) return record.round ?? 0;
    // Its runner may have died before this call began, as before a mended deployment. So its predecessors do not count.
    const hasWaitedForRunner = contender.wasBlocked && openAttemptOf(record) !== undefined;
    return hasWaitedForRunner ? 1 : 0;
  }

  async #runTask(turn: Turn): Promise<Completion<T>> {
    const { contender, held, attempts } = turn;
    const attempt = new Attempt<T>({ ...turn, store: this.#store, record: attempts, subject: this.#subject });
    this.#starts++;
    const stopRenewals = this.#renewWhileRunning(attempts);
    const result = await attempt.run(this.#task);
    stopRenewals();
    // A task may obey the caller's own signal without reading the one that it is given.
    const hasOnlyLostLock = contender.isLost && !this.#options.signal?.aborted;
    const mayHaveStoppedEarly = attempt.wasSignalled && !(attempt.isBlind && hasOnlyLostLock);
    const isComplete = result.hasReturned && !mayHaveStoppedEarly;
    attempt.warnOfLoss(isComplete);
    if (isComplete) return { value: result.value, ending: attempt.ending('done') };
    const error = this.#errorOf(result, held);
    // Without the lock it can write nothing, and the next holder records the loss.
    if (!contender.isLost) await this.#recordFailure(attempts, attempt, error);
    throw error;
  }

  #errorOf(result: Result<T>, held: Holding): unknown {
    if (!result.hasReturned) return result.error;
    const message = `${this.#subject} was told to stop before it returned, so it is not recorded and may run again`;
    return new SynodError('cancelled', message, { definite: false, cause: held.signal.reason });
  }

  async #recordFailure(attempts: GuardedRecord, attempt: Attempt<T>, error: unknown): Promise<void> {
    const { closing, warn } = this.#store.context;
    const ending = attempt.ending(this.#cancelled.signal.aborted ? 'interrupted' : 'failed', error);
    if (closing.aborted) {
      const advice =
        'It runs again only if a process calls runOnce for it; with defineJob, the next worker would take it up';
      warn('job-interrupted', `${this.#subject} was interrupted, because the client has closed. ${advice}`);
    }
    // If this fails, the attempt reads as lost.
    await attempts.update((record) => withEnding(record, ending), { timeoutMs: failureMs }).catch(() => {});
  }

  /** The record of a task that runs for longer than `keep` must not expire meanwhile. Returns the function that stops this. */
  #renewWhileRunning(attempts: GuardedRecord): () => void {
    const { backend, clock } = this.#store.context;
    const renew = (): void => {
      const ID = attempts.stored?.lease;
      // The next renewal makes up for one that fails.
      if (ID) backend.call('leaseKeepAlive', { ID }, { isIdempotent: true }).catch(() => {});
    };
    const everyMs = Math.min((this.#keepWhileOpen * 1000) / 4, longestRenewalMs);
    return every(clock, everyMs, renew, { background: true });
  }

  async #readRecord(): Promise<void> {
    const { kv, revision } = await this.#beforeTask((limits) => this.#store.read(this.#key, limits));
    this.#record = kv;
    this.#arrivedAt ??= revision;
  }

  /** It goes on after the holder's own deadline, because a store that was down has kept the lock. The guard decides. */
  async #writeRecord({ held, attempts }: Turn, completedBy: number): Promise<void> {
    const key = this.#key;
    const record = recordOf(completedBy);
    const withOwn = this.#completion ? withEnding(attempts.record, this.#completion.ending) : attempts.record;
    // Somebody may delete the record, and the task must then run again.
    const ended = { ...withoutRunner(withOwn, this.#store.now), completedBy: undefined };
    const write = (limits: CallOptions): Promise<(KeyValue | undefined)[]> => {
      // A client that closes does not wait for the store for longer than its lock lasts.
      if (held.signal.aborted) this.#throwIfCancelled();
      return this.#store.commit(
        {
          conditions: [held.guard, { key, createRevision: 0 }],
          writes: (lease) => [
            { put: key, value: record, lease },
            { put: attempts.key, value: ended, lease },
          ],
          keep: this.#keep,
          reads: [key, attempts.key],
        },
        limits,
      );
    };
    const [stored, storedAttempts] = await this.#throughOutages(this.#options.signal, write);
    this.#record = stored;
    attempts.saw(storedAttempts);
  }

  #beforeTask<R>(request: (limits: CallOptions) => Promise<R>): Promise<R> {
    return this.#throughOutages(this.#cancelled.signal, (limits) => {
      this.#throwIfCancelled();
      return request(limits);
    });
  }

  #throughOutages<R>(signal: AbortSignal | undefined, request: (limits: CallOptions) => Promise<R>): Promise<R> {
    const isImmediate = this.#options.timeoutMs === 0;
    const patience = { kind: 'runOnce for', key: this.#key, signal, leftMs: () => this.#leftMs, isImmediate };
    return this.#store.throughOutages(patience, request);
  }

  get #subject(): string {
    return `the task ${this.#name}`;
  }

  get #keep(): number {
    return this.#options.keep ?? defaultKeep;
  }

  /** The record of an attempt must outlast the lock of a runner that dies, and the next holder's pause, to be counted. */
  get #keepWhileOpen(): number {
    const twoTtls = Math.min(2 * Math.max(this.#options.ttl ?? defaultTtl, 3), maxKeep);
    return Math.max(this.#keep, twoTtls);
  }

  #startTimeLimit(): void {
    this.#deadline = this.#store.context.clock.now() + (this.#options.timeoutMs ?? Infinity);
  }

  get #leftMs(): number {
    return Math.max(0, Math.ceil(this.#deadline - this.#store.context.clock.now()));
  }

  #throwIfCancelled(): void {
    const { signal } = this.#options;
    this.#store.context.draining.throwIfAborted();
    if (signal?.aborted)
      throw new SynodError('cancelled', `the wait for ${this.#name} was cancelled`, { cause: signal.reason });
  }

  #exhausted(starts: number, { attempts }: RunRecord): SynodError {
    const last = attempts.at(-1);
    const failure = last ? `; ${describeAttempt(last)}` : '';
    return new SynodError('refused', `${this.#subject} has used up its attempts (${starts})${failure}`);
  }

  #unconfirmed(cause: unknown): unknown {
    if (!(cause instanceof SynodError)) return cause;
    const reason = withoutNothingDone(cause);
    const message = `${this.#subject} has run, but its record is not confirmed, so it may run again: ${reason}`;
    return new SynodError(cause.code, message, { definite: false, cause });
  }
}

/** The value of the record of completion. Release 0.4.0 writes the same. */
function recordOf(token: number): string {
  return JSON.stringify({ token });
}
