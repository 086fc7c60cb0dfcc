// The set-up of the README: a store that the processes of one host share. Another process owns it, and this one is a worker.
// Beside it stands BullMQ on one Redis.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Subprocess } from '@synod/server/internal/subprocess';
import { Queue, QueueEvents, Worker } from 'bullmq';
import { closedLoop } from './closed-loop.mjs';
import { kvLoad } from './kv-load.mjs';
import { withRedis } from './redis.mjs';

/**
 * @typedef {import('./embedded.mjs').Use} Use
 * @typedef {{ work: 'lock' | 'run', inFlight: number, checkout?: string }} Contender
 */

const root = fileURLToPath(new URL('../..', import.meta.url));

/** @type {(checkout: string) => string} The URL of the entry point of `@synod/kv` in a build. */
export const kvUrlOf = (checkout) => pathToFileURL(join(checkout, 'packages/kv/dist/index.js')).href;

/** @type {(contender: Contender, directory: string, use: Use) => Promise<unknown>} */
export function withSharedStore({ work, inFlight, checkout = root }, directory, use) {
  return withOwner(checkout, directory, async () => {
    /** @type {typeof import('@synod/kv')} */
    const { defineJob, openKv } = await import(kvUrlOf(checkout));
    const kv = await openKv({ dataDirectory: directory, shared: true });
    try {
      if (work === 'lock') return await use((times) => kvLoad(kv, work, { inFlight, ...times }));
      const job = defineJob(kv, 'job', ({ id }) => id);
      return await useRuns(inFlight, use, async (id) => {
        const result = await job.run(id);
        return result.ran && result.value;
      });
    } finally {
      await kv.close();
    }
  });
}

/**
 * Runs `use` while another process owns the shared store in `directory`.
 *
 * @template T
 * @param {string} checkout
 * @param {string} directory
 * @param {() => Promise<T>} use
 */
export async function withOwner(checkout, directory, use) {
  const program = `
    import { openKv } from ${JSON.stringify(kvUrlOf(checkout))};
    await openKv({ dataDirectory: process.argv[1], shared: true });
    process.on('message', () => {});
    process.send('open');`;
  const owner = new Subprocess(process.execPath, ['--input-type=module', '--eval', program, directory], {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  try {
    await owner.whileRunning(once(owner.child, 'message'));
    // If the owner ended, this process would take over, and another set-up would be measured.
    return await owner.whileRunning(use());
  } finally {
    await owner.kill();
  }
}

/** @type {(contender: Contender, directory: string, use: Use) => Promise<unknown>} */
export function withBullMq({ inFlight }, directory, use) {
  return withRedis(1, directory, async ([redis]) => {
    const options = { connection: { host: '127.0.0.1', port: Number(redis?.options.port) } };
    const queue = new Queue('job', options);
    const events = new QueueEvents('job', options);
    const worker = new Worker('job', async ({ id }) => id, options);
    try {
      await events.waitUntilReady();
      return await useRuns(inFlight, use, async (jobId) => {
        const job = await queue.add('job', {}, { jobId });
        return job.waitUntilFinished(events);
      });
    } finally {
      await Promise.all([worker.close(), events.close(), queue.close()]);
    }
  });
}

/**
 * Measures runs with new ids, from the call until the caller has the task's value, which is the id.
 *
 * @param {number} inFlight
 * @param {Use} use
 * @param {(id: string) => Promise<unknown>} run
 */
function useRuns(inFlight, use, run) {
  let count = 0;
  const runNext = async () => {
    count++;
    const id = `run-${count}`;
    assert.equal(await run(id), id, 'a run has ended without the value of its task');
    return 1;
  };
  return use((times) => closedLoop(runNext, { inFlight, ...times }));
}
