// The methods with which the systems of systems.mjs run jobs and hold locks in a key-value server's process.
import { once } from 'node:events';
import { until } from '@synod/kernel/testing';

/** @typedef {import('@synod/kv').JobContext} JobContext */

/** Seconds that no fixture outlives. */
const forever = 1_000_000_000;
const jobOptions = { attempts: 2, pauseMs: 1, ttl: 2, keep: forever };

/**
 * The task of every job. The id of a run says whether it fails.
 *
 * @param {JobContext} context
 */
function task({ id, attempt }) {
  if (id.endsWith('failed')) throw new Error(`${id} always fails`);
  if (id.endsWith('retried') && attempt === 1) throw new Error(`${id} fails once`);
}

/**
 * @param {import('@synod/kv').EmbeddedKv} kv
 * @param {typeof import('@synod/kv').defineJob} defineJob of the same build as `kv`
 * @param {typeof import('@synod/kv').scheduleJob} scheduleJob likewise; 0.6.0 has none
 */
export function workerMethods(kv, defineJob, scheduleJob) {
  /** @type {Map<string, import('@synod/kv').Job<void>>} */
  const jobs = new Map();
  /** @type {string[]} */
  const warnings = [];
  process.on('warning', ({ message }) => warnings.push(message));

  /** @param {string} name */
  function jobOf(name) {
    const job = jobs.get(name) ?? defineJob(kv, name, task, jobOptions);
    jobs.set(name, job);
    return job;
  }

  /**
   * Waits until a worker has stored the job's schedule, and resolves to it.
   *
   * @param {string} job
   * @returns {Promise<object>}
   */
  async function storedSchedule(job) {
    const { value } = await until(() => kv.get(scheduleKey(job)), `${job} has a stored schedule`);
    return JSON.parse(value);
  }

  return {
    /** Resolves to whether this call ran the task, or to the message of its failure. @param {{ job: string, id: string }} run */
    async runJob({ job, id }) {
      try {
        const { ran } = await jobOf(job).run(id);
        return ran;
      } catch (error) {
        return /** @type {Error} */ (error).message;
      }
    },
    /** @param {string} job */
    runsOf: (job) => jobOf(job).runs(),
    /** @param {{ job: string, pattern: string }} schedule */
    schedule({ job, pattern }) {
      jobs.set(job, scheduleJob(kv, job, pattern, task, { ...jobOptions, timeZone: 'UTC' }));
    },
    /**
     * Runs a worker only until the job's stored schedule has a field that the worker would remove again later.
     *
     * @param {{ job: string, pattern: string, field: string }} schedule
     */
    async scheduleUntilStored({ job, pattern, field }) {
      const stop = new AbortController();
      scheduleJob(kv, job, pattern, task, { ...jobOptions, timeZone: 'UTC', signal: stop.signal });
      await until(async () => field in (await storedSchedule(job)), `the schedule of ${job} has ${field}`);
      stop.abort();
    },
    /** Whether this process has emitted a warning that contains the text. @param {string} text */
    hasWarned: (text) => warnings.some((message) => message.includes(text)),
    storedSchedule,
    /**
     * Stores a schedule without starting a worker, as if the last one had stopped at `lastTick`.
     *
     * @param {{ job: string, pattern: string, lastTick: number }} schedule
     */
    async putSchedule({ job, pattern, lastTick }) {
      await kv.put(scheduleKey(job), { pattern, timeZone: 'UTC', lastTick });
    },
    /**
     * Moves the last tick of a stored schedule, as if no worker had been running since that time.
     *
     * @param {{ job: string, lastTick: number }} schedule
     */
    async backdateSchedule({ job, lastTick }) {
      await kv.put(scheduleKey(job), { ...(await storedSchedule(job)), lastTick });
    },
    /** Begins a run that lasts until the server ends. @param {{ job: string, id: string }} run */
    beginRun: ({ job, id }) => untilBegun((endless) => defineJob(kv, job, endless, jobOptions).run(id)),
    /** Takes a lock, and holds it until the server ends. @param {string} name */
    holdLock: (name) => untilBegun((endless) => kv.lock(name, endless, { ttl: forever, value: 'holder' })),
    /** @param {string} name */
    async contendersOf(name) {
      const contenders = await kv.list(`${name}/`);
      return contenders.map(({ value }) => value);
    },
  };
}

/** @param {string} job */
function scheduleKey(job) {
  return `run-once/schedule/${job}`;
}

/**
 * Resolves once `start` has called a task that ends only at its signal.
 *
 * @param {(endless: (holding: { signal: AbortSignal }) => Promise<unknown>) => Promise<unknown>} start
 * @returns {Promise<void>}
 */
function untilBegun(start) {
  return new Promise((resolve, reject) => {
    start(({ signal }) => {
      resolve();
      return once(signal, 'abort');
    }).catch(reject);
  });
}
