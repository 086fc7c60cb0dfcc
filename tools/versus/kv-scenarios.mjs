// Work of a fixed size for servers of etcd's protocol, through `@synod/kv`. Each scenario checks that its work was done.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { randomValue } from './closed-loop.mjs';
import { untilLeader } from './etcd.mjs';
import { firstSuccess } from './failover.mjs';
import { cpuMs } from './processes.mjs';

/**
 * @typedef {import('@synod/kv').Kv} Kv
 * @typedef {{ services: Subprocess[], addresses: string[], openKv: typeof import('@synod/kv').openKv }} Cluster
 * @typedef {{ count: number, holdMs?: number, clients?: number, valueBytes?: number, inFlight?: number }} Sizes
 * @typedef {(cluster: Cluster, sizes: Sizes) => Promise<object>} Scenario
 */

const timeoutMs = 120_000;
const putsPerTransaction = 128;
const permits = 100;
const watchedPuts = 50;
const freezeEveryMs = 3000;
const largeKeys = 16;
/** A shorter sample of a rate says more about the machine's moment than about the store. */
const leastSampleMs = 3_000;

/** @type {Scenario} Writes keys, lists them, restarts all servers, and deletes the keys. */
async function keys(cluster, { count }) {
  const keyOf = (/** @type {number} */ i) => `bulk/${String(i).padStart(7, '0')}`;
  const lastKey = keyOf(count - 1);
  const written = await besideBystander(cluster, (kv) =>
    repeat(Math.ceil(count / putsPerTransaction), 4, (i) => {
      const first = i * putsPerTransaction;
      const length = Math.min(putsPerTransaction, count - first);
      return kv.transaction({
        then: Array.from({ length }, (_, j) => ({ put: keyOf(first + j), value: randomValue() })),
      });
    }),
  );
  /** @type {string[]} A step that fails leaves its reason here, and costs only its own figure. */
  const notes = [];
  const note = (/** @type {Error} */ error) => void notes.push(error.message);
  const listed = await besideBystander(cluster, async (kv) =>
    assert.equal((await kv.list('bulk/')).length, count),
  ).catch(note);
  await Promise.all(cluster.services.map((service) => service.kill()));
  const restartMs = await timed(() => {
    for (const [i, { child }] of cluster.services.entries()) {
      cluster.services[i] = new Subprocess(child.spawnfile, child.spawnargs.slice(1));
    }
    return withClient(cluster, async (kv) => assert(await kv.get(lastKey), 'the restart lost a key'));
  }).catch(note);
  const deleted = await besideBystander(cluster, async (kv) => {
    // etcd answers with a timeout after 7 s, and goes on deleting.
    await kv.delete('bulk/', { prefix: true }).catch((error) => {
      if (error.definite !== false) throw error;
    });
    await until(async () => !(await kv.get(lastKey)), 'the keys are deleted');
  }).catch(note);
  const locksLost = listed && deleted && [written, listed, deleted].filter(({ isLockLost }) => isLockLost).length;
  return {
    writtenMs: written.waitMs,
    listedMs: listed?.waitMs,
    deletedMs: deleted?.waitMs,
    restartMs,
    locksLost,
    notes,
  };
}

/** @type {Scenario} */
function contenders(cluster, { count }) {
  return withClient(cluster, async (kv) => {
    let last = 0;
    const task = (/** @type {{ token: number }} */ { token }) => {
      assert(token > last, 'a contender passed out of turn');
      last = token;
    };
    return { elapsedMs: await timed(() => repeat(count, count, () => kv.lock('lock', task, { ttl: 60, timeoutMs }))) };
  });
}

