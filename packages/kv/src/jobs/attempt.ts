// The engine of `runOnce` and `defineJob`: one attempt of one process to get a run done.
//
// An attempt takes the run's lock, finds out from the record whether the task is still needed, records its start, runs the task,
// and records its end. These writes demand the lock's guard. Without the lock, an attempt may only report that its task
// is done or was never called. What an attempt decides goes into the record, so the next attempt may be any process's.
// `runOnce` and `defineJob` differ in their `Run`, which writes their keys, and in their `AttemptOptions`.
import { invariant, type SynodError } from '@synod/kernel';
import { checkTransition } from '@synod/kernel/internal/transitions';
import type { Condition, Holding } from '../protocol/api.js';
import type { Contender } from '../client/locks/contender.js';
import { follow, sleepUnless } from '../common/signals.js';
import { after } from '../common/clock.js';
import { isTransient } from '../protocol/errors.js';
import { attemptOf, openAttemptOf, withNote, type Ending, type Note } from './attempts.js';
import type { GuardedRecord } from './guarded-record.js';
import { outcomeOf, type Facts, type OutcomeRules } from './outcome.js';
import type { RecordStore } from './record-store.js';

/**
 * The timeout for writing a note (`stuck` or `isStopping`) into the record, and the pause before a retry. It is short,
 * because the end of the attempt waits for a write in flight.
 */
const noteMs = 2_000;
/** The longest that a new holder of the lock waits for the previous holder to record that its task has completed. */
const lateRunnerMs = 1_000;

/**
 * The states of an attempt. Its *runner* is the process that makes it.
 *
 * - `queued`: the attempt waits for the lock.
 * - `reading`: it holds the lock, and reads the record.
 * - `awaitingLateRunner`: the record shows another attempt without an end. Its runner may be alive and done, because an
 *   outage can end a lock just before the last write arrives. That runner gets up to a second to say so.
 * - `settling`: it ends the run if an earlier attempt is done, or a job's run has no attempt left. For a job, it also
 *   records how the previous attempt has ended.
 * - `starting`: the task is needed. After a job's backoff, the start is recorded, so that a crash in the task leaves a
 *   trace.
 * - `running`: the task runs.
 * - `stopping`: the task runs, and the client has begun to close or the job's signal has fired. Unless the attempt ends
 *   as done, it will count as interrupted.
 * - `overdue`: the task runs beyond its limit, or long after its signal. A close no longer leads to `stopping`, so that
 *   restarting a process whose task hangs uses up an attempt.
 * - `ending`: the task has ended, `outcomeOf` has judged it, and that is being recorded.
 * - `released`: the lock is given up. Any state that waits for the store leads here if the run is over or the lock is
 *   lost.
 * - `notingCompletion`: a task is done, but the lock was lost before that was recorded. A note without the guard keeps
 *   the next holder from starting the task again.
 */
export type AttemptState =
  | 'queued'
  | 'reading'
  | 'awaitingLateRunner'
  | 'settling'
  | 'starting'
  | 'running'
  | 'stopping'
  | 'overdue'
  | 'ending'
  | 'released'
  | 'notingCompletion';

/** The states that may follow each one. */
const successors: Readonly<Record<AttemptState, readonly AttemptState[]>> = {
  queued: ['reading', 'released'],
  reading: ['awaitingLateRunner', 'settling', 'released'],
  awaitingLateRunner: ['settling', 'released'],
  settling: ['starting', 'released'],
  starting: ['running', 'released'],
  running: ['stopping', 'overdue', 'ending'],
  stopping: ['ending'],
  overdue: ['ending'],
  ending: ['released'],
  released: ['notingCompletion'],
  notingCompletion: [],
};

/** The lock that an attempt holds, and the run's record, whose writes are conditional on that lock. */
export interface Hold {
  readonly contender: Contender;
  readonly held: Holding;
  readonly record: GuardedRecord;
}

export type Result<T> =
  | { readonly hasReturned: true; readonly value: T }
  | { readonly hasReturned: false; readonly error: unknown };

