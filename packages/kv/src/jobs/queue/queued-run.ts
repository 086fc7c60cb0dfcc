// The oldest open run of a job, as one worker makes attempts for it. It is the `Run` of those attempts.
//
// A run has one key, which moves from the open runs to the ended ones when an attempt is done or the last one has failed. The
// same write keeps a copy as the job's last outcome, which outlasts `keep`.
import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import type { Condition, Holding, Operation } from '../../protocol/api.js';
import type { Contender } from '../../client/locks/contender.js';
import { acquire } from '../../client/locks/lock.js';
import { sleepUnless } from '../../common/signals.js';
import { Attempt, type AttemptOptions, type Hold, type Result, type Run, type TaskEnd } from '../attempt.js';
import { attemptOf, endingOf, openAttemptOf, parseRecord, withEnding, withoutRunner, withStart } from '../attempts.js';
import { isUncalled, needsPause, uncalledEnding } from '../attempts.js';
import type { Ending, EndState, RunRecord } from '../attempts.js';
import { subjectOf, type Definition } from '../definition.js';
import { GuardedRecord } from '../guarded-record.js';
import type { JobWarnings } from '../job-warnings.js';
import type { OpenRun } from './open-runs.js';
import type { RecordStore, Try } from '../record-store.js';
import type { Together } from './run-queue.js';
import { supersedes, timeOfRun } from '../run-time.js';
import { tickInId } from '../schedule/ticks.js';

const longestPauseMs = 300_000;
/** An attempt without `limitMs` is reported as stuck after this time. Its signal does not fire. */
const stuckAfterMs = 3_600_000;

/** How an attempt of this process has ended. */
export interface OwnAttempt<T> {
  readonly ending: Ending;
  /** The value if it is done, and otherwise the error. */
  readonly result: Result<T>;
}

/** What the attempts for one run tell the callers that wait for it. */
export interface RunListener<T> {
  attempted(id: string, own: OwnAttempt<T>): void;
  ended(id: string, record: RunRecord): void;
}

export interface RunParts<T> {
  readonly store: RecordStore;
  readonly job: Definition<T>;
  readonly listener: RunListener<T>;
  readonly warnings: JobWarnings;
}

export class QueuedRun<T> implements Run<T> {
  readonly open: OpenRun;
  readonly subject: string;
  unrecorded: Ending | undefined;
  /** The run is known to have left its place. */
  isOver = false;
  /** From the start of the task to the end of its attempt. */
  isAttempting = false;
  /** The store has not taken the start of the latest attempt, perhaps because the job is paused. */
  wasStartRefused = false;
  readonly #store: RecordStore;
  readonly #job: Definition<T>;
  readonly #listener: RunListener<T>;
  readonly #warnings: JobWarnings;
  /** That of the latest attempt. It ends the wait for the lock, and later fires the task's signal. */
  #controller = new AbortController();
  #hasHeldLock = false;

  constructor({ store, job, listener, warnings }: RunParts<T>, open: OpenRun) {
    this.open = open;
    this.subject = subjectOf(job.name, open.id);
    this.#store = store;
    this.#job = job;
    this.#listener = listener;
    this.#warnings = warnings;
  }

