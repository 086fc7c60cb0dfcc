import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { Condition, Holding, Operation } from '../api.js';
import type { Contender } from '../client/locks/contender.js';
import { acquire } from '../client/locks/lock.js';
import { sleepUnless } from '../client/signals.js';
import { after } from '../clock.js';
import { Attempt, type Result } from './attempt.js';
import {
  attemptOf,
  describeAttempt,
  openAttemptOf,
  parseRecord,
  withEnding,
  withoutRunner,
  withStart,
} from './attempts.js';
import type { Ending, EndState, RunRecord } from './attempts.js';
import { subjectOf, type Definition } from './definition.js';
import { GuardedRecord } from './guarded-record.js';
import type { OpenRun } from './open-runs.js';
import type { RecordStore } from './record-store.js';

const longestPauseMs = 300_000;
/** An attempt without `limitMs` is reported as stuck after this time. Its signal does not fire. */
const stuckAfterMs = 3_600_000;

/** How an attempt of this process has ended. */
export interface OwnAttempt<T> {
  readonly ending: Ending;
  /** The value if it is done, and otherwise the error. */
  readonly result: Result<T>;
}

/** What the turns of one run tell the callers that wait for it. */
export interface TurnListener<T> {
  attempted(id: string, own: OwnAttempt<T>): void;
  ended(id: string, record: RunRecord): void;
}

export interface TurnParts<T> {
  readonly store: RecordStore;
  readonly job: Definition<T>;
  readonly listener: TurnListener<T>;
}

/** What a turn has under its lock. */
interface Hold {
  readonly contender: Contender;
  readonly held: Holding;
  readonly guards: readonly Condition[];
  readonly record: GuardedRecord;
}

/**
 * One time that a worker holds the lock of a job, for the oldest open run. It settles the attempt before, pauses, and makes at
 * most one attempt. All that it decides is in the record, so the next turn may be any worker's.
 */
export class JobTurn<T> {
  readonly run: OpenRun;
  /** The end of this process's last attempt, until the store has it. */
  unrecorded: Ending | undefined;
  /** The run is known to have left its place. */
  isRunOver = false;
  /** From the start of the task to the end of the turn. */
  isAttempting = false;
  readonly #store: RecordStore;
  readonly #job: Definition<T>;
  readonly #listener: TurnListener<T>;
  readonly #subject: string;
  /** Ends the wait for the lock, and later fires the task's signal. */
  readonly #controller = new AbortController();

  constructor({ store, job, listener }: TurnParts<T>, run: OpenRun, unrecorded: Ending | undefined) {
    this.run = run;
    this.unrecorded = unrecorded;
    this.#store = store;
    this.#job = job;
    this.#listener = listener;
    this.#subject = subjectOf(job.name, run.id);
  }

  /** Another worker has ended the run, or somebody has deleted it. */
  giveUp(): void {
    if (this.isRunOver) return;
    this.isRunOver = true;
    this.#controller.abort(new SynodError('cancelled', `${this.#subject} is no longer queued`));
  }

