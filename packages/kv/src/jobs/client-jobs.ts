import { SynodError } from '@synod/kernel';
import type { Holding, Kv, RunOnceOptions, RunOnceResult } from '../protocol/api.js';
import type { ClientParts } from '../client/context.js';
import { partsOf } from '../client/kv-client.js';
import { invalid, optionCheck, wholeNumber } from '../protocol/requests.js';
import { deliver } from '../common/clock.js';
import { follow } from '../common/signals.js';
import type { Job, JobOptions, JobRun, JobRunsOptions, ScheduleOptions } from './api.js';
import { checkIsObject, checkName } from './checks.js';
import { definitionOf, scheduleFrom, type Definition, type JobTask, type Schedule } from './definition.js';
import { runsOf } from './admin/history.js';
import { JobWorker } from './queue/job-worker.js';
import { OnceCall } from './once/once-call.js';
import { RecordStore } from './record-store.js';
import { Scheduler } from './schedule/scheduler.js';
import { TickOrder } from './queue/tick-order.js';

/**
 * The hidden property under which a client has its `ClientJobs`. A bundler may put several copies of Synod into one program, and
 * each finds the property. The copy that made the client then does the work.
 */
const jobsKey = Symbol.for('synod.kv.jobs');

const defaultLimit = 100;
/** A schedule that would keep more runs than this gets a warning, because they take a large part of a store's quota. */
const manyRuns = 100_000;
/** The estimate of kept runs covers at most ten years, so that it is finite with `keep: Infinity`. */
const longestKeepDays = 3_650;
const checkRunsOptions = optionCheck('runs', 'limit', 'signal', 'timeoutMs');

/** Makes a new client usable for `runOnce` and jobs. */
export function withJobs<Client extends Kv>(kv: Client): Client {
  return Object.defineProperty(kv, jobsKey, { value: new ClientJobs(kv, partsOf(kv)) });
}

export function jobsOf(kv: Kv): ClientJobs {
  const jobs = (kv as { readonly [jobsKey]?: ClientJobs } | undefined)?.[jobsKey];
  if (!jobs) throw invalid('kv', 'be the client that openKv resolves to (in tests, use memory: true)', kv);
  return jobs;
}

/** `runOnce`, `defineJob`, `scheduleJob` and `listRuns` on one client. */
export class ClientJobs {
  readonly #kv: Kv;
  readonly #parts: ClientParts;
  readonly #holder: string | undefined;
  /** The jobs that have a worker on this client, by name. */
  readonly #defined = new Map<string, { readonly order: TickOrder; workers: number }>();
  #store: RecordStore | undefined;

  /** `holder` replaces the host name and process id in locks and records, which keeps a simulation deterministic. */
  constructor(kv: Kv, parts: ClientParts, holder?: string) {
    this.#kv = kv;
    this.#parts = parts;
    this.#holder = holder;
  }

  runOnce<T>(
    name: string,
    task: (held: Holding) => T | PromiseLike<T>,
    options: RunOnceOptions,
  ): Promise<RunOnceResult<T>> {
    const call = new OnceCall(this.#records, name, task, options);
    return deliver(this.#parts.context.clock, call.run());
  }

  defineJob<T>(name: string, task: JobTask<T>, options: JobOptions): Job<T> {
    const worker = this.#startWorker(definitionOf('defineJob', name, task, options));
    return this.#jobOf(name, worker);
  }

  scheduleJob<T>(name: string, pattern: string, task: JobTask<T>, options: ScheduleOptions): Job<T> {
    const store = this.#records;
    const job = definitionOf('scheduleJob', name, task, options);
    const schedule = scheduleFrom(pattern, options);
    const worker = this.#startWorker(job);
    const stopped = this.#endOf(job, store.context.closing);
    void new Scheduler({ kv: this.#kv, store, job, schedule, worker, stopped }).run();
    this.#warnOfSchedule(schedule, job, worker);
    return this.#jobOf(name, worker);
  }

  #warnOfSchedule<T>({ ticks, doubts, hasZone }: Schedule, { keep }: Definition<T>, { warnings }: JobWorker<T>): void {
    const { now } = this.#records;
    if (doubts.length > 0) warnings.doubtfulPattern(ticks, doubts);
    const keptRuns = ticks.perDay * Math.min(keep / 86_400, longestKeepDays);
    if (keptRuns > manyRuns) warnings.keepsMany(keep === Infinity ? undefined : keptRuns);
    if (hasZone) return;
    const hostZone = new Intl.DateTimeFormat().resolvedOptions().timeZone;
    if (ticks.differsIn(hostZone, now)) warnings.defaultZone(hostZone);
  }

  async listRuns(name: string, options: JobRunsOptions): Promise<JobRun[]> {
    checkName('name', name);
    checkIsObject(options);
    checkRunsOptions(options);
    const { limit = defaultLimit, signal, timeoutMs } = options;
    if (limit !== Infinity) wholeNumber('limit', limit, 1);
    return runsOf(this.#kv, name, limit, { signal, timeoutMs });
  }

  #startWorker<T>(definition: Definition<T>): JobWorker<T> {
    const { name } = definition;
    const defined = this.#defined.get(name) ?? { order: new TickOrder(), workers: 0 };
    // A worker that stops by its signal behaves as under a `close` whose grace period never ends, except that its
    // task's signal fires at once.
    const { context } = this.#parts;
    const draining = this.#endOf(definition, context.draining);
    const store = definition.signal
      ? new RecordStore({ ...this.#parts, context: { ...context, draining } }, this.#holder)
      : this.#records;
    const worker = new JobWorker(store, definition, defined.order);
    if (defined.workers > 0 && !draining.aborted) worker.warnings.definedTwice();
    this.#defined.set(name, defined);
    defined.workers++;
    const leave = (): void => {
      defined.workers--;
      if (defined.workers === 0) this.#defined.delete(name);
      if (definition.signal?.aborted) worker.stopTask();
    };
    if (definition.signal) follow({ abort: leave }, draining);
    return worker;
  }

  /**
   * Returns a signal that fires with `ofClient`, which is one of the client's closing signals, or with the job's own
   * signal.
   */
  #endOf<T>({ name, signal }: Definition<T>, ofClient: AbortSignal): AbortSignal {
    if (!signal) return ofClient;
    const controller = new AbortController();
    const abort = (cause: unknown): void => {
      const stop = new SynodError('cancelled', `this process has stopped working for the job ${name}`, { cause });
      controller.abort(ofClient.aborted ? ofClient.reason : stop);
    };
    const unfollow = follow({ abort }, ofClient, signal);
    // Unsubscribe once the job has stopped. Either signal may outlive many jobs, and would collect their listeners.
    follow({ abort: unfollow }, controller.signal);
    return controller.signal;
  }

  #jobOf<T>(name: string, worker: JobWorker<T>): Job<T> {
    return {
      name,
      run: (id, callOptions = {}) => deliver(this.#parts.context.clock, worker.run(id, callOptions)),
      runs: (runsOptions = {}) => this.listRuns(name, runsOptions),
    };
  }

  get #records(): RecordStore {
    this.#store ??= new RecordStore(this.#parts, this.#holder);
    return this.#store;
  }
}