/** @type {Scenario} All jobs start together. Each takes up to 10 ms, so they end in no particular order. */
async function semaphore(cluster, { count, clients: clientCount = 1 }) {
  const endpoints = await untilLeader(cluster);
  const clients = await Promise.all(
    Array.from({ length: clientCount }, () => cluster.openKv({ endpoints, timeoutMs })),
  );
  let running = 0;
  const job = async () => {
    running++;
    assert(running <= permits, 'the semaphore has too many holders');
    await sleep(10 * Math.random());
    running--;
  };
  const runJobs = (/** @type {number} */ jobs) =>
    repeat(jobs, jobs, async (i) => clients[i % clientCount]?.lock('pool', job, { permits, ttl: 60, timeoutMs }));
  try {
    await runJobs(Math.min(count, 1_000)); // or the shorter queue would pay more for connecting and compiling
    return { eachMs: (await timed(() => runJobs(count))) / count };
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

/** @type {Scenario} */
function watchers(cluster, { count }) {
  return withClient(cluster, async (kv) => {
    const watches = Array.from({ length: count }, () => kv.watch('watched'));
    const deliver = (/** @type {number} */ puts) => {
      const received = watches.map((watch) =>
        repeat(puts, 1, async (i) => assert.equal((await watch.next()).value?.entry?.value, `${i}`)),
      );
      return Promise.all([...received, repeat(puts, 1, (i) => kv.put('watched', `${i}`))]);
    };
    await deliver(1); // now every watch is established
    return { elapsedMs: await timed(() => deliver(watchedPuts)) };
  });
}

/** @type {Scenario} */
function leases(cluster, { count, holdMs }) {
  return withClient(cluster, async (kv) => {
    await repeat(count, 64, () => kv.lease({ ttl: 10 }));
    const [servers, client] = [cpuMs(cluster.services), cpuMs([process])];
    await sleep(holdMs);
    const figures = { serversCpuMs: cpuMs(cluster.services) - servers, clientCpuMs: cpuMs([process]) - client };
    assert.equal((await kv.leases()).length, count, 'leases have expired');
    return figures;
  });
}

/** @type {Scenario} A frozen leader continues as soon as a write through a follower has succeeded. */
async function freezes(cluster, { count }) {
  const { services, addresses } = cluster;
  /** @type {number[]} */
  const waits = [];
  await repeat(count, 1, async () => {
    const leading = addresses.indexOf(await untilLeader(cluster));
    const freeze = async (/** @type {Kv} */ kv) => {
      const write = () => kv.put('key', randomValue());
      await firstSuccess(write);
      const [frozen, next] = [performance.now(), sleep(freezeEveryMs)];
      services[leading]?.pause();
      waits.push((await firstSuccess(write)) - frozen);
      services[leading]?.resume();
      await next;
    };
    await withClient(cluster, freeze, addresses[(leading + 1) % addresses.length]);
  });
  return { resumeMs: Math.max(...waits), notes: [`writes resumed after ${waits.map(Math.round).join(', ')} ms`] };
}

/** @type {Scenario} Rewrites a few keys with random bytes, which cannot be compressed, in rounds of `count` puts. */
function largeValues(cluster, { count, valueBytes = 1, inFlight = 1 }) {
  return withClient(cluster, async (kv) => {
    const values = Array.from({ length: largeKeys + 1 }, () => randomBytes(valueBytes));
    const put = (/** @type {number} */ i) => kv.put(`large/${i % largeKeys}`, values[i % values.length] ?? '');
    await repeat(500, 8, () => kv.put('warm-up', randomValue()));
    const before = await kv.revision();
    let elapsedMs = 0;
    let puts = 0;
    while (elapsedMs < leastSampleMs) {
      elapsedMs += await timed(() => repeat(count, inFlight, put));
      puts += count;
    }
    assert((await kv.revision()) - before >= puts, 'puts are missing');
    return { perSecond: (1000 * puts) / elapsedMs };
  });
}

/** @type {Scenario} The servers have `count` keys and no client. They get as long to settle as they are then watched. */
async function idle(cluster, { count, holdMs }) {
  await withClient(cluster, (kv) => repeat(count, 1, (i) => kv.put(`idle/${i}`, randomValue())));
  await sleep(holdMs);
  const before = cpuMs(cluster.services);
  await sleep(holdMs);
  return { serversCpuMs: cpuMs(cluster.services) - before };
}

export const scenarios = { keys, contenders, semaphore, watchers, leases, freezes, largeValues, idle };

/**
 * Gives `use` a client of one server, by default the leader. Work that hangs ends because its client is closed.
 *
 * @type {<T>(cluster: Cluster, use: (kv: import('@synod/kv').FullKv) => Promise<T>, address?: string) => Promise<T>}
 */
async function withClient(cluster, use, address) {
  const kv = await cluster.openKv({ endpoints: address ?? (await untilLeader(cluster)), timeoutMs });
  const late = AbortSignal.timeout(timeoutMs);
  const close = () => kv.close();
  late.addEventListener('abort', close);
  try {
    return await use(kv);
  } catch (error) {
    if (!late.aborted) throw error;
    const server = cluster.services[0]?.child.spawnargs.join(' ');
    throw new Error(`the work did not end within ${timeoutMs / 1000} s, on servers such as ${server}`, {
      cause: error,
    });
  } finally {
    late.removeEventListener('abort', close);
    await kv.close();
  }
}

/** @type {(cluster: Cluster, work: (kv: Kv) => Promise<unknown>) => Promise<{ waitMs: number, isLockLost: boolean }>} */
async function besideBystander(cluster, work) {
  const workerData = { endpoints: await untilLeader(cluster), timeoutMs };
  const worker = new Worker(new URL('kv-bystander.mjs', import.meta.url), { workerData });
  try {
    await once(worker, 'message');
    const worked = withClient(cluster, work).then(() => worker.postMessage('over'));
    const [[figures]] = await Promise.all([once(worker, 'message'), worked]);
    return figures;
  } finally {
    await worker.terminate();
  }
}

/** @type {(count: number, inFlight: number, operate: (i: number) => Promise<unknown>) => Promise<unknown>} */
function repeat(count, inFlight, operate) {
  let next = 0;
  const loop = async () => {
    while (next < count) await operate(next++);
  };
  return Promise.all(Array.from({ length: inFlight }, loop));
}

/** @param {() => Promise<unknown>} work */
async function timed(work) {
  const began = performance.now();
  await work();
  return performance.now() - began;
}
