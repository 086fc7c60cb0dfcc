import type { CallOptions } from '@synod/replica';
import type { RunOnceResult } from '../../protocol/api.js';
import { follow, sleepUnless } from '../../common/signals.js';
import { after } from '../../common/clock.js';
import { hasCode, isTransient } from '../../protocol/errors.js';
import type { RunRecord } from '../attempts.js';
import { isAttended } from './attendance.js';
import type { Definition } from '../definition.js';
import { JobWarnings } from '../job-warnings.js';
import { JobLock } from './job-lock.js';
import { OpenRuns, type OpenRun } from './open-runs.js';
import { untilResumed } from '../pause.js';
import { QueuedRun, type OwnAttempt } from './queued-run.js';
import type { RecordStore } from '../record-store.js';
import { RunCall } from './run-call.js';
import { RunQueue, type QueueClauses } from './run-queue.js';
import { TaskShare } from './task-share.js';
import type { TickOrder } from './tick-order.js';

const timing = {
  /**
   * A worker leaves a new run to the others for this long, unless a run that it has asked for is still open. So the
   * task's value usually reaches a caller, and usually only one worker queues for the lock at a tick.
   */
  deferMs: 1_000,
  /**
   * A run must wait this long behind another before the backlog warning. Shorter waits are normal in a deploy of a
   * frequent job.
   */
  backlogMs: 10_000,
  afterOutageMs: 200,
  /**
   * The pause after a full store has refused a write. It is short, so that workers get the room that an expired run
   * frees before new runs take it.
   */
  afterFullStoreMs: 1_000,
  afterRefusalMs: 5_000,
};

/**
 * One process's part in a job. Until the client closes or the job's signal fires, it makes attempts for the job's
 * oldest open (unfinished) run, whichever process has queued it.
 */
export class JobWorker<T> {
  readonly warnings: JobWarnings;
  readonly #store: RecordStore;
  readonly #job: Definition<T>;
  readonly #order: TickOrder;
  readonly #open: OpenRuns;
  readonly #runs: RunQueue;
  readonly #lock: JobLock;
  readonly #taskShare: TaskShare;
  /** The calls that wait, by the id of their run, oldest first. */
  readonly #calls = new Map<string, Set<RunCall<T>>>();
  /** The run of the latest attempt. It may have ended. */
  #current: QueuedRun<T> | undefined;
  /** The id of the latest run that this process's scheduler has queued. Usually no call of `run` waits for it. */
  #queuedId: string | undefined;
  #hasEndedAttempt = false;
  #isPaused = false;
  /** Whether a run waited behind another when the open runs last changed. */
  #hasWaitingRun = false;
  /** The end of the last pause. The time that a run has waited before it is no sign of a backlog. */
  #resumedAt = -Infinity;
  /** Ends the worker's wait, because there may be something new to do. */
  #announce = (): void => {};
  #cancelBacklogWarning = (): void => {};

