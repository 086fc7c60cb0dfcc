// The npm package redlock on independent Redis servers.
import assert from 'node:assert/strict';
// @ts-expect-error The `exports` of its package.json leave out its types.
import Redlock from 'redlock';
import { closedLoop } from './closed-loop.mjs';
import { withRedis } from './redis.mjs';

const ttlMs = 10_000;

/** @type {(contender: { servers: number, inFlight: number }, directory: string, use: import('./embedded.mjs').Use) => Promise<unknown>} */
export function withRedlock({ servers, inFlight }, directory, use) {
  return withRedis(servers, directory, (clients) => {
    const redlock = new Redlock(clients, { retryCount: 0 });
    return use(async (times) => {
      const before = await writesOf(clients);
      let answered = 0;
      const lockAndRelease = async (/** @type {number} */ caller) => {
        const lock = await redlock.acquire([`lock-${caller}`], ttlMs);
        await lock.release();
        answered++;
        return 1;
      };
      const figures = await closedLoop(lockAndRelease, { inFlight, ...times });
      const majority = Math.floor(servers / 2) + 1;
      assert((await writesOf(clients)) - before >= 2 * answered * majority, 'Redis has written less than was answered');
      return figures;
    });
  });
}

/** @type {(clients: import('ioredis').Redis[]) => Promise<number>} The keys that all servers together have set or deleted. */
async function writesOf(clients) {
  const reports = await Promise.all(clients.map((client) => client.info('persistence')));
  return reports.reduce((sum, report) => sum + Number(/rdb_changes_since_last_save:(\d+)/.exec(report)?.[1]), 0);
}
