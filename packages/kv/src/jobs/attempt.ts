// The engine of `runOnce` and `defineJob`: one attempt of one process to get a run done.
//
// An attempt takes the run's lock, finds out from the record whether the task is still needed, records its start, runs the task,
// and records its end. Every write demands the lock's guard, and all that an attempt decides is in the record, so the next attempt
// may be any process's. What the two functions do differently is in `Run`, for the keys that they write, and in `AttemptOptions`.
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

/** The time for one try of a note. The end of the attempt waits for a try that has begun. */
const noteMs = 2_000;
/** The time that a runner which has lost its lock gets to note its completion. */
const lateRunnerMs = 1_000;

/**
 * - `queued`: it waits for the lock.
 * - `reading`: it holds the lock, and reads the record.
 * - `awaitingLateRunner`: the record shows another attempt without an end. Its runner may be alive and done, because an outage
 *   can end a lock just before the last write arrives. That runner gets a second to say so.
 * - `settling`: it records what has become of the attempt before, and the end of the run if that follows.
 * - `starting`: the task is needed. After a job's pause, the start is recorded, so that a crash in the task leaves a trace.
 * - `running`: the task runs.
 * - `stopping`: the task runs, and the client has begun to close. Unless it is done, it will count as interrupted.
 * - `overdue`: the task runs beyond its limit, or long after its signal. A restart is the remedy for that, so a close no
 *   longer excuses it.
 * - `ending`: the task has ended, `outcomeOf` has judged it, and that is being recorded.
 * - `released`: the lock is given up. Any state that waits for the store leads here if the run is over or the lock is lost.
 * - `notingCompletion`: a task is done, but the lock was lost before that was recorded. A note without the guard keeps the
 *   next holder from starting the task again.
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

/** What an attempt has under its lock. */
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
  /** If not, the result is the reason for that. */
  readonly wasCalled: boolean;
  /** The lock was lost or in doubt by then. That has been reported, together with what the task has thrown. */
  readonly wasLockLost: boolean;
  /** Why it was told to stop, or had a call refused. Undefined if neither has happened. */
  readonly stop: { readonly reason: unknown } | undefined;
}

/** A run as one process sees it over all its attempts. It knows the run's keys, and how long to wait for the store. */
export interface Run<T> {
  /** Names it in warnings, for example `the task invoices`. */
  readonly subject: string;
  /** The end of this process's last attempt, until the store has it. */
  readonly unrecorded: Ending | undefined;
  /** Waits for the lock. Resolves to undefined if the run has ended meanwhile. */
  acquire(): Promise<Contender | undefined>;
  recordUnder(guard: Condition): GuardedRecord;
  /** Reads the record. Resolves to whether the run is still open. */
  read(hold: Hold): Promise<boolean>;
  /** How much longer this process may wait before the task, and the signal that ends such a wait. */
  patience(): { readonly ms: number; readonly signal: AbortSignal };
  /** Records what is known of earlier attempts. Resolves to whether the task is still needed. */
  settle(hold: Hold): Promise<boolean>;
  /** Resolves to whether the record has this attempt, so that the task may start. */
  recordStart(hold: Hold): Promise<boolean>;
  /** Calls the task. `observed` is `hold.held`, but tells the attempt what the task reads. */
  callTask(hold: Hold, observed: Holding): T | PromiseLike<T>;
  recordEnd(hold: Hold, end: TaskEnd<T>): Promise<void>;
  /** Tells the store without the lock that an attempt is done. */
  noteCompletion(ending: Ending): Promise<void>;
}

export interface AttemptOptions extends OutcomeRules {
  /** The task does not start once this has fired. */
  readonly closed: AbortSignal;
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
  /** The first call that the closing client has refused while the task ran. */
  #refusal: { readonly reason: unknown } | undefined;
  /** The tries of notes that have not ended. */
  readonly #notes = new Set<Promise<unknown>>();

  constructor(store: RecordStore, run: Run<T>, options: AttemptOptions) {
    this.#store = store;
    this.#run = run;
    this.#options = options;
  }

  /** Resolves to the error of the lock if that was lost. The run may have been recorded all the same. */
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
    // The task may not be able to stop. If its lease outlives an outage, nobody must start it a second time meanwhile.
    contender.keepRenewingInDoubt();
    const end = await contender.run((held) => {
      const record = this.#run.recordUnder(held.guard);
      return this.#whileHolding({ contender, held, record });
    });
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

    const end = await this.#runTask(hold);
    await Promise.all(this.#notes);
    await this.#run.recordEnd(hold, end);
  }

  /** Resolves to whether the run is still open. */
  async #read(hold: Hold): Promise<boolean> {
    this.#enter('reading');
    const isOpen = await this.#run.read(hold);
    if (!isOpen) return false;
    // An attempt without an end is this process's own if it has an end to record. Its runner is long gone if the lock was free.
    const followsAnother = hold.contender.wasBlocked && this.#run.unrecorded === undefined;
    const mayHaveLateRunner = followsAnother && openAttemptOf(hold.record.record) !== undefined;
    const { ms, signal } = this.#run.patience();
    if (!mayHaveLateRunner || ms === 0) return true;

    this.#enter('awaitingLateRunner');
    // Half of the time that is left remains for the start.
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
    // This may end the waits for locks, whose refusal is no longer this attempt's concern.
    endCount();
    return end;
  }

  async #resultOfTask(hold: Hold): Promise<Result<T>> {
    const { contender, held } = hold;
    const start = (): T | PromiseLike<T> => this.#run.callTask(hold, this.#observed(held));
    const observer = {
      // A task that never looks at its signal is at work as usual, and nothing but an outage has told it to stop.
      isExcused: (): boolean => this.#isBlind && contender.isOnlyInDoubt,
      stuck: (): void => this.#becomeOverdue(hold, true),
    };
    try {
      // Either may have happened while the start was being recorded.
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

  /** The process may be killed before its grace period ends, so the record must know of the stop from its beginning. */
  #beginToStop(hold: Hold): void {
    if (this.#state === 'overdue') return;
    this.#enter('stopping');
    this.#note(hold, { isStopping: true });
  }

  /** An attempt that is stopping stays so, because its process was asked to stop first. */
  #becomeOverdue(hold: Hold, isStuck: boolean): void {
    if (this.#state === 'running') this.#enter('overdue');
    if (isStuck) this.#note(hold, { outcome: 'stuck' });
  }

  /** Returns the function that cancels it. */
  #startLimit(hold: Hold): () => void {
    const { limit } = this.#options;
    if (!limit) return () => {};
    const exceed = (): void => {
      this.#becomeOverdue(hold, limit.isStuck);
      limit.onExceeded();
    };
    return after(this.#store.context.clock, limit.ms, exceed, { background: true });
  }

  /** It is repeated through an outage. The lock outlasts that, and a monitor must not take a stuck task for a running one. */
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