  constructor(store: RecordStore, job: Definition<T>, order: TickOrder) {
    const { attempts, closing } = store.context;
    // A task may define a job in order to run it, and then leaves out that work.
    if (closing.aborted) attempts.callFailed(closing.reason);
    closing.throwIfAborted();
    this.warnings = new JobWarnings(store, job);
    this.#store = store;
    this.#job = job;
    this.#order = order;
    this.#open = new OpenRuns(store.context, job.keys.open, {
      changed: (ended) => this.#changed(ended),
      refused: (error) => this.warnings.refused(error),
    });
    this.#runs = new RunQueue(store, job, (limits) => this.#isOldestAttended(limits));
    this.#lock = new JobLock(store, job);
    this.#taskShare = new TaskShare(store.context.clock);
    void this.#open.follow();
    void this.#work();
  }

  async run(id: string, options: CallOptions): Promise<RunOnceResult<T>> {
    const isAttemptedHere = (): boolean => this.#current?.open.id === id && this.#current.isAttempting;
    const parts = { store: this.#store, job: this.#job, order: this.#order, runs: this.#runs, isAttemptedHere };
    const call = new RunCall(parts, id, options);
    const calls = this.#calls.get(id) ?? new Set();
    calls.add(call);
    this.#calls.set(id, calls);
    this.#announce();
    try {
      return await call.run();
    } finally {
      calls.delete(call);
      if (calls.size === 0) this.#calls.delete(id);
    }
  }

  /** Tries once to queue a run, and does not wait for its end. Resolves to whether this try has written. */
  async queue(id: string, together: QueueClauses, limits: CallOptions): Promise<boolean> {
    const { hasWritten, found } = await this.#runs.add(id, together, limits);
    const [open] = found;
    if (hasWritten && open) {
      this.#queuedId = id;
      this.#announce();
    }
    return hasWritten;
  }

  /** Fires the signal of a running task. Its lock is kept until it has returned. */
  stopTask(): void {
    this.#current?.stopTask(this.#store.context.draining.reason);
  }

  async #isOldestAttended(limits: CallOptions): Promise<boolean> {
    const isAtWork = this.#hasEndedAttempt || this.#current?.isAttempting === true;
    if (isAtWork) return true;
    const worker = { startRevision: () => this.#open.startRevision, hasCallerFor: (id: string) => this.#calls.has(id) };
    return isAttended(this.#store, this.#job.keys, worker, limits);
  }

  get #hasAskedForRun(): boolean {
    return this.#calls.size > 0 || (this.#queuedId !== undefined && this.#open.has(this.#queuedId));
  }

  async #work(): Promise<void> {
    const { draining } = this.#store.context;
    while (!draining.aborted) {
      const run = this.#open.oldest;
      // The watch may not have shown yet that the last run is over. A lock that is held ahead waits for that.
      const isOver = run !== undefined && run === this.#current?.open && this.#current.isOver;
      if (isOver) {
        await this.#untilNews();
        continue;
      }
      const deferMs = run ? this.#deferMsOf(run) : Infinity;
      if (run && deferMs < 1) {
        await this.#attempt(run);
        continue;
      }
      this.#lock.releaseAhead();
      await this.#untilNews(deferMs);
    }
    this.#lock.releaseAhead();
    this.#cancelBacklogWarning();
  }

  /** How much longer this worker leaves a run to the others. */
  #deferMsOf({ seenAt }: OpenRun): number {
    return this.#hasAskedForRun ? 0 : seenAt + timing.deferMs - this.#store.context.clock.now();
  }

  async #attempt(open: OpenRun): Promise<void> {
    const { clock, draining } = this.#store.context;
    // Reuse the `QueuedRun` for the same run, because it may hold the end of an attempt that is not recorded yet.
    const run = this.#current?.open === open ? this.#current : this.#newRun(open);
    this.#current = run;
    try {
      await run.makeAttempt();
      if (run.wasStartRefused) await this.#waitOutPause(open);
    } catch (error) {
      this.#lock.releaseAhead();
      if (run.isOver || draining.aborted) return;
      if (!isTransient(error)) this.warnings.refused(error);
      await sleepUnless(clock, pauseAfter(error), draining);
    } finally {
      this.#calls.get(open.id)?.forEach((call) => call.wake());
    }
  }

  async #waitOutPause({ id }: OpenRun): Promise<void> {
    await untilResumed(this.#store, this.#job.keys.paused, () => {
      this.#isPaused = true;
      this.warnings.paused(id);
    }).finally(() => {
      if (!this.#isPaused) return;
      this.#isPaused = false;
      this.#resumedAt = this.#store.context.clock.now();
      this.#taskShare.restart();
    });
  }

  #newRun(open: OpenRun): QueuedRun<T> {
    const listener = {
      taskBegan: (): void => this.#taskShare.setTaskRunning(true),
      attempted: (id: string, own: OwnAttempt<T>): void => this.#attempted(id, own),
      ended: (id: string, record: RunRecord): void => this.#calls.get(id)?.forEach((call) => call.end(record)),
    };
    const parts = { store: this.#store, job: this.#job, listener, warnings: this.warnings, lock: this.#lock };
    return new QueuedRun({ ...parts, isNextRunDue: () => this.#isNextRunDue }, open);
  }

  /** Whether the second run in the queue will be attempted without delay once it is the oldest. */
  get #isNextRunDue(): boolean {
    const { clock, draining } = this.#store.context;
    const { next } = this.#open;
    if (!next || draining.aborted) return false;
    return this.#calls.has(next.id) || next.seenAt + timing.deferMs <= clock.now();
  }

  /** Only the first caller gets the task's value, so that at most one has `ran: true`. */
  #attempted(id: string, own: OwnAttempt<T>): void {
    this.#hasEndedAttempt = true;
    this.#taskShare.setTaskRunning(false);
    const [first] = this.#calls.get(id) ?? [];
    if (first) first.own = own;
  }

  #changed(ended: readonly string[] | undefined): void {
    for (const id of ended ?? this.#calls.keys()) this.#calls.get(id)?.forEach((call) => call.lookAgain());
    const { oldest } = this.#open;
    const current = this.#current;
    if (current && current.open !== oldest) current.giveUp();
    // The runs were listed afresh and this one is still open, so forget that it was over: a restore may have brought it
    // back.
    else if (current && ended === undefined) current.isOver = false;
    this.#watchBacklog();
    this.#announce();
  }

  #watchBacklog(): void {
    const { clock, draining } = this.#store.context;
    const { oldest, next, size } = this.#open;
    this.#cancelBacklogWarning();
    if (!this.#hasWaitingRun) this.#taskShare.restart();
    this.#hasWaitingRun = next !== undefined;
    if (!next) return;
    const warn = (): void => {
      // A closing worker has stopped watching the runs, so its view of the backlog may be stale.
      if (draining.aborted) return;
      if (this.#isPaused) this.warnings.paused(oldest!.id);
      else this.warnings.backlog(oldest!.id, size - 1, this.#taskShare.isMostOfTime());
    };
    const waitsSince = Math.max(next.seenAt, this.#resumedAt);
    const leftMs = Math.max(0, waitsSince + timing.backlogMs - clock.now());
    this.#cancelBacklogWarning = after(clock, leftMs, warn, { background: true });
  }

  async #untilNews(mostMs = Infinity): Promise<void> {
    const { clock, draining } = this.#store.context;
    const news = new Promise<void>((resolve) => (this.#announce = resolve));
    const cancelTimer = mostMs < Infinity ? after(clock, mostMs, this.#announce) : undefined;
    const unfollow = follow({ abort: this.#announce }, draining);
    await news;
    cancelTimer?.();
    unfollow();
  }
}

function pauseAfter(error: unknown): number {
  if (isTransient(error)) return timing.afterOutageMs;
  return hasCode(error, 'resource_exhausted') ? timing.afterFullStoreMs : timing.afterRefusalMs;
}