  async take(): Promise<void> {
    const { keys, task, ttl } = this.#job;
    const options = { ttl, signal: this.#controller.signal, timeoutMs: Infinity, value: this.#store.holder };
    const contender = await acquire(this.#store.context, keys.lock, task, options);
    // If the lock is lost, the next turn goes on from the record.
    await contender.run((held) => this.#whileHolding(contender, held));
    if (this.unrecorded?.outcome !== 'done') return;
    await this.#recordUnder([this.#hasPlace]).noteCompletion(this.unrecorded);
    await this.#correctFailure(this.unrecorded);
  }

  /** The others may have given the run up while its last attempt went on without the lock. A retry would repeat its work. */
  async #correctFailure(ending: Ending): Promise<void> {
    const store = this.#store;
    const key = this.#job.keys.ended + this.run.id;
    await store.throughOutages({ kind: 'the record', key }, async (limits) => {
      const { kv } = await store.read(key, limits);
      const failed = kv && parseRecord(kv.value.toString());
      if (failed?.end?.state !== 'failed' || !attemptOf(failed, ending.token)) return;
      const value: RunRecord = { ...withEnding(failed, ending), end: { state: 'done', at: store.now } };
      const conditions = [{ key, modRevision: Number(kv!.modRevision) }];
      const writes = (): Operation[] => [{ put: key, value, lease: kv!.lease }];
      await store.commit({ conditions, writes, keep: Infinity, reads: [key] }, limits);
    });
  }

  get #hasPlace(): Condition {
    return { key: this.#job.keys.open + this.run.id, createRevision: this.run.place };
  }

  #recordUnder(guards: readonly Condition[]): GuardedRecord {
    return new GuardedRecord(this.#store, this.#job.keys.open + this.run.id, guards, () => Infinity);
  }

  async #whileHolding(contender: Contender, held: Holding): Promise<void> {
    const guards = [held.guard, this.#hasPlace];
    const record = this.#recordUnder(guards);
    const hold = { contender, held, guards, record };
    const read = (): Promise<void> => this.#request(hold, (limits) => record.read(limits));
    await read();
    const followsAnother = contender.wasBlocked && !this.unrecorded;
    const hasPaused = followsAnother && (await record.awaitLateRunner(Infinity, this.#store.context.draining));
    if (hasPaused) await read();
    if (Number(record.stored?.createRevision) !== this.run.place) {
      this.isRunOver = true;
      return;
    }
    const isOpen = await this.#settle(hold);
    if (!isOpen) return;
    await this.#pause(hold);
    const isRecorded = await this.#recordStart(hold);
    if (!isRecorded) return;
    this.unrecorded = undefined;
    this.isAttempting = true;
    const own = await this.#attempt(hold);
    this.unrecorded = own.ending;
    this.#listener.attempted(this.run.id, own);
    await this.#settle(hold);
  }

  /** Records the end of the last attempt, and that of the run if it follows. Resolves to whether this turn may go on. */
  async #settle(hold: Hold): Promise<boolean> {
    const ending = this.unrecorded;
    const change = (record: RunRecord): RunRecord =>
      withoutRunner(ending ? withEnding(record, ending) : record, this.#store.now);
    const before = hold.record.record;
    const settled = change(before);
    let state: EndState | undefined;
    if (ending?.outcome === 'done' || settled.completedBy !== undefined) state = 'done';
    else if (settled.failures >= this.#job.attempts) state = 'failed';
    const isRecorded = state
      ? await this.#end(hold, settled, state)
      : await this.#request(hold, (limits) => hold.record.update(change, limits));
    if (!isRecorded) return false;
    this.unrecorded = undefined;
    const willBeRepeated = state === undefined && !this.isRunOver && settled.failures > before.failures;
    const hasFailed = state === 'failed' || willBeRepeated;
    if (hasFailed) this.#warnOfFailure(settled, state === 'failed');
    return state === undefined;
  }

  /** Moves the record among the ended runs, where its `keep` begins. Resolves to whether the run is there. */
  async #end(hold: Hold, settled: RunRecord, state: EndState): Promise<boolean> {
    const { id, place } = this.run;
    const key = this.#job.keys.ended + id;
    const value = { order: place, ...settled, completedBy: undefined, end: { state, at: this.#store.now } };
    // A completion that has been noted meanwhile must keep the run from failing.
    const isUnchanged = { key: hold.record.key, modRevision: Number(hold.record.stored?.modRevision ?? 0) };
    const commit = {
      conditions: state === 'failed' ? [...hold.guards, isUnchanged] : hold.guards,
      writes: (lease: bigint | undefined): Operation[] => [{ delete: hold.record.key }, { put: key, value, lease }],
      keep: this.#job.keep,
      reads: [key],
    };
    const [stored] = await this.#request(hold, (limits) => this.#store.commit(commit, limits));
    if (!stored) return false;
    this.isRunOver = true;
    const ended = parseRecord(stored.value.toString());
    // Another worker may have ended it in another way. Its callers then read the outcome when this turn is over.
    const isAsMeant = ended.end?.state === state;
    if (isAsMeant) this.#listener.ended(id, ended);
    return isAsMeant;
  }

  /** The lock is held meanwhile, so that no worker begins sooner. */
  async #pause({ held, record }: Hold): Promise<void> {
    const { clock, draining } = this.#store.context;
    const { failures, attempts } = record.record;
    const { outcome, endedAt = 0 } = attempts.at(-1) ?? {};
    if (failures === 0 || outcome === 'interrupted') return;
    const { pauseMs } = this.#job;
    const grownMs = pauseMs * 2 ** Math.min(failures - 1, 30);
    const wholeMs = Math.min(grownMs, Math.max(pauseMs, longestPauseMs));
    // The end was noted on another host's clock, which may be ahead of this one.
    const passedMs = Math.max(0, this.#store.now - endedAt);
    if (passedMs < wholeMs) await sleepUnless(clock, wholeMs - passedMs, held.signal, draining);
  }

  async #recordStart(hold: Hold): Promise<boolean> {
    const { held, record } = hold;
    const { context, runner } = this.#store;
    if (context.draining.aborted || held.signal.aborted) return false;
    const change = (before: RunRecord): RunRecord => {
      // A completion may have been noted during the pause.
      const isNeeded = before.completedBy === undefined && !attemptOf(before, held.token);
      return isNeeded ? withStart(before, held.token, runner, this.#store.now) : before;
    };
    // Unless the task starts, the attempt that this may record is no fault of the task.
    this.unrecorded = { token: held.token, outcome: 'interrupted', endedAt: this.#store.now };
    await this.#request(hold, (limits) => record.update(change, limits));
    const isRecorded = openAttemptOf(record.record)?.token === held.token;
    return isRecorded && !hold.contender.isLost;
  }

  async #attempt({ contender, held, record }: Hold): Promise<OwnAttempt<T>> {
    const attempt = new Attempt<T>({ store: this.#store, record, contender, held, subject: this.#subject });
    const details = { id: this.run.id, attempt: attemptOf(record.record, held.token)!.number };
    const { task } = this.#job;
    const cancelLimit = this.#startLimit(attempt);
    const result = await attempt.run((observed) => task(Object.assign(observed, details)));
    cancelLimit();
    const isComplete = result.hasReturned && (!attempt.wasSignalled || attempt.isBlind);
    attempt.warnOfLoss(isComplete);
    if (isComplete) return { ending: attempt.ending('done'), result };
    // A task that obeys its signal throws an error that does not say why, or just returns.
    const isObedient = attempt.wasSignalled && (result.hasReturned || isAbortError(result.error));
    const error: unknown = isObedient ? held.signal.reason : (result as { error: unknown }).error;
    let outcome: Ending['outcome'] = 'failed';
    // A process that stops also closes what the task works with, so no error then is held against the task.
    if (attempt.isInterrupted) outcome = 'interrupted';
    else if (contender.isLost) outcome = 'lost';
    return { ending: attempt.ending(outcome, error), result: { hasReturned: false, error } };
  }

  /** Returns the function that cancels it. */
  #startLimit(attempt: Attempt<T>): () => void {
    const { clock, warn } = this.#store.context;
    const { limitMs } = this.#job;
    if (limitMs === Infinity) return () => {};
    const exceed = (): void => {
      attempt.overrun();
      this.#controller.abort(new SynodError('deadline', `the attempt has exceeded its limitMs of ${limitMs}`));
    };
    if (limitMs !== undefined) return after(clock, limitMs, exceed, { background: true });
    const report = (): void => {
      const advice = `If it hangs, restart the process ${this.#store.runner.pid}. If it may take so long, give the job a \`limitMs\``;
      warn('task-stuck', `${this.#subject} has run for an hour, and later runs wait for it. ${advice}`);
      attempt.noteStuck();
    };
    return after(clock, stuckAfterMs, report, { background: true });
  }

  #warnOfFailure({ attempts }: RunRecord, isFinal: boolean): void {
    const { name } = this.#job;
    const last = attempts.at(-1);
    const caution = last?.outcome === 'lost' ? 'Unless that process is still at work, ' : '';
    const next = isFinal
      ? `It has no attempt left. ${caution}\`synod kv jobs retry ${name} ${this.run.id}\` queues it again`
      : 'It will be tried again';
    this.#store.context.warn('job-failed', `${this.#subject}: ${last ? describeAttempt(last) : 'failed'}. ${next}`);
  }

  /** It goes on after the holder's own deadline, because a store that was down has kept the lock. The guard decides. */
  #request<R>({ contender, record }: Hold, request: (limits: CallOptions) => Promise<R>): Promise<R> {
    const { draining } = this.#store.context;
    return this.#store.throughOutages({ kind: 'the record', key: record.key }, (limits) => {
      // A client that closes does not wait for the store for longer than its lock lasts.
      if (contender.isLost) draining.throwIfAborted();
      return request(limits);
    });
  }
}

function isAbortError(error: unknown): boolean {
  return (error as Partial<Error> | undefined)?.name === 'AbortError';
}
