// How long writes stop after kill -9 of the leader. The same code measures every system.
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * @typedef {object} Cluster
 * @property {import('@synod/server/internal/subprocess').Subprocess} leader
 * @property {() => Promise<number>} write Writes once, through a follower.
 * @property {() => Promise<unknown>} stop
 */

const writesBefore = 25;
const retryMs = 10;
const timeoutMs = 30_000;

/**
 * Each run starts a new cluster, writes for a moment, and kills the leader.
 *
 * @param {string} directory
 * @param {(measure: () => Promise<{ resumeMs: number }>) => Promise<unknown>} use
 * @param {(directory: string) => Promise<Cluster>} start
 */
export function withFailover(directory, use, start) {
  return use(async () => {
    const { leader, write, stop } = await start(mkdtempSync(join(directory, 'run-')));
    try {
      for (let i = 0; i < writesBefore; i++) await firstSuccess(write);
      const killed = performance.now();
      await leader.kill();
      return { resumeMs: (await firstSuccess(write)) - killed };
    } finally {
      await stop();
    }
  });
}

/**
 * Starts a write every few milliseconds without waiting for the earlier ones, so that a write that was forwarded to the
 * dead leader does not add its timeout to the result.
 *
 * @param {() => Promise<unknown>} write
 * @returns {Promise<number>} When the first write succeeded, by `performance.now()`.
 */
export async function firstSuccess(write) {
  /** @type {number | undefined} */
  let succeeded;
  /** @type {unknown} */
  let cause;
  for (const end = performance.now() + timeoutMs; succeeded === undefined; await sleep(retryMs)) {
    if (performance.now() > end) throw new Error(`no write succeeded within ${timeoutMs / 1000} s`, { cause });
    write().then(
      () => (succeeded ??= performance.now()),
      (error) => (cause = error),
    );
  }
  return succeeded;
}
