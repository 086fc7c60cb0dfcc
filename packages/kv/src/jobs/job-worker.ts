import type { CallOptions } from '@synod/replica';
import type { RunOnceResult } from '../api.js';
import { follow, sleepUnless } from '../client/signals.js';
import { isTransient } from '../errors.js';
import { firstLineOf, type RunRecord } from './attempts.js';
import type { Definition } from './definition.js';
import { JobTurn, type OwnAttempt } from './job-turn.js';
import { OpenRuns, type OpenRun } from './open-runs.js';
import type { RecordStore } from './record-store.js';
import { RunCall } from './run-call.js';

const timing = {
  /** A worker without a caller leaves a new run to the others for this long, so that the task's value reaches a caller. */
  deferMs: 1_000,
  afterOutageMs: 200,
  afterRefusalMs: 5_000,
  warnEveryMs: 60_000,
};

/** One process's part in a job. Until the client closes, it takes turns for the oldest open run of any process. */
export class JobWorker<T> {
  readonly #store: RecordStore;
  readonly #job: Definition<T>;
  readonly #open: OpenRuns;
  /** The calls that wait, by the id of their run, oldest first. */
  readonly #calls = new Map<string, Set<RunCall<T>>>();
  readonly #warnedAt = new Map<string, number>();
  /** The latest turn. It may have ended. */
  #turn: JobTurn<T> | undefined;
  /** Fires when there may be something new to do. */
  #news = new AbortController();

  constructor(store: RecordStore, job: Definition<T>) {
    store.context.closing.throwIfAborted();
    this.#store = store;
    this.#job = job;
    this.#open = new OpenRuns(store.context, job.keys.open, {
      changed: (ended) => this.#changed(ended),
      refused: (error) => this.#warnOfRefusal(error),
    });
    void this.#open.follow();
    void this.#work();
  }

  async run(id: string, options: CallOptions): Promise<RunOnceResult<T>> {
    const isAttemptedHere = (): boolean => this.#turn?.run.id === id && this.#turn.isAttempting;
    const call = new RunCall(this.#store, this.#job, id, options, isAttemptedHere);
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

  async #work(): Promise<void> {
    const { clock, draining } = this.#store.context;
    while (!draining.aborted) {
      const run = this.#open.oldest;
      // The watch may not have shown yet that the last run is over.
      const isOver = run !== undefined && run === this.#turn?.run && this.#turn.isRunOver;
      if (!run || isOver) {
        await this.#untilNews();
        continue;
      }
      const deferMs = this.#calls.size > 0 ? 0 : run.seenAt + timing.deferMs - clock.now();
      if (deferMs >= 1) await sleepUnless(clock, deferMs, this.#news.signal, draining);
      else await this.#takeTurn(run);
    }
  }

  async #takeTurn(run: OpenRun): Promise<void> {
    const { clock, draining } = this.#store.context;
    const listener = {
      attempted: (id: string, own: OwnAttempt<T>): void => this.#attempted(id, own),
      ended: (id: string, record: RunRecord): void => this.#calls.get(id)?.forEach((call) => call.end(record)),
    };
    const unrecorded = this.#turn?.run === run ? this.#turn.unrecorded : undefined;
    const turn = new JobTurn({ store: this.#store, job: this.#job, listener }, run, unrecorded);
    this.#turn = turn;
    try {
      await turn.take();
    } catch (error) {
      if (turn.isRunOver || draining.aborted) return;
      if (!isTransient(error)) this.#warnOfRefusal(error);
      await sleepUnless(clock, isTransient(error) ? timing.afterOutageMs : timing.afterRefusalMs, draining);
    } finally {
      turn.isAttempting = false;
      this.#calls.get(run.id)?.forEach((call) => call.wake());
    }
  }

  /** Only the first caller gets the task's value, so that exactly one has `ran: true`. */
  #attempted(id: string, own: OwnAttempt<T>): void {
    const [first] = this.#calls.get(id) ?? [];
    if (first) first.own = own;
  }

  #changed(ended: readonly string[] | undefined): void {
    for (const id of ended ?? this.#calls.keys()) this.#calls.get(id)?.forEach((call) => call.lookAgain());
    const { oldest, size } = this.#open;
    const turn = this.#turn;
    if (turn && turn.run !== oldest) turn.giveUp();
    // A restore may have brought the run back.
    else if (turn && ended === undefined) turn.isRunOver = false;
    if (size > 1) this.#warnOfBacklog(oldest!, size - 1);
    this.#announce();
  }

  #announce(): void {
    this.#news.abort('news');
    this.#news = new AbortController();
  }

  async #untilNews(): Promise<void> {
    let unfollow = (): void => {};
    await new Promise((abort) => (unfollow = follow({ abort }, this.#news.signal, this.#store.context.draining)));
    unfollow();
  }

  #warnOfBacklog(oldest: OpenRun, waiting: number): void {
    const { name } = this.#job;
    const runs = waiting === 1 ? '1 run waits' : `${waiting} runs wait`;
    const advice = `See \`synod kv jobs ${name}\`. If late runs are of no use, give the job \`overlap: 'skip'\``;
    this.#warnRarely('job-backlog', `the job ${name} has a backlog: ${runs} for the run ${oldest.id}. ${advice}`);
  }

  #warnOfRefusal(error: unknown): void {
    const advice = 'It keeps trying. Check the quota of the store, and that access rules allow the prefix run-once/';
    this.#warnRarely(
      'job-refused',
      `the store refuses the work of the job ${this.#job.name}: ${firstLineOf(error)}. ${advice}`,
    );
  }

  #warnRarely(kind: 'job-backlog' | 'job-refused', message: string): void {
    const { clock, warn } = this.#store.context;
    const isRecent = clock.now() - (this.#warnedAt.get(kind) ?? -Infinity) < timing.warnEveryMs;
    if (isRecent) return;
    this.#warnedAt.set(kind, clock.now());
    warn(kind, message);
  }
}
