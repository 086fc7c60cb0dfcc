// Release 0.7.0 has no call for increments. Counters must work beside its servers and workers, and after a rollback to it.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { repository } from '../../tools/build/shipped.mjs';
import { load } from '../../tools/compatibility/cluster.mjs';
import { buildRelease } from './build.mjs';

jest.setTimeout(900_000);
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const opened = [];
let dataDirectory;
let released;

beforeEach(() => {
  released = buildRelease('87e3de1f');
  dataDirectory = mkdtempSync(join(tmpdir(), 'synod-counters-'));
});
afterEach(async () => {
  for (const kv of opened.splice(0).reverse()) await kv.close();
  rmSync(dataDirectory, { recursive: true });
});

async function open(checkout, options) {
  const { openKv } = await load(checkout, 'kv');
  const kv = await openKv({ ...options, timeoutMs: 120_000, logger });
  opened.push(kv);
  return kv;
}

async function addTwenty(kv) {
  // A read is repeated until a server answers, while a write to one that is ending may fail.
  await kv.revision();
  await Promise.all(Array.from({ length: 19 }, () => kv.increment('count', 1, { ttl: 600 })));
  await kv.update('count', (entry) => entry.json() + 1);
}

async function addOneByComparing(kv) {
  for (;;) {
    const entry = await kv.get('count');
    if (await kv.compareAndSet('count', entry, entry.json() + 1, { lease: entry.lease })) return;
  }
}

test('a client counts on through an upgrade of its server and a rollback', async () => {
  const [client] = await freeAddresses(1);
  const kv = await open(repository, { endpoints: client });
  for (const [i, checkout] of [released, repository, released].entries()) {
    const server = await open(checkout, { dataDirectory, client });
    await addTwenty(kv);
    expect((await server.get('count')).json()).toBe(20 * (i + 1));
    await server.close();
  }
});

test.each(['0.7.0', 'today'])(
  'workers of both releases count together when one of %s owns the store',
  async (owner) => {
    const workers = new Map();
    for (const checkout of owner === 'today' ? [repository, released] : [released, repository]) {
      workers.set(checkout, await open(checkout, { dataDirectory, shared: true }));
    }
    await addTwenty(workers.get(repository));
    await Promise.all([addTwenty(workers.get(repository)), addOneByComparing(workers.get(released))]);
    for (const kv of [...workers.values()].reverse()) await kv.close();
    const rolledBack = await open(released, { dataDirectory });
    const { value, lease } = await rolledBack.get('count');
    expect(value).toBe('41');
    expect(await rolledBack.timeToLive(lease)).toMatchObject({ ttl: 600 });
  },
);
