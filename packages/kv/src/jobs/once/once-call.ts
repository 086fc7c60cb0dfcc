// One call of `runOnce`. It makes attempts until the record of completion exists, and is the `Run` of those attempts.
//
// A name has two keys. The record of completion only says that the task is done, and is all that release 0.4.0 knows. The record
// of attempts is the same as a job's. Nothing takes the run up after this call has ended, so a failure goes to the caller.
import { SynodError } from '@synod/kernel';
import { restate, withoutNothingDone } from '@synod/kernel/internal/error-fields';
import type { CallOptions } from '@synod/replica';
import type { Condition, Holding, RunOnceOptions, RunOnceResult } from '../../protocol/api.js';
import type { Contender, Task } from '../../client/locks/contender.js';
import { defaultTtl } from '../../client/leases/lease.js';
import { acquire, checkWait } from '../../client/locks/lock.js';
import { optionCheck } from '../../protocol/requests.js';
import { follow } from '../../common/signals.js';
import { every } from '../../common/clock.js';
import type { KeyValue } from '../../protocol/protocol.js';
import { Attempt, type Hold, type Run, type TaskEnd } from '../attempt.js';
import { attemptOf, describeAttempt, endingOf, openAttemptOf, withEnding, withoutRunner } from '../attempts.js';
import { uncalledEnding, withStart, type Ending, type RunRecord } from '../attempts.js';
import { checkIsObject, checkName, checkRunOptions, defaultKeep, maxKeep } from '../checks.js';
import { GuardedRecord } from '../guarded-record.js';
import { oncePrefixes } from '../../protocol/job-keys.js';
import type { RecordStore, Try } from '../record-store.js';
import { TimeLimit } from '../time-limit.js';

/** How often one call may start its task. A task that loses every lock must not be repeated for ever. */
const maxStarts = 2;
/**
 * The timeout for recording a failed attempt. The write is not retried, because the caller is waiting for its error.
 */
const failureMs = 2_000;
const longestRenewalMs = 3_600_000;
const checkNames = optionCheck('runOnce', 'ttl', 'keep', 'attempts', 'signal', 'timeoutMs');

/** An attempt of this call that is done. The token in `ending` tells it from every other. */
interface Completion<T> {
  readonly value: T;
  readonly ending: Ending;
}

export class OnceCall<T> implements Run<T> {
  readonly subject: string;
  readonly #store: RecordStore;
  readonly #name: string;
  readonly #key: string;
  readonly #task: Task<T>;
  readonly #options: RunOnceOptions;
  /** The call's `timeoutMs`. It limits the wait before the task, and restarts for the wait to record the completion. */
  readonly #limit: TimeLimit;
  /** Fires when the caller's signal does, or when the closing client gives no more locks. */
  readonly #cancelled = new AbortController();
  /** The revision of the call's first read. */
  #arrivedAt: number | undefined;
  #starts = 0;
  /** The end of this call's latest attempt whose task was never called. */
  #uncalled: Ending | undefined;
  #completion: Completion<T> | undefined;
  /** The record of completion, whoever has written it. */
  #done: KeyValue | undefined;

  constructor(store: RecordStore, name: string, task: Task<T>, options: RunOnceOptions) {
    // Check all arguments first. Otherwise a mistake might show only after the task, or only to the caller that runs
    // it.
    checkName('name', name);
    checkIsObject(options);
    checkNames(options);
    checkWait(task, options);
    checkRunOptions(options);
    this.subject = `the task ${name}`;
    this.#store = store;
    this.#name = name;
    this.#key = oncePrefixes.record + name;
    this.#task = task;
    this.#options = options;
    this.#limit = new TimeLimit(store.context.clock, options.timeoutMs);
  }

