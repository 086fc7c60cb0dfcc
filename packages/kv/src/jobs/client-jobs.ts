import type { Holding, Kv, RunOnceOptions, RunOnceResult } from '../api.js';
import { invalid, optionCheck, wholeNumber } from '../client/requests.js';
import type { Job, JobOptions } from './api.js';
import { checkIsObject } from './checks.js';
import { definitionOf, type JobTask } from './definition.js';
import { runsOf } from './history.js';
import { JobWorker } from './job-worker.js';
import { OnceCall } from './once-call.js';
import { RecordStore, type ClientParts } from './record-store.js';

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

/** `runOnce` and `defineJob` on one client. */
export class ClientJobs {
  readonly #kv: Kv;
  readonly #parts: ClientParts;
  readonly #holder: string | undefined;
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
    const worker = new JobWorker(this.#records, definitionOf(name, task, options));
    return {
      name,
      run: (id, callOptions = {}) => worker.run(id, callOptions),
      runs: async (runsOptions = {}) => {
        checkIsObject(runsOptions);
        checkRunsOptions(runsOptions);
        const { limit = defaultLimit, signal, timeoutMs } = runsOptions;
        if (limit !== Infinity) wholeNumber('limit', limit, 1);
        return runsOf(this.#kv, name, limit, { signal, timeoutMs });
      },
    };
  }

  get #records(): RecordStore {
    this.#store ??= new RecordStore(this.#parts, this.#holder);
    return this.#store;
  }
}
