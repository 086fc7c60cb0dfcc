import { SynodError } from '@synod/kernel';
import { withoutNothingDone } from '@synod/kernel/internal/error-fields';
import type { CallOptions } from '@synod/replica';
import type { Condition, Operation, RunOnceResult } from '../api.js';
import { checkWait } from '../client/locks/lock.js';
import { optionCheck } from '../client/requests.js';
import { follow } from '../client/signals.js';
import { after } from '../clock.js';
import type { KeyValue } from '../protocol.js';
import { describeAttempt, newRecord, parseRecord, type RunRecord } from './attempts.js';
import { checkIsObject, checkName } from './checks.js';
import { subjectOf, type Definition } from './definition.js';
import type { OwnAttempt } from './job-turn.js';
import type { RecordStore } from './record-store.js';

const checkNames = optionCheck('run', 'signal', 'timeoutMs');

/** The two keys of a run. It has at most one of them. */
type Found = readonly (KeyValue | undefined)[];

/** One call of `Job.run`: it queues the run, and waits for its end. The job's worker makes the attempts. */
export class RunCall<T> {
  readonly id: string;
  /** The last attempt that this process has made for this caller. */
  own: OwnAttempt<T> | undefined;
  readonly #store: RecordStore;
  readonly #job: Definition<T>;
  readonly #options: CallOptions;
  readonly #keys: readonly [open: string, ended: string];
  readonly #isAttemptedHere: () => boolean;
  #deadline: number;
  #ended: RunRecord | undefined;
  /** The run may have ended since it was last read. */
  #isOutdated = false;
  /** The run has failed, but an attempt of this process may yet prove that it is done. */
  #isFailureInDoubt = false;
  #wake = (): void => {};

  constructor(
    store: RecordStore,
    job: Definition<T>,
    id: string,
    options: CallOptions,
    isAttemptedHere: () => boolean,
  ) {
    checkName('id', id);
    checkIsObject(options);
    checkNames(options);
    checkWait(job.task, options);
    this.id = id;
    this.#store = store;
    this.#job = job;
    this.#options = options;
    this.#keys = [job.keys.open + id, job.keys.ended + id];
    this.#isAttemptedHere = isAttemptedHere;
    this.#deadline = store.context.clock.now() + (options.timeoutMs ?? Infinity);
  }

