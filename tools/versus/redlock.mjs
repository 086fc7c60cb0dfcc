// The npm package redlock on independent Redis servers, each of which syncs every write before it answers.
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddresses } from '@synod/cluster';
import { Subprocess } from '@synod/server/internal/subprocess';
import { Redis } from 'ioredis';
// @ts-expect-error The `exports` of its package.json leave out its types.
import Redlock from 'redlock';
import { closedLoop } from './closed-loop.mjs';

const ttlMs = 10_000;

/** @type {(contender: { servers: number, inFlight: number }, directory: string, use: import('./embedded.mjs').Use) => Promise<unknown>} */
export async function withRedlock({ servers, inFlight }, directory, use) {
  const ports = (await freeAddresses(servers)).map((address) => Number(address.split(':').at(-1)));
  const services = ports.map((port) => launchRedis(port, join(directory, String(port))));
  // A refused connection is tried again while the server starts. If it never does, the ping fails.
  const clients = ports.map((port) => new Redis(port, '127.0.0.1').on('error', () => {}));
  try {
    await Promise.all(clients.map((client) => client.ping()));
    const redlock = new Redlock(clients, { retryCount: 0 });
    return await use(async (times) => {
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
  } finally {
    for (const client of clients) client.disconnect();
    await Promise.all(services.map((service) => service.kill()));
  }
}

/** @type {(port: number, directory: string) => Subprocess} */
function launchRedis(port, directory) {
  mkdirSync(directory);
  return new Subprocess('redis-server', [
    ...['--bind', '127.0.0.1', '--port', String(port), '--dir', directory, '--loglevel', 'warning'],
    ...['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''],
  ]);
}

/** @type {(clients: Redis[]) => Promise<number>} The keys that all servers together have set or deleted. */
async function writesOf(clients) {
  const reports = await Promise.all(clients.map((client) => client.info('persistence')));
  return reports.reduce((sum, report) => sum + Number(/rdb_changes_since_last_save:(\d+)/.exec(report)?.[1]), 0);
}
