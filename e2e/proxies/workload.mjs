// A mixed workload on a healthy store: `node workload.mjs ENDPOINTS SECONDS [ordered]`. It prints what went
// wrong as a JSON list. `ordered`: the store promises to run a client's writes in their order.
import { setTimeout as sleep } from 'node:timers/promises';
import { openKv } from '@synod/kv';

const [endpoints = '', seconds, mode] = process.argv.slice(2);
const endsAt = Date.now() + Number(seconds) * 1000;
const isRunning = () => Date.now() < endsAt;
/** How long an event may take to reach its watch. */
const eventMs = 20_000;
const kv = await openKv({ endpoints });
/** @type {string[]} */
const problems = [];

/** @type {(count: number, job: (index: number) => Promise<unknown>) => Promise<unknown>} */
const together = (count, job) => Promise.all(Array.from({ length: count }, (_, index) => attempt(job, index)));

/** @type {(job: (index: number) => Promise<unknown>, index: number) => Promise<unknown>} */
const attempt = (job, index) => job(index).catch((error) => problems.push(`${job.name} ${index}: ${error.message}`));

/** @param {number} index */
function holdLock(index) {
  return kv.lock(`shard/${index}`, ({ signal }) => sleep(endsAt - Date.now(), undefined, { signal }));
}

/** Several clients, so that a proxy gets watches of one queue from different revisions. */
const rivals = await Promise.all([1, 2, 3].map(() => openKv({ endpoints })));

/**
 * Returns the job of one contender. Each must get its turn soon, and so cannot have missed an event.
 *
 * @param {string} name
 * @param {number} permits
 * @param {import('@synod/kv').Kv[]} clients
 */
function contention(name, permits, clients) {
  let holders = 0;
  const task = async () => {
    holders++;
    if (holders > permits) problems.push(`${name} has ${holders} holders`);
    await sleep(20);
    holders--;
  };
  return async function contend(/** @type {number} */ index) {
    const client = clients[index % clients.length] ?? kv;
    while (isRunning()) await client.lock(name, task, { permits, timeoutMs: eventMs });
  };
}

/**
 * Its key is written at the start and at the end, and is quiet in between.
 *
 * @param {number} index
 */
async function watchOwnKey(index) {
  const key = `watched/${index}`;
  const watch = kv.watch(key, { signal: AbortSignal.timeout(endsAt - Date.now() + eventMs) });
  for (const value of ['first', 'last']) {
    const next = watch.next();
    if (value === 'last') await sleep(endsAt - Date.now());
    await kv.put(key, value);
    const event = (await next).value;
    if (event?.key !== key || event.entry?.value !== value) throw new Error(`it yielded ${event?.key} for ${value}`);
  }
  await watch.return?.();
}

/** @param {number} index */
async function writeAndWatch(index) {
  const key = `written/${index}`;
  const watch = kv.watch(key, { signal: AbortSignal.timeout(endsAt - Date.now() + eventMs) });
  // Most values have 4 kB, and a few come close to what nginx takes in one request.
  for (let count = 1; isRunning(); count++) {
    const revision = await kv.put(key, Buffer.alloc(count % 50 === index ? 100_000 * (index + 1) : 4_000));
    const event = (await watch.next()).value;
    if (event?.revision !== revision) throw new Error(`revision ${event?.revision} came instead of ${revision}`);
    await sleep(50);
  }
  await watch.return?.();
}

async function writeInARow() {
  const sizes = [10, 50_000, 10, 300_000, 3_000, 10, 700_000, 10];
  while (isRunning()) {
    const writes = sizes.map((size, i) => kv.put('row', Buffer.alloc(size), i === 2 ? { ttl: 600 } : {}));
    const revisions = await Promise.all(writes);
    const isInOrder = revisions.every((revision, i) => revision > (revisions[i - 1] ?? 0));
    if (mode === 'ordered' && !isInOrder) throw new Error(`the revisions are ${revisions}`);
    await sleep(1_000);
  }
}

async function moveExpiringKey() {
  while (isRunning()) {
    await kv.put('cart/guest', '', { ttl: 600 });
    const entry = await kv.get('cart/guest');
    await kv.delete('cart/guest');
    await sleep(1_000);
    await kv.put('cart/customer', '', { lease: entry?.lease });
  }
}

await Promise.all([
  together(200, holdLock),
  together(4, contention('contended', 1, [kv])),
  // The one contender of `kv` is far enough from the front to sleep.
  together(13, contention('long-queue', 1, [kv, ...rivals, ...rivals, ...rivals, ...rivals])),
  together(9, contention('semaphore', 2, rivals)),
  together(32, watchOwnKey),
  together(8, writeAndWatch),
  together(1, writeInARow),
  together(1, moveExpiringKey),
]);
await Promise.all([kv, ...rivals].map((client) => client.close()));
process.stdout.write(JSON.stringify(problems));