  async run(): Promise<RunOnceResult<T>> {
    this.#take(await this.#queue());
    if (!this.#ended) await this.#wait();
    return this.#resultOf(this.#ended!);
  }

  /** The run may have ended. */
  lookAgain(): void {
    this.#isOutdated = true;
    this.#wake();
  }

  /** This process has recorded the end of the run. */
  end(record: RunRecord): void {
    this.#ended = record;
    this.#wake();
  }

  /** This process is no longer attempting the run. */
  wake(): void {
    if (this.#isFailureInDoubt) this.#isOutdated = true;
    this.#wake();
  }

  /** It also works during the grace period of `close`, so that the next process takes up a tick that fires then. */
  async #queue(): Promise<Found> {
    const { closing, cleanups } = this.#store.context;
    const { signal } = this.#options;
    closing.throwIfAborted();
    if (signal?.aborted) throw new SynodError('cancelled', `${this.#subject} was cancelled`, { cause: signal.reason });
    const release = cleanups.hold();
    try {
      return await this.#throughOutages(signal, (limits) => this.#putUnlessKnown(limits));
    } catch (cause) {
      if (!(cause instanceof SynodError)) throw cause;
      const message = `${this.#subject} may not have reached the store: ${withoutNothingDone(cause)}`;
      throw new SynodError(cause.code, message, { definite: false, cause });
    } finally {
      release();
    }
  }

  async #putUnlessKnown(limits: CallOptions): Promise<Found> {
    const { keys, overlap, keep } = this.#job;
    const reads = this.#keys;
    const [open, ended] = reads;
    const isUnknown: Condition[] = reads.map((key) => ({ key, createRevision: 0 }));
    const isNoneOpen: Condition = { key: keys.open, prefix: true, createRevision: 0 };
    const record = newRecord(this.#store.now);
    const conditions = overlap === 'skip' ? [...isUnknown, isNoneOpen] : isUnknown;
    const queued = { conditions, writes: () => [{ put: open, value: record }], keep: Infinity, reads };
    const found = await this.#store.commit(queued, limits);
    if (found.some((kv) => kv !== undefined)) return found;
    // Only an earlier run can have kept it out.
    const value: RunRecord = { ...record, end: { state: 'skipped', at: record.queuedAt } };
    const writes = (lease: bigint | undefined): Operation[] => [{ put: ended, value, lease }];
    return this.#store.commit({ conditions: isUnknown, writes, keep, reads }, limits);
  }

  async #wait(): Promise<void> {
    const { clock, draining, cleanups, waits } = this.#store.context;
    const wake = (): void => this.#wake();
    const expire = (): void => {
      // A timer may run a little early.
      this.#deadline = -Infinity;
      wake();
    };
    const unfollow = follow({ abort: wake }, draining, cleanups.stopped, this.#options.signal);
    const cancelTimer = this.#leftMs < Infinity ? after(clock, this.#leftMs, expire) : undefined;
    const endWait = waits.begin('the wait for', this.#keys[0]);
    try {
      while (!this.#ended) {
        this.#throwIfOver();
        if (this.#isOutdated && !draining.aborted) await this.#read();
        else await new Promise<void>((resolve) => (this.#wake = resolve));
      }
    } finally {
      endWait();
      cancelTimer?.();
      unfollow();
    }
  }

  async #read(): Promise<void> {
    const over = new AbortController();
    const unfollow = follow(over, this.#store.context.draining, this.#options.signal);
    this.#isOutdated = false;
    try {
      const found = await this.#throughOutages(over.signal, (limits) => this.#store.readAll(this.#keys, limits));
      this.#take(found);
    } catch (error) {
      // The caller's loop gives the reason for these two.
      const isOver = over.signal.aborted || this.#leftMs === 0;
      if (!isOver && !this.#ended) throw error;
    } finally {
      unfollow();
    }
  }

  #take([open, ended]: Found): void {
    const record = ended && parseRecord(ended.value.toString());
    this.#isFailureInDoubt = record?.end?.state === 'failed' && this.#isAttemptedHere();
    if (!this.#isFailureInDoubt) this.#ended ??= record;
    if (open || ended || this.#ended) return;
    const message = `${this.#subject} is gone from the store: it was deleted, or has ended more than \`keep\` ago`;
    throw new SynodError('unknown_key', message, { definite: false });
  }

  #throwIfOver(): void {
    const { draining, cleanups } = this.#store.context;
    const { signal, timeoutMs } = this.#options;
    const stays = 'the run stays queued for the processes that define the job';
    const over = (code: SynodError['code'], why: string, cause?: unknown): SynodError =>
      new SynodError(code, `the wait for ${this.#subject} ${why}; ${stays}`, { definite: false, cause });
    // An attempt of this process may still finish within the grace period.
    const mayFinishHere = this.#isAttemptedHere() && !cleanups.stopped.aborted;
    if (draining.aborted && !mayFinishHere) {
      const reason = draining.reason as SynodError;
      throw over(reason.code, `has ended, because ${reason.message}`, reason);
    }
    if (signal?.aborted) throw over('cancelled', 'was cancelled', signal.reason);
    if (this.#leftMs === 0) throw over('deadline', `has exceeded ${timeoutMs} ms`);
  }

  #resultOf({ end, attempts }: RunRecord): RunOnceResult<T> {
    const { ending, result } = this.own ?? {};
    if (end?.state !== 'failed') {
      const isOwn = attempts.some(({ token, outcome }) => token === ending?.token && outcome === 'done');
      return isOwn && result?.hasReturned ? { ran: true, value: result.value } : { ran: false };
    }
    const last = attempts.at(-1);
    const isOwnError = last?.token === ending?.token && ending?.outcome === 'failed';
    if (isOwnError && result?.hasReturned === false) throw result.error;
    const failure = last ? `: ${describeAttempt(last)}` : '';
    throw new SynodError('refused', `${this.#subject} has no attempt left${failure}`);
  }

  #throughOutages<R>(signal: AbortSignal | undefined, request: (limits: CallOptions) => Promise<R>): Promise<R> {
    const isImmediate = this.#options.timeoutMs === 0;
    const patience = { kind: 'the run', key: this.#keys[0], signal, leftMs: () => this.#leftMs, isImmediate };
    return this.#store.throughOutages(patience, request);
  }

  get #subject(): string {
    return subjectOf(this.#job.name, this.id);
  }

  get #leftMs(): number {
    return Math.max(0, Math.ceil(this.#deadline - this.#store.context.clock.now()));
  }
}