/** How a task has ended. */
export interface TaskEnd<T> {
  readonly outcome: Ending['outcome'];
  readonly result: Result<T>;
  /** Whether the task was called at all. If not, `result` has the error that prevented the call. */
  readonly wasCalled: boolean;
  /**
   * Whether the lock was lost, or not renewed in time, when the task ended. If the task was called, `Attempt` has
   * already given any warning about that, with the task's error.
   */
  readonly wasLockLost: boolean;
  /**
   * The reason of the task's signal if that has fired, or else the error of the first call that the closing client has
   * refused while the task ran. Undefined if neither has happened.
   */
  readonly stop: { readonly reason: unknown } | undefined;
}

/** A run as one process sees it over all its attempts. It knows the run's keys, and how long to wait for the store. */
export interface Run<T> {
  /** Names the run in warnings, for example `the task invoices`. */
  readonly subject: string;
  /**
   * How this process's last attempt has ended, as long as that is not known to be recorded in the store. `runOnce` sets
   * this only for an attempt that is done.
   */
  readonly unrecorded: Ending | undefined;
  /** Waits for the lock. For `runOnce`, resolves to undefined if the lock has stayed busy but the task is done. */
  acquire(): Promise<Contender | undefined>;
  recordUnder(guard: Condition): GuardedRecord;
  /** Loads the record into `hold.record`. Resolves to whether the run is still open. */
  read(hold: Hold): Promise<boolean>;
  /** How much longer this process may wait before the task, and the signal that ends such a wait. */
  waitLimit(): { readonly ms: number; readonly signal: AbortSignal };
  /**
   * Does the work of the state `settling` (see `AttemptState`). Resolves to whether this attempt should go on to start.
   */
  settle(hold: Hold): Promise<boolean>;
  /** Records the start of this attempt. Resolves to whether the task may start, which requires that record. */
  recordStart(hold: Hold): Promise<boolean>;
  /** Calls the task. `observed` is the task's view of `hold.held`, and notes whether the task uses any member. */
  callTask(hold: Hold, observed: Holding): T | PromiseLike<T>;
  recordEnd(hold: Hold, end: TaskEnd<T>): Promise<void>;
  /** Tells the store without the lock that an attempt is done. */
  noteCompletion(ending: Ending): Promise<void>;
}

export interface AttemptOptions extends OutcomeRules {
  /** The task does not start once this has fired. */
  readonly closed: AbortSignal;
  /**
   * Whether the attempt ends only once its lock is released. The caller of `runOnce` may exit at once, and would leave
   * the lock behind. A job's worker goes on to the next run instead, so that both requests share a round trip.
   */
  readonly awaitsRelease: boolean;
  /** The signal that the caller of `runOnce` has given. */
  readonly callerSignal?: AbortSignal | undefined;
  /** After this time the attempt is overdue, and `onExceeded` is called. With `isStuck`, the record then says so at once. */
  readonly limit?: { readonly ms: number; readonly isStuck: boolean; readonly onExceeded: () => void } | undefined;
}

export class Attempt<T> {
  readonly #store: RecordStore;
  readonly #run: Run<T>;
  readonly #options: AttemptOptions;
  #state: AttemptState = 'queued';
  #wasCalled = false;
  #isBlind = true;
  /** The error of the first call that the closing client has refused while the task ran. */
  #refusal: { readonly reason: unknown } | undefined;
  /** The writes of `#note` that are in flight. The attempt waits for them before it records its end. */
  readonly #notes = new Set<Promise<unknown>>();

  constructor(store: RecordStore, run: Run<T>, options: AttemptOptions) {
    this.#store = store;
    this.#run = run;
    this.#options = options;
  }

  /**
   * Makes the attempt. Resolves to a `lock_lost` error if the lock was lost, and otherwise to undefined. The run's end
   * may have been recorded despite a loss.
   */
  async make(): Promise<SynodError | undefined> {
    const lost = await this.#underLock();
    this.#enter('released');
    const { unrecorded } = this.#run;
    if (unrecorded?.outcome === 'done') {
      this.#enter('notingCompletion');
      await this.#run.noteCompletion(unrecorded);
    }
    return lost;
  }

