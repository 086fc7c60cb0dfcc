// Four workers that write the same keys: on a shared store, which one of them owns, or on one Redis.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Subprocess } from '@synod/server/internal/subprocess';
import { kvUrlOf } from './one-host.mjs';
import { withRedis } from './redis.mjs';

/**
 * @typedef {import('./embedded.mjs').Use} Use
 * @typedef {{ work: 'increment' | 'put', keys: number, inFlight: number, checkout?: string }} Contender
 */

const workerCount = 4;
const root = fileURLToPath(new URL('../..', import.meta.url));
const program = fileURLToPath(new URL('counter-worker.mjs', import.meta.url));

/** @type {(contender: Contender, directory: string, use: Use) => Promise<unknown>} */
export function withSharedCounters(contender, directory, use) {
  return withWorkers({ ...contender, directory, kvUrl: kvUrlOf(contender.checkout ?? root) }, use);
}

/** @type {(contender: Contender, directory: string, use: Use) => Promise<unknown>} */
export function withRedisCounters(contender, directory, use) {
  return withRedis(1, directory, ([redis]) => withWorkers({ ...contender, redisPort: redis?.options.port }, use));
}

/** @type {(settings: object, use: Use) => Promise<unknown>} */
async function withWorkers(settings, use) {
  const launch = () =>
    new Subprocess(process.execPath, [program, JSON.stringify(settings)], {
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
  const workers = Array.from({ length: workerCount }, launch);
  const nextMessages = () => Promise.all(workers.map((worker) => worker.whileRunning(once(worker.child, 'message'))));
  try {
    await nextMessages();
    return await use(async (times) => {
      for (const { child } of workers) child.send(times);
      const results = (await nextMessages()).flatMap(([result]) => result);
      const perSecond = results.reduce((sum, result) => sum + result.perSecond, 0);
      assert(perSecond > 0, 'no call has ended in time');
      // The latencies are those of the slowest worker.
      const p50 = Math.max(...results.map((result) => result.p50));
      const p99 = Math.max(...results.map((result) => result.p99));
      return { perSecond, p50, p99 };
    });
  } finally {
    await Promise.all(workers.map((worker) => worker.kill()));
  }
}
