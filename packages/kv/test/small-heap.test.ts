// Real processes in a small heap, which must outlive whatever is done to their store.
import { connect, type Settings } from 'node:http2';
import { describe, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { grpcMessage } from '@synod/rpc/testing';
import { heapMiB, newDirectory, opened, run, serve } from './small-heap.js';
import { keysOf } from '../src/protocol/requests.js';
import { watchOf } from '../src/protocol/scans.js';
import { openKv, type Kv } from '../src/index.js';
import { largestStoreBytes, MiB } from '../src/common/heap-limit.js';
import { pb } from '../src/protocol/protocol.js';
import { startNode } from '../src/server/start-node.js';

jest.setTimeout(240_000);
const quiet = { debug() {}, info() {}, warn() {}, error() {} };
const quotaBytes = largestStoreBytes(heapMiB * MiB);
const namesHeap = expect.stringMatching(new RegExp(`the heap of the server \\S+ is limited to ${heapMiB} MiB`));
/** A quota that takes writes whatever the heap is. */
const unaware = { quotaBytes: 8_192 * MiB };
/** JSON has no `Infinity`. */
const keepsAll = 1e9;

/** Puts keys of two bytes, 100 to a revision, up to the quota of the small heap. Resolves to their number. */
async function putTinyKeys(kv: Kv): Promise<number> {
  const keys = Math.floor(quotaBytes / 200 / 100) * 100;
  for (let first = 0; first < keys; first += 100) {
    const puts = Array.from({ length: 100 }, (_, i) => ({ put: `k${(first + i).toString(36)}`, value: 'ab' }));
    await kv.transaction({ then: puts });
  }
  return keys;
}

/**
 * Opens watches of all keys, each on its own stream, and reads none. Each starts after the revision that `after` gives.
 * Resolves once each is answered or reset.
 */
async function stallWatches(endpoint: string, count: number, after = () => 0, settings: Settings = {}): Promise<void> {
  const session = connect(`http://${endpoint}`, { maxSessionMemory: 1_000, settings }).on('error', () => {});
  opened({ close: () => session.destroy() });
  const headers = { ':method': 'POST', ':path': pb.WatchService.watch.path, 'content-type': 'application/grpc' };
  const stall = (): Promise<unknown> => {
    const createRequest = { $case: 'createRequest', value: watchOf(keysOf('k', true), after()) } as const;
    const request = pb.WatchService.watch.requestSerialize({ requestUnion: createRequest });
    const stream = session.request({ ...headers, te: 'trailers' }).on('error', () => {});
    stream.write(grpcMessage(request));
    // Like a real client, it ends a call that is refused.
    stream.once('response', (answer) => 'grpc-status' in answer && stream.end().resume());
    return new Promise((resolve) => stream.once('response', resolve).once('close', () => resolve(undefined)));
  };
  await Promise.all(Array.from({ length: count }, stall));
}

/** Watches all keys from the first revision, until `count` puts have come or the watch ends. Resolves to their number. */
async function readPuts(kv: Kv, count: number): Promise<number> {
  let puts = 0;
  for await (const { type } of kv.watch('k', { prefix: true, fromRevision: 1 })) {
    if (type === 'put') puts++;
    if (puts === count) break;
  }
  return puts;
}

describe('a process with a small heap (large)', () => {
  test.each([
    ['in memory', async () => ({ memory: true })],
    ['that runs alone', async () => ({ dataDirectory: await newDirectory() })],
    ['that is shared', async () => ({ dataDirectory: await newDirectory(), shared: true })],
  ])('rewrites a large value without a refusal in a store %s, and again after a restart', async (_, place) => {
    const options = await place();
    expect(await run('rewrite', options)).toEqual({ version: 200, stderr: '' });
    expect(await run('rewrite', options)).toMatchObject({ version: 'memory' in options ? 200 : 400 });
  });

  test.each(['tinyKeys', 'largeValues', 'keysWithTtl'])(
    'is refused at the quota with %s, and opens the full store again',
    async (program) => {
      const options = { dataDirectory: await newDirectory() };
      const stderr = expect.stringMatching(/SYNOD_QUOTA_NEAR.*--max-old-space-size/);
      expect(await run(program, options)).toMatchObject({ refusal: namesHeap, stderr });
      expect(await run(program, options)).toMatchObject({ refusal: namesHeap, count: 0 });
    },
  );

  test('is refused further leases before their renewal fills the heap, however often it asks', async () => {
    const { refusal } = await run('renewedLeases', { memory: true });
    expect(refusal).toMatch(/renews \d+ leases, and its heap is limited/);
  });

  test('hears of the heap in the refusal of a shared store', async () => {
    const { refusal } = await run('largeValues', { dataDirectory: await newDirectory(), shared: true });
    expect(refusal).toMatch(/a small heap/);
  });

  test('keeps an explicit quota, and gets a process warning', async () => {
    const { count, stderr } = await run('largeValues', { memory: true, quotaBytes: 2 * quotaBytes });
    expect(Number(count) * 1_000_000).toBeGreaterThan(1.5 * quotaBytes);
    expect(stderr).toMatch(/SYNOD_HEAP_TOO_SMALL.*quotaBytes is/);
  });

  test.each(['stalledWatchers', 'watchedDelete'])('gives all events to its reading watcher in %s', async (program) => {
    expect(await run(program, { memory: true, keepRevisions: keepsAll })).toMatchObject({ missed: 0 });
  });

  test.each([
    ['history', 1_000_000, () => 'status'],
    ['history of small values', 5_000, () => 'status'],
    ['current values', 100_000, (count: number) => `k${count}`],
  ])('opens a store whose %s would not fit its heap, with all of it', async (_, bytes, keyOf) => {
    const dataDirectory = await newDirectory();
    const writes = Math.ceil((1.5 * heapMiB * MiB) / bytes);
    const valueOf = (count: number): string => `${count}é`.padEnd(bytes, '.');
    const earlier = opened(await openKv({ dataDirectory, ...unaware, keepRevisions: Infinity, logger: quiet }));
    for (let first = 0; first < writes; first += 20) {
      await Promise.all(Array.from({ length: 20 }, (_, i) => earlier.put(keyOf(first + i), valueOf(first + i))));
    }
    await earlier.close();
    const server = await serve({ dataDirectory, ...unaware });
    const kv = opened(await openKv({ endpoints: server.endpoint }));
    for (const count of [0, writes >> 1, writes - 1]) {
      const entry = await kv.get(keyOf(count), { revision: count + 2 });
      expect(entry?.value === valueOf(count)).toBe(true);
    }
    await server.stop();
  });

  test('takes writes at once in a store whose history would not fit its heap', async () => {
    const dataDirectory = await newDirectory();
    const earlier = opened(await openKv({ dataDirectory, ...unaware, logger: quiet }));
    for (let count = 0; count < heapMiB; count++) await earlier.put('status', '.'.repeat(1_000_000));
    await earlier.close();
    expect(await run('rewrite', { dataDirectory })).toMatchObject({ version: heapMiB + 200 });
  });

  test('serves a watcher on its client port while 1,000 others read nothing', async () => {
    const server = await serve({ dataDirectory: await newDirectory() });
    const kv = opened(await openKv({ endpoints: server.endpoint, timeoutMs: 120_000 }));
    const keys = await putTinyKeys(kv);
    for (let connection = 0; connection < 20; connection++) await stallWatches(server.endpoint, 50);
    const events = await readPuts(kv, keys);
    await kv.delete('k', { prefix: true });
    await server.stop();
    expect(events).toBe(keys);
  });

  test.each([
    ['after some events', {}],
    ['before their first response', { initialWindowSize: 0 }],
  ])('serves a watcher while 1,500 others at different revisions are stalled %s', async (_, settings) => {
    const server = await serve({ dataDirectory: await newDirectory() });
    const kv = opened(await openKv({ endpoints: server.endpoint, timeoutMs: 120_000 }));
    const revisions = 300;
    const value = '.'.repeat(200);
    for (let revision = 0; revision < revisions; revision++) {
      await kv.transaction({ then: Array.from({ length: 100 }, (_, i) => ({ put: `k${revision}/${i}`, value })) });
    }
    // Watchers that are far apart share no events.
    let watches = 0;
    const after = (): number => (watches++ * 7) % (revisions - 10);
    for (let connection = 0; connection < 30; connection++) await stallWatches(server.endpoint, 50, after, settings);
    const events = await readPuts(kv, revisions * 100);
    await server.stop();
    expect(events).toBe(revisions * 100);
  });

  test('outlives more watch streams than its heap holds', async () => {
    const server = await serve({ dataDirectory: await newDirectory() });
    for (let connection = 0; connection < 20; connection++) await stallWatches(server.endpoint, 1_000);
    await server.stop();
  });

  test('sends the delete of all keys of a full store to several clients', async () => {
    const server = await serve({ dataDirectory: await newDirectory() });
    const open = async () => opened(await openKv({ endpoints: server.endpoint, timeoutMs: 120_000 }));
    const kv = await open();
    const keys = await putTinyKeys(kv);
    const fromRevision = (await kv.revision()) + 1;
    const count = async (client: Kv): Promise<number> => {
      let events = 0;
      for await (const { last } of client.watch('k', { prefix: true, fromRevision })) {
        events++;
        if (last) break;
      }
      return events;
    };
    const clients = [await open(), await open(), await open()];
    const counts = clients.map(count);
    for (const client of clients) await client.revision();
    await kv.delete('k', { prefix: true });
    expect(await Promise.all(counts)).toEqual([keys, keys, keys]);
    await server.stop();
  });
});

describe('a learner with a small heap beside a leader with a large one (large)', () => {
  async function startPair(leaderOptions: object = {}) {
    const [first, address] = await freeAddresses(2);
    const servers = [{ id: 'S1', address: first! }];
    const common = { cluster: 'test', logger: quiet, ...leaderOptions };
    const leader = await startNode({ ...common, id: 'S1', servers, dataDirectory: await newDirectory() });
    opened({ close: leader.stop });
    const dataDirectory = await newDirectory();
    const startLearner = async () => {
      const learner = await serve({ cluster: 'test', id: 'S2', address, dataDirectory, join: [first], learner: true });
      const kv = opened(await openKv({ endpoints: learner.endpoint, timeoutMs: 120_000 }));
      await kv.revision();
      return { kv, stop: () => kv.close().then(() => learner.stop()) };
    };
    return { node: leader.node, startLearner };
  }

  const putOf = (key: string, bytes: number) => pb.PutRequest.create({ ...keysOf(key), value: Buffer.alloc(bytes) });

  test('installs a snapshot full of leases while it holds another', async () => {
    const { node, startLearner } = await startPair({ quotaBytes });
    const learner = await startLearner();
    const grant = () => node.call('leaseGrant', { ID: 0n, TTL: 3_600n }, {});
    while (node.machine.bytes < quotaBytes - 500 * 192 - 110_000) await Promise.all(Array.from({ length: 500 }, grant));
    // The learner's own snapshot then has all leases, and the leader's log moves on by more than it keeps.
    const rewrite = async (times: number): Promise<void> => {
      for (let count = 0; count < times; count++) await node.call('put', putOf('k', 30_000), {});
    };
    await rewrite(300);
    const stoppedAt = node.replica.status().height;
    await learner.kv.revision();
    await learner.stop();
    while (node.replica.status().firstHeight <= stoppedAt + 100) await rewrite(100);
    const restarted = await startLearner();
    expect(await restarted.kv.revision()).toBe(node.machine.state.store.revision);
    await restarted.stop();
  });

  test('follows a leader that keeps more history than the small heap holds', async () => {
    const { node, startLearner } = await startPair(unaware);
    const learner = await startLearner();
    const writes = 15 * heapMiB;
    for (let count = 0; count < writes; count++) await node.call('put', putOf('k', 100_000), {});
    expect(await learner.kv.revision()).toBe(writes + 1);
    expect(await learner.kv.get('k', { revision: 2 })).toMatchObject({ version: 1 });
    await learner.stop();
  });
});
