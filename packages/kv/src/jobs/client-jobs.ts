import type { Holding, Kv, RunOnceOptions, RunOnceResult } from '../api.js';
import { invalid, optionCheck, wholeNumber } from '../client/requests.js';
import type { Job, JobOptions, JobRun, JobRunsOptions, ScheduleOptions } from './api.js';
import { checkIsObject, checkName } from './checks.js';
import { definitionOf, scheduleFrom, type Definition, type JobTask } from './definition.js';
import { runsOf } from './history.js';
import { JobWorker } from './job-worker.js';
import { OnceCall } from './once-call.js';
import { RecordStore, type ClientParts } from './record-store.js';
import { Scheduler } from './schedule/scheduler.js';
import { TickOrder } from './tick-order.js';

/**
 * The hidden property under which a client has its `ClientJobs`. A bundler may put several copies of Synod into one program, and
 * each finds the property. The copy that made the client then does the work, because it alone knows that client's errors.
 */
export const jobsKey = Symbol.for('synod.kv.jobs');

const defaultLimit = 100;
const checkRunsOptions = optionCheck('runs', 'limit', 'signal', 'timeoutMs');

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
  /** The jobs that are defined on this client, by name. */
  readonly #orders = new Map<string, TickOrder>();
  #store: RecordStore | undefined;

  /** For `holder` see `RecordStore`. */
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
    return new OnceCall(this.#records, name, task, options).run();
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
    void new Scheduler({ kv: this.#kv, store, job, schedule, worker }).run();
    if (options.timeZone === undefined) {
      const hostZone = new Intl.DateTimeFormat().resolvedOptions().timeZone;
      if (schedule.ticks.differsIn(hostZone, store.now)) worker.warnings.defaultZone(hostZone);
    }
    return this.#jobOf(name, worker);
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
    const isDefined = this.#orders.has(name);
    const order = this.#orders.get(name) ?? new TickOrder();
    const worker = new JobWorker(this.#records, definition, order);
    this.#orders.set(name, order);
    if (isDefined) worker.warnings.definedTwice();
    return worker;
  }

  #jobOf<T>(name: string, worker: JobWorker<T>): Job<T> {
    return {
      name,
      run: (id, callOptions = {}) => worker.run(id, callOptions),
      runs: (runsOptions = {}) => this.listRuns(name, runsOptions),
    };
  }

  get #records(): RecordStore {
    this.#store ??= new RecordStore(this.#parts, this.#holder);
    return this.#store;
  }
}