  /** If the lock is lost, the next attempt goes on from the record. */
  async makeAttempt(): Promise<void> {
    this.#controller = new AbortController();
    this.wasStartRefused = false;
    const attempt = new Attempt(this.#store, this, {
      blindTaskIsDoneAfter: 'anySignal',
      closed: this.#store.context.draining,
      limit: this.#limit(),
    });
    try {
      await attempt.make();
    } finally {
      this.isAttempting = false;
    }
    if (this.unrecorded && isUncalled(this.unrecorded)) await this.#noteUncalled(this.unrecorded);
  }

  /** Tells the store without the lock that the task was never called. The next holder would count the attempt as lost. */
  async #noteUncalled(ending: Ending): Promise<void> {
    const record = new GuardedRecord(this.#store, this.#key, [this.#hasPlace], () => Infinity);
    await this.#store.throughOutages({ kind: 'the record', key: record.key }, async (limits) => {
      await record.read(limits);
      await record.update((before) => withEnding(before, ending), limits);
      if (!record.stored) await this.#requeueIfFailedBy(ending, limits);
    });
  }

  /** The others may have given the run up, although it has an attempt left. It then goes back into the queue, as by a retry. */
  async #requeueIfFailedBy(uncalled: Ending, limits: CallOptions): Promise<void> {
    const key = this.#job.keys.ended + this.open.id;
    const { kv: ended } = await this.#store.read(key, limits);
    if (!ended) return;
    const failed = parseRecord(ended.value.toString());
    const corrected = withEnding(failed, uncalled);
    if (failed.end?.state !== 'failed' || corrected.failures === failed.failures) return;
    const conditions = [{ key, modRevision: Number(ended.modRevision) }];
    const writes = (): Operation[] => [{ delete: key }, { put: this.#key, value: { ...corrected, end: undefined } }];
    await this.#store.commit({ conditions, writes, keep: Infinity, reads: [] }, limits);
  }

  /** Another worker has ended the run, or somebody has deleted it. */
  giveUp(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#controller.abort(new SynodError('cancelled', `${this.subject} is no longer queued`));
  }

  stopTask(reason: unknown): void {
    this.#controller.abort(reason);
  }

  #limit(): AttemptOptions['limit'] {
    const { limitMs } = this.#job;
    if (limitMs === Infinity) return undefined;
    if (limitMs === undefined) {
      return { ms: stuckAfterMs, isStuck: true, onExceeded: () => this.#warnings.ranForAnHour(this.open.id) };
    }
    const onExceeded = (): void => {
      this.#controller.abort(new SynodError('deadline', `the attempt has exceeded its limitMs of ${limitMs}`));
    };
    return { ms: limitMs, isStuck: false, onExceeded };
  }

  acquire(): Promise<Contender> {
    const { context, holder } = this.#store;
    const options = { ttl: this.#job.ttl, signal: this.#controller.signal, timeoutMs: Infinity, value: holder };
    return acquire(context, this.#job.keys.lock, options, context.draining);
  }

  recordUnder(guard: Condition): GuardedRecord {
    return new GuardedRecord(this.#store, this.#key, [guard, this.#hasPlace], () => Infinity);
  }

  async read(hold: Hold): Promise<boolean> {
    // A new run needs no read. If the watch is behind, the record of the start fails, because it demands this version.
    const { stored } = this.open;
    const isNew = parseRecord(stored.value.toString()).attempts.length === 0;
    const mayTrustWatch = isNew && !this.#hasHeldLock && !hold.contender.wasBlocked;
    this.#hasHeldLock = true;
    if (mayTrustWatch) hold.record.saw(stored);
    else await this.#request(hold, (limits) => hold.record.read(limits));
    const hasPlace = Number(hold.record.stored?.createRevision) === this.open.place;
    if (!hasPlace) this.isOver = true;
    return hasPlace;
  }

  patience(): { ms: number; signal: AbortSignal } {
    return { ms: Infinity, signal: this.#store.context.draining };
  }

  /** Records the end of the last attempt, and that of the run if it follows. */
  async settle(hold: Hold): Promise<boolean> {
    const own = this.unrecorded;
    const change = (record: RunRecord): RunRecord =>
      withoutRunner(own ? withEnding(record, own) : record, this.#store.now);
    const before = hold.record.record;
    const settled = change(before);
    const state = this.#endStateOf(settled);
    const isRecorded = state
      ? await this.#end(hold, settled, state)
      : await this.#request(hold, (limits) => hold.record.update(change, limits));
    if (!isRecorded) return false;
    this.unrecorded = undefined;
    if (state === 'done') return false;
    // A failure of this process's task was reported when it happened, together with its error.
    const isReported = own?.outcome === 'failed' && own.token === settled.attempts.at(-1)?.token;
    const hasEndedAttempt = settled !== before && !this.isOver;
    const isNews = !isReported && (hasEndedAttempt || state === 'failed');
    if (isNews) this.#warnings.attemptEnded(this.open.id, settled);
    return state === undefined;
  }

  /** Undefined if the run needs another attempt. */
  #endStateOf(settled: RunRecord): EndState | undefined {
    if (this.unrecorded?.outcome === 'done' || settled.completedBy !== undefined) return 'done';
    return settled.failures >= this.#job.attempts ? 'failed' : undefined;
  }

  /** Moves the record among the ended runs, where its `keep` begins. Resolves to whether the run is there. */
  async #end(hold: Hold, settled: RunRecord, state: EndState): Promise<boolean> {
    const { held, record } = hold;
    const { id, place } = this.open;
    const key = this.#job.keys.ended + id;
    const value = { order: place, ...settled, completedBy: undefined, end: { state, at: this.#store.now } };
    const asLast = await this.#updateOfLastOutcome(hold, value);
    const conditions = [held.guard, this.#hasPlace, ...asLast.conditions];
    // A completion that has been noted meanwhile must keep the run from failing.
    if (state === 'failed') conditions.push({ key: record.key, modRevision: Number(record.stored?.modRevision ?? 0) });
    const commit = {
      conditions,
      writes: (lease: bigint | undefined): Operation[] => [
        { delete: record.key },
        { put: key, value, lease },
        ...asLast.writes,
      ],
      keep: this.#job.keep,
      reads: [key],
    };
    const [stored] = await this.#request(hold, (limits) => this.#store.commit(commit, limits));
    if (!stored) return false;
    this.isOver = true;
    const ended = parseRecord(stored.value.toString());
    // Another worker may have ended it in another way. Its callers then read the outcome when this attempt is over.
    const isAsMeant = ended.end?.state === state;
    if (isAsMeant) this.#listener.ended(id, ended);
    return isAsMeant;
  }

  /** The write that makes this run the job's last outcome, unless that belongs to a newer run. */
  async #updateOfLastOutcome(hold: Hold, ended: RunRecord): Promise<Together> {
    const { id, place } = this.open;
    const replace = { conditions: [], writes: [this.#putAsLast(ended)] };
    // Runs end in the order in which they were queued. So only a retry, or the run of a tick, can be older than the last one.
    if (ended.order === place && tickInId(id) === undefined) return replace;

    const key = this.#job.keys.last;
    const { kv: stored } = await this.#request(hold, (limits) => this.#store.read(key, limits));
    if (!stored) return replace;
    const run = { ...ended, id };
    const last = parseRecord(stored.value.toString());
    const isTie = timeOfRun(run) === timeOfRun(last);
    const isNewest = isTie ? ended.order! >= (last.order ?? 0) : supersedes(run, last, this.#store.now);
    if (isNewest) return replace;
    // The key still gets a new revision. A scheduler's write demands the old one, so a late copy of that write cannot queue
    // this tick again after its record has expired.
    return {
      conditions: [{ key, modRevision: Number(stored.modRevision) }],
      writes: [{ put: key, value: stored.value }],
    };
  }

  #putAsLast(record: RunRecord): Operation {
    return { put: this.#job.keys.last, value: { ...record, id: this.open.id } };
  }

  async recordStart(hold: Hold): Promise<boolean> {
    const { contender, held, record } = hold;
    const { context, runner } = this.#store;
    await this.#pause(hold);
    if (context.draining.aborted || held.signal.aborted) return false;
    const lastSettled = record.record.attempts.at(-1)?.token;
    const change = (before: RunRecord): RunRecord => {
      // A later attempt is this one, or one that the watch had not shown and that must be settled first.
      const hasLaterAttempt = before.attempts.at(-1)?.token !== lastSettled;
      // A completion may have been noted during the pause.
      const isNeeded = before.completedBy === undefined && !hasLaterAttempt;
      return isNeeded ? withStart(before, held.token, runner, this.#store.now) : before;
    };
    // Unless the task starts, the attempt that this may record is no fault of the task.
    this.unrecorded = uncalledEnding(held.token, this.#store.now);
    const isNotPaused = { key: this.#job.keys.paused, createRevision: 0 };
    await this.#request(hold, (limits) => record.update(change, limits, [isNotPaused]));
    const recorded = record.record;
    const isRefused = record.stored !== undefined && !attemptOf(recorded, held.token);
    this.wasStartRefused = isRefused;
    if (isRefused) this.unrecorded = undefined;
    const isRecorded = openAttemptOf(recorded)?.token === held.token;
    if (!isRecorded || contender.isLost) return false;
    this.unrecorded = undefined;
    this.isAttempting = true;
    return true;
  }

  /** The lock is held meanwhile, so that no worker begins sooner. */
  async #pause({ held, record }: Hold): Promise<void> {
    const { clock, draining } = this.#store.context;
    const { failures, attempts } = record.record;
    const { endedAt = 0 } = attempts.at(-1) ?? {};
    if (!needsPause(record.record)) return;
    const { pauseMs } = this.#job;
    const grownMs = pauseMs * 2 ** Math.min(failures - 1, 30);
    const wholeMs = Math.min(grownMs, Math.max(pauseMs, longestPauseMs));
    // The end was noted on another host's clock, which may be ahead of this one.
    const passedMs = Math.max(0, this.#store.now - endedAt);
    if (passedMs < wholeMs) await sleepUnless(clock, wholeMs - passedMs, held.signal, draining);
  }

  callTask({ held, record }: Hold, observed: Holding): T | PromiseLike<T> {
    const { task } = this.#job;
    const details = { id: this.open.id, attempt: attemptOf(record.record, held.token)!.number };
    return task(Object.assign(observed, details));
  }

  async recordEnd(hold: Hold, end: TaskEnd<T>): Promise<void> {
    const { id } = this.open;
    const { draining } = this.#store.context;
    const result = resultForCaller(end);
    const error = result.hasReturned ? undefined : result.error;
    const { token } = hold.held;
    const { now } = this.#store;
    const ending = end.wasCalled ? endingOf(token, end.outcome, now, error) : uncalledEnding(token, now);
    this.unrecorded = ending;
    this.#listener.attempted(id, { ending, result });
    // The error is reported before it is recorded, because the store may be out of reach for as long as this process lives.
    const thrown = end.result.hasReturned ? undefined : end.result;
    const isByClose = draining.aborted && thrown?.error === draining.reason;
    const isOwnError = thrown !== undefined && !isByClose && !hasObeyed(end);
    if (end.outcome === 'failed' && !this.isOver) {
      this.#warnings.attemptEnded(id, withEnding(hold.record.record, ending), thrown);
    } else if (isOwnError && !end.wasLockLost) {
      this.#warnings.threwAfterStop(id, thrown);
    }
    await this.settle(hold);
  }

  async noteCompletion(ending: Ending): Promise<void> {
    await new GuardedRecord(this.#store, this.#key, [this.#hasPlace], () => Infinity).noteCompletion(ending);
    await this.#correctFailure(ending);
  }

  /** The others may have given the run up while its last attempt went on without the lock. A retry would repeat its work. */
  async #correctFailure(ending: Ending): Promise<void> {
    const store = this.#store;
    const { keys } = this.#job;
    const key = keys.ended + this.open.id;
    await store.throughOutages({ kind: 'the record', key }, async (limits) => {
      for (;;) {
        const [ended, last] = await store.readAll([key, keys.last], limits);
        const failed = ended && parseRecord(ended.value.toString());
        if (failed?.end?.state !== 'failed' || !attemptOf(failed, ending.token)) return;
        const value: RunRecord = { ...withEnding(failed, ending), end: { state: 'done', at: store.now } };
        const isLast = last !== undefined && parseRecord(last.value.toString()).order === failed.order;
        const conditions = [{ key, modRevision: Number(ended!.modRevision) }];
        const writes: Operation[] = [{ put: key, value, lease: ended!.lease }];
        if (isLast) {
          // The next run may end meanwhile, and must stay the last one.
          conditions.push({ key: keys.last, modRevision: Number(last.modRevision) });
          writes.push(this.#putAsLast(value));
        }
        await store.commit({ conditions, writes: () => writes, keep: Infinity, reads: [key] }, limits);
      }
    });
  }

  get #key(): string {
    return this.#job.keys.open + this.open.id;
  }

  get #hasPlace(): Condition {
    return { key: this.#key, createRevision: this.open.place };
  }

  /** It goes on after the holder's own deadline, because a store that was down has kept the lock. The guard decides. */
  #request<R>({ contender, record }: Hold, request: Try<R>): Promise<R> {
    const { draining } = this.#store.context;
    return this.#store.throughOutages({ kind: 'the record', key: record.key }, (limits) => {
      // A client that closes does not wait for the store for longer than its lock lasts.
      if (!contender.isKept) draining.throwIfAborted();
      return request(limits);
    });
  }
}

/** A task that obeys its signal just returns, or throws an error that does not say why. The caller gets the reason. */
function resultForCaller<T>(end: TaskEnd<T>): Result<T> {
  const isStopped = end.outcome !== 'done' && hasObeyed(end);
  return isStopped ? { hasReturned: false, error: end.stop?.reason } : end.result;
}

function hasObeyed({ result, stop }: TaskEnd<unknown>): boolean {
  if (!stop) return false;
  if (result.hasReturned || result.error === stop.reason) return true;
  return (result.error as Partial<Error> | undefined)?.name === 'AbortError';
}
