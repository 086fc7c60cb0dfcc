// Programs that embed the store, for the tests that run them in a small heap: `node small-heap-programs.mjs NAME OPTIONS`.
// `OPTIONS` are those of `openKv`, as JSON. Each program prints its result as JSON.
import { once } from 'node:events';
import { openKv } from '@synod/kv';

/** @import { FullKv } from '@synod/kv' */

const [name = '', options = '{}'] = process.argv.slice(2);
const kv = await openKv(JSON.parse(options));
const megabyte = 1_000_000;

/**
 * Repeats a write until the store is full. Resolves to the number of writes and the refusal.
 *
 * @param {number} atOnce
 * @param {(count: number) => Promise<unknown>} write
 */
async function fill(atOnce, write) {
  for (let count = 0; ; count += atOnce) {
    const results = await Promise.allSettled(Array.from({ length: atOnce }, (_, i) => write(count + i)));
    const failure = results.find((result) => result.status === 'rejected');
    if (failure?.reason.code === 'resource_exhausted') return { count, refusal: failure.reason.message };
    if (failure) throw failure.reason;
  }
}

const fillWithTinyKeys = () => fill(500, (count) => kv.put(`k${count.toString(36)}`, 'ab'));

/**
 * Reads a watch up to the last event of a revision. Resolves to the number of events.
 *
 * @param {ReturnType<FullKv['watch']>} watch
 * @param {number} revision
 */
async function countEvents(watch, revision) {
  let count = 0;
  for await (const event of watch) {
    count++;
    if (event.revision === revision && event.last) break;
  }
  return count;
}

/** @type {Record<string, () => Promise<unknown>>} */
const programs = {
  async rewrite() {
    for (let count = 1; count <= 200; count++) await kv.put('status', String(count).padEnd(megabyte, '.'));
    return { version: (await kv.get('status'))?.version };
  },
  tinyKeys: fillWithTinyKeys,
  largeValues: () => fill(4, (count) => kv.put(`k${count}`, '.'.repeat(megabyte))),
  /** A lease that is revoked makes room for the next. */
  async renewedLeases() {
    const first = await kv.lease({ ttl: 3_600 });
    const result = await fill(100, () => kv.lease({ ttl: 3_600 }));
    // These calls would fill the heap if a refusal left anything behind.
    for (let count = 0; count < 150_000; count++) await kv.lease().catch(() => {});
    await first.revoke();
    await kv.lease();
    return result;
  },
  keysWithTtl: () => fill(500, (count) => kv.put(`k${count.toString(36)}`, 'ab', { ttl: 3_600 })),

  /** 500 watchers take one event of a full store's history and stop, and another reads it all. */
  async stalledWatchers() {
    await fillWithTinyKeys();
    const fromStart = () => kv.watch('k', { prefix: true, fromRevision: 1 });
    const stalled = Array.from({ length: 500 }, fromStart);
    for (const watch of stalled) await watch.next();
    const revision = await kv.revision();
    return { missed: revision - 1 - (await countEvents(fromStart(), revision)) };
  },

  /** One revision deletes all keys of a full store, under five watchers that stop and one that reads on. */
  async watchedDelete() {
    await fillWithTinyKeys();
    const before = await kv.revision();
    const watches = Array.from({ length: 6 }, () => kv.watch('k', { prefix: true }));
    const firstEvents = watches.map((watch) => watch.next());
    await kv.delete('k', { prefix: true });
    await Promise.all(firstEvents);
    const rest = await countEvents(/** @type {ReturnType<FullKv['watch']>} */ (watches[0]), before + 1);
    return { missed: before - 1 - (1 + rest) };
  },

  /** Serves until its standard input ends. */
  async serve() {
    console.log(JSON.stringify({ endpoint: 'clientAddress' in kv && kv.clientAddress }));
    await once(process.stdin.resume(), 'end');
    return {};
  },
};

const result = await programs[name]?.();
await kv.close();
console.log(JSON.stringify(result));