  async run(): Promise<RunOnceResult<T>> {
    const { attempts } = this.#store.context;
    const unfollow = follow(this.#cancelled, attempts.locksEnd, this.#options.signal);
    try {
      await this.#readDone();
      while (!this.#done) await this.#makeAttempt();
    } catch (error) {
      attempts.callFailed(error);
      throw this.#completion ? this.#unconfirmed(error) : error;
    } finally {
      unfollow();
    }
    const completion = this.#completion;
    const isOwn = completion !== undefined && doneValueOf(completion.ending.token) === this.#done.value.toString();
    return isOwn ? { ran: true, value: completion.value } : { ran: false };
  }

  /**
   * Makes one attempt. If this resolves and `#done` is still unset, the lock was lost, and another attempt is needed.
   */
  async #makeAttempt(): Promise<void> {
    const attempt = new Attempt(this.#store, this, {
      blindTaskIsDoneAfter: 'lostLock',
      closed: this.#store.context.attempts.locksEnd,
      awaitsRelease: true,
      callerSignal: this.#options.signal,
    });
    const lost = await attempt.make();
    // Once the task is done, the loss of its lock is no failure: the next attempt only writes the record.
    if (!lost || this.#done || this.#completion) return;
    const mayStartAgain = this.#starts < maxStarts && this.#limit.leftMs > 0;
    if (!mayStartAgain) throw lost;
  }

  get unrecorded(): Ending | undefined {
    return this.#done ? undefined : this.#completion?.ending;
  }

  async acquire(): Promise<Contender | undefined> {
    const { ttl, signal } = this.#options;
    const { context, holder } = this.#store;
    // Pass at least 1 ms when the time has run out. To a lock, 0 means one try under the client's timeout, which could
    // exceed this call's limit.
    const timeoutMs = this.#limit.isImmediate ? 0 : Math.max(1, this.#limit.leftMs);
    const options = { ttl, signal, timeoutMs, value: holder };
    try {
      return await acquire(context, oncePrefixes.lock + this.#name, options, context.attempts.locksEnd);
    } catch (error) {
      // The task may be done although the lock is busy: its holder may be another waiter, or a process that died after
      // it recorded the completion.
      if ('busy' in (error as Error)) await this.#readDone();
      if (!this.#done) throw error;
      return undefined;
    }
  }

  recordUnder(guard: Condition): GuardedRecord {
    const keepOf = (record: RunRecord): number => (openAttemptOf(record) ? this.#keepWhileOpen : this.#keep);
    return new GuardedRecord(this.#store, oncePrefixes.attempts + this.#name, [guard], keepOf);
  }

  async read({ record }: Hold): Promise<boolean> {
    await Promise.all([this.#readDone(), this.#beforeTask((limits) => record.read(limits))]);
    return !this.#done;
  }

  waitLimit(): { ms: number; signal: AbortSignal } {
    return { ms: this.#limit.leftMs, signal: this.#cancelled.signal };
  }

  /**
   * Writes the record of completion if a task has finished under an earlier lock. Resolves to whether the task must
   * still run. Any other unfinished attempt gets its end in `recordStart`.
   */
  async settle(hold: Hold): Promise<boolean> {
    const completedBy = this.#completion?.ending.token ?? hold.record.record.completedBy;
    if (completedBy === undefined) return true;
    await this.#writeDone(hold, completedBy);
    return false;
  }

  /**
   * Records the start of this attempt. Rejects with `refused` if the callers that wait together have used up
   * `attempts`.
   */
  async recordStart(hold: Hold): Promise<boolean> {
    const { held, record } = hold;
    const { runner } = this.#store;
    this.#throwIfCancelled();
    held.signal.throwIfAborted();
    // If this call's previous attempt never called its task, record that first, because `#noteUncalled` may have
    // failed.
    const uncalled = this.#uncalled;
    if (uncalled) await this.#beforeTask((limits) => record.update((before) => withEnding(before, uncalled), limits));
    const round = this.#startsOfRound(hold);
    const isExhausted = round >= (this.#options.attempts ?? Infinity);
    const change = (before: RunRecord): RunRecord => {
      if (attemptOf(before, held.token) || before.completedBy !== undefined) return before;
      const settled = withoutRunner(before, this.#store.now);
      if (!isExhausted) return withStart({ ...settled, round: round + 1 }, held.token, runner, this.#store.now);
      return settled === before ? before : { ...settled, round };
    };
    const isRecorded = await this.#beforeTask((limits) => record.update(change, limits)).catch((error: unknown) => {
      // The start may have been recorded, but the task has not run. Note that in the background, because the caller's
      // time may be up.
      void this.#noteUncalled(held.token);
      throw error instanceof SynodError ? restate(error, error.code, { definite: true, cause: error }) : error;
    });
    // A previous holder of the lock may just have noted that its task has completed.
    const isNeeded = await this.settle(hold);
    if (!isNeeded) return false;
    if (isRecorded && isExhausted) throw this.#exhausted(round, record.record);
    return isRecorded;
  }

  /** How many starts were made by the callers that have waited together with this one. */
  #startsOfRound({ contender, record: { stored, record } }: Hold): number {
    const isWrittenSinceArrival = stored !== undefined && stored.modRevision > this.#arrivedAt!;
    if (isWrittenSinceArrival) return record.round ?? 0;
    // The record is older than this call, so count only the attempt that this call has waited for. Earlier ones must
    // not use up its attempts, because they may date from before the deploy of a fix.
    const hasWaitedForRunner = contender.wasBlocked && openAttemptOf(record) !== undefined;
    return hasWaitedForRunner ? 1 : 0;
  }

  async callTask({ record }: Hold, observed: Holding): Promise<T> {
    this.#starts++;
    const stopRenewals = this.#renewWhileRunning(record);
    // Call the task through a variable, so that it does not get this object as `this`.
    const task = this.#task;
    try {
      return await task(observed);
    } finally {
      stopRenewals();
    }
  }

  /**
   * Renews the lease of the attempt's record, which would otherwise expire under a task that runs for longer than
   * `keep`. Returns a function that stops the renewals.
   */
  #renewWhileRunning(record: GuardedRecord): () => void {
    const { backend, clock } = this.#store.context;
    const renew = (): void => {
      const ID = record.stored?.lease;
      // The next renewal makes up for one that fails.
      if (ID) backend.call('leaseKeepAlive', { ID }, { isIdempotent: true }).catch(() => {});
    };
    const everyMs = Math.min((this.#keepWhileOpen * 1000) / 4, longestRenewalMs);
    return every(clock, everyMs, renew, { background: true });
  }

  /** Records how the task has ended. Unless the attempt is done, rejects with the error that the caller should get. */
  async recordEnd(hold: Hold, { outcome, result, wasCalled, wasLockLost, stop }: TaskEnd<T>): Promise<void> {
    const { contender, held } = hold;
    if (outcome === 'done' && result.hasReturned) {
      this.#completion = { value: result.value, ending: endingOf(held.token, outcome, this.#store.now) };
      this.#limit.restart();
      return this.#writeDone(hold, held.token);
    }
    const error = result.hasReturned ? this.#stoppedEarly(stop?.reason) : result.error;
    if (!wasCalled) {
      await this.#noteUncalled(held.token);
      throw error;
    }
    // The failure can be recorded only under the lock. If that is gone, the next holder ends the attempt.
    if (contender.isKept) await this.#recordFailure(hold, endingOf(held.token, outcome, this.#store.now, error));
    // If the lock was lost after the task failed, the call may start the task again, and its caller would never see
    // this error. So report it in a warning.
    const isLostSince = contender.isLost && !wasLockLost;
    if (isLostSince) contender.warnOfLoss(this.subject, 'This attempt had failed before', { error });
    throw error;
  }

  async #recordFailure({ record }: Hold, ending: Ending): Promise<void> {
    const { closing, warn } = this.#store.context;
    if (closing.aborted) {
      const advice =
        'It runs again only if a process calls runOnce for it; with defineJob, the next worker would take it up';
      warn('job-interrupted', `${this.subject} was interrupted, because the client has closed. ${advice}`);
    }
    // If this write fails, the next holder of the lock records the attempt as lost or interrupted.
    await record.update((before) => withEnding(before, ending), { timeoutMs: failureMs }).catch(() => {});
  }

  /**
   * Records that the attempt's task was never called, so that it does not count against `attempts`. Needs no lock, and
   * never rejects.
   */
  #noteUncalled(token: number): Promise<void> {
    const ending = uncalledEnding(token, this.#store.now);
    this.#uncalled = ending;
    return this.recordUnder({ key: this.#key, createRevision: 0 }).tryToNote((record) => withEnding(record, ending));
  }

  noteCompletion(ending: Ending): Promise<void> {
    return this.recordUnder({ key: this.#key, createRevision: 0 }).noteCompletion(ending);
  }

  async #readDone(): Promise<void> {
    const { kv, revision } = await this.#beforeTask((limits) => this.#store.read(this.#key, limits));
    this.#done = kv;
    this.#arrivedAt ??= revision;
  }

  /**
   * Writes the record of completion. It retries even after the lock's deadline has passed on this client's clock,
   * because a store that was down may have kept the lock. If the lock is really lost, the guard fails the write.
   */
  async #writeDone({ contender, held, record }: Hold, completedBy: number): Promise<void> {
    const key = this.#key;
    const withOwn = this.#completion ? withEnding(record.record, this.#completion.ending) : record.record;
    // Clear `completedBy`, so that the task runs again if somebody deletes the record of completion.
    const ended = { ...withoutRunner(withOwn, this.#store.now), completedBy: undefined };
    const write: Try<(KeyValue | undefined)[]> = (limits) => {
      // Once the task's signal has fired, a closing client gives up the write, unless the lease was renewed after a
      // missed deadline. The caller's signal ends the tries in either case, because it is also in `limits`.
      const hasOutlastedDoubt = contender.isLost && contender.isKept;
      if (held.signal.aborted && !hasOutlastedDoubt) this.#throwIfCancelled();
      return this.#store.commit(
        {
          conditions: [held.guard, { key, createRevision: 0 }],
          writes: (lease) => [
            { put: key, value: doneValueOf(completedBy), lease },
            { put: record.key, value: ended, lease },
          ],
          keep: this.#keep,
          reads: [key, record.key],
        },
        limits,
      );
    };
    const [done, stored] = await this.#throughOutages(this.#options.signal, write);
    this.#done = done;
    record.saw(stored);
  }

  #beforeTask<R>(request: (limits: CallOptions) => Promise<R>): Promise<R> {
    return this.#throughOutages(this.#cancelled.signal, (limits) => {
      this.#throwIfCancelled();
      return request(limits);
    });
  }

  #throughOutages<R>(signal: AbortSignal | undefined, request: Try<R>): Promise<R> {
    const retryLimits = this.#limit.retryLimitsFor({ kind: 'runOnce for', key: this.#key, signal });
    return this.#store.throughOutages(retryLimits, request);
  }

  get #keep(): number {
    return this.#options.keep ?? defaultKeep;
  }

  /**
   * The TTL in seconds of a record with an unfinished attempt. If that attempt's process dies, the record must outlast
   * its lock and the next holder's short wait, or the attempt would not be counted.
   */
  get #keepWhileOpen(): number {
    const twoTtls = Math.min(2 * Math.max(this.#options.ttl ?? defaultTtl, 3), maxKeep);
    return Math.max(this.#keep, twoTtls);
  }

  #throwIfCancelled(): void {
    const { signal } = this.#options;
    this.#store.context.attempts.locksEnd.throwIfAborted();
    if (signal?.aborted)
      throw new SynodError('cancelled', `the wait for ${this.#name} was cancelled`, { cause: signal.reason });
  }

  #stoppedEarly(cause: unknown): SynodError {
    const message = `${this.subject} was told to stop before it returned, so it is not recorded and may run again`;
    return new SynodError('cancelled', message, { definite: false, cause });
  }

  #exhausted(starts: number, { attempts }: RunRecord): SynodError {
    const last = attempts.at(-1);
    const failure = last ? `; ${describeAttempt(last)}` : '';
    return new SynodError('refused', `${this.subject} has used up its attempts (${starts})${failure}`);
  }

  #unconfirmed(cause: unknown): unknown {
    if (!(cause instanceof SynodError)) return cause;
    const reason = withoutNothingDone(cause);
    const message = `${this.subject} has run, but its record is not confirmed, so it may run again: ${reason}`;
    return new SynodError(cause.code, message, { definite: false, cause });
  }
}

/** The value of the record of completion. Release 0.4.0 writes the same. */
function doneValueOf(token: number): string {
  return JSON.stringify({ token });
}