  #enter(state: AttemptState): void {
    const before = this.#state;
    checkTransition('an attempt', successors, before, state);
    this.#state = state;
  }

  async #underLock(): Promise<SynodError | undefined> {
    const contender = await this.#run.acquire();
    if (!contender) return undefined;
    // Keep renewing the lease after its deadline. The task may be unable to stop, and if the lease survives an outage,
    // the lock still keeps other workers from starting the task a second time.
    contender.keepRenewingInDoubt();
    const whileHolding = (held: Holding): Promise<void> => {
      const record = this.#run.recordUnder(held.guard);
      return this.#whileHolding({ contender, held, record });
    };
    const end = await contender.run(whileHolding, this.#options.awaitsRelease);
    return 'lost' in end ? end.lost : undefined;
  }

  async #whileHolding(hold: Hold): Promise<void> {
    const isOpen = await this.#read(hold);
    if (!isOpen) return;

    this.#enter('settling');
    const isNeeded = await this.#run.settle(hold);
    if (!isNeeded) return;

    this.#enter('starting');
    const isRecorded = await this.#run.recordStart(hold);
    if (!isRecorded) return;

    // The start of a task waits like a result, because the program's work follows it.
    const { results } = this.#store.context.clock;
    if (results) await results.turn();
    const end = await this.#runTask(hold);
    await Promise.all(this.#notes);
    await this.#run.recordEnd(hold, end);
  }

  /**
   * Reads the record, a second time if the previous holder may be about to record a completion. Resolves to whether the
   * run is still open.
   */
  async #read(hold: Hold): Promise<boolean> {
    this.#enter('reading');
    const isOpen = await this.#run.read(hold);
    if (!isOpen) return false;
    // If the record has an unfinished attempt, its process may be about to record a completion. Do not wait for that if
    // `unrecorded` is set, because the attempt is then probably our own, or if the lock was free, because the process
    // is then probably long gone.
    const followsAnother = hold.contender.wasBlocked && this.#run.unrecorded === undefined;
    const mayHaveLateRunner = followsAnother && openAttemptOf(hold.record.record) !== undefined;
    const { ms, signal } = this.#run.waitLimit();
    if (!mayHaveLateRunner || ms === 0) return true;

    this.#enter('awaitingLateRunner');
    // Wait for at most half of the caller's remaining time, so that the rest is left for recording the start.
    await sleepUnless(this.#store.context.clock, Math.min(lateRunnerMs, ms / 2), signal);
    return this.#run.read(hold);
  }

  async #runTask(hold: Hold): Promise<TaskEnd<T>> {
    const { held, record } = hold;
    const { attempts, draining } = this.#store.context;
    invariant(attemptOf(record.record, held.token), 'an attempt is recorded before its task starts');
    this.#enter('running');
    const endCount = attempts.begin((reason) => {
      this.#refusal ??= { reason };
    });
    const unfollow = follow({ abort: () => this.#beginToStop(hold) }, draining);
    const cancelLimit = this.#startLimit(hold);
    const result = await this.#resultOfTask(hold);
    cancelLimit();
    unfollow();
    const end = this.#judge(hold, result);
    // Unregister from the client's `RunningAttempts` only after the outcome is decided. On a closing client this may
    // cancel the waits for locks, and those refusals must not count against this attempt.
    endCount();
    return end;
  }

  async #resultOfTask(hold: Hold): Promise<Result<T>> {
    const { contender, held } = hold;
    const start = (): T | PromiseLike<T> => this.#run.callTask(hold, this.#observed(held));
    const observer = {
      // Do not report a task as stuck if it has used no member of `held`, and only a late renewal has fired its signal.
      isExcused: (): boolean => this.#isBlind && contender.isOnlyInDoubt,
      stuck: (): void => this.#becomeOverdue(hold, true),
    };
    try {
      // The client may have closed, or the signal may have fired, while the start was being recorded.
      this.#options.closed.throwIfAborted();
      held.signal.throwIfAborted();
      this.#wasCalled = true;
      const value = await contender.supervise(this.#run.subject, start, observer);
      return { hasReturned: true, value };
    } catch (error) {
      return { hasReturned: false, error };
    }
  }

  #judge({ contender, held }: Hold, result: Result<T>): TaskEnd<T> {
    const facts: Facts = {
      hasReturned: result.hasReturned,
      wasSignalled: held.signal.aborted,
      isBlind: this.#isBlind,
      isLockLost: contender.isLost,
      isStopping: this.#state === 'stopping',
      wasCallRefused: this.#refusal !== undefined,
      isCancelledByCaller: this.#options.callerSignal?.aborted === true,
    };
    this.#enter('ending');
    const wasCalled = this.#wasCalled;
    const outcome = wasCalled ? outcomeOf(facts, this.#options) : 'interrupted';
    if (wasCalled && facts.isLockLost) this.#warnOfLoss(contender, outcome, result);
    const stop = facts.wasSignalled ? { reason: held.signal.reason as unknown } : this.#refusal;
    return { outcome, result, wasCalled, wasLockLost: facts.isLockLost, stop };
  }

  #warnOfLoss(contender: Contender, outcome: Ending['outcome'], result: Result<T>): void {
    const { subject } = this.#run;
    if (outcome !== 'done') {
      contender.warnOfLoss(subject, 'This attempt does not count as done', result.hasReturned ? undefined : result);
    } else if (!contender.isKept) {
      contender.warnOfLoss(subject, 'It has returned without reading its signal, guard or token, so it counts as done');
    }
  }

  /**
   * Records at once that the client has begun to close or the job's signal has fired, unless the attempt is overdue. If
   * the process is killed during its grace period, the next holder then counts the attempt as interrupted, and not as
   * lost.
   */
  #beginToStop(hold: Hold): void {
    if (this.#state === 'overdue') return;
    this.#enter('stopping');
    this.#note(hold, { isStopping: true });
  }

  /** Marks a running attempt as overdue. One that is `stopping` keeps that state, because the close came first. */
  #becomeOverdue(hold: Hold, isStuck: boolean): void {
    if (this.#state === 'running') this.#enter('overdue');
    if (isStuck) this.#note(hold, { outcome: 'stuck' });
  }

  /** Starts the timer for the attempt's time limit, if it has one. Returns a function that cancels the timer. */
  #startLimit(hold: Hold): () => void {
    const { limit } = this.#options;
    if (!limit) return () => {};
    const exceed = (): void => {
      this.#becomeOverdue(hold, limit.isStuck);
      limit.onExceeded();
    };
    return after(this.#store.context.clock, limit.ms, exceed, { background: true });
  }

  /**
   * Writes into the record that the attempt is stuck or stopping. The write is retried while the task runs, because the
   * lock can survive an outage, and monitoring must not show a stuck task as running normally.
   */
  #note(hold: Hold, note: Note): void {
    const { record, held } = hold;
    const repeat = (): void => {
      const isTaskRunning = this.#state === 'stopping' || this.#state === 'overdue';
      if (isTaskRunning && !this.#store.context.cleanups.stopped.aborted) this.#note(hold, note);
    };
    const noted = record
      .update((before) => withNote(before, held.token, note), { timeoutMs: noteMs })
      .catch((error: unknown) => {
        if (isTransient(error)) after(this.#store.context.clock, noteMs, repeat, { background: true });
      })
      .finally(() => this.#notes.delete(noted));
    this.#notes.add(noted);
  }

  #observed(held: Holding): Holding {
    const read = <Name extends keyof Holding>(name: Name): Holding[Name] => {
      this.#isBlind = false;
      return held[name];
    };
    return {
      get signal(): Holding['signal'] {
        return read('signal');
      },
      get token(): Holding['token'] {
        return read('token');
      },
      get guard(): Holding['guard'] {
        return read('guard');
      },
      setValue: (value, options) => read('setValue')(value, options),
    };
  }
}
