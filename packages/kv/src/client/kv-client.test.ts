import { expect, test } from '@jest/globals';
import { startCluster } from '../../test/cluster.js';
import type { Kv, WatchEvent } from '../protocol/api.js';
import { openKv } from '../open-kv.js';
import type { Backend } from '../protocol/protocol.js';
import { KvClient } from './kv-client.js';

/** How often the leader looks for history to compact. */
const upkeepMs = 100;

test('a read on a server that is cut off waits, unless it may be stale', async () => {
  const { clock, cluster, a, b } = await startCluster();
  await a.put('k', 'old');
  cluster.partition([a.id]);
  await clock.advanceUntil(b.put('k', 'new'));
  expect((await a.get('k', { stale: true }))?.value).toBe('old');
  const reads = [a.get('k'), a.transaction({ if: [{ key: 'k', value: 'new' }] })];
  cluster.heal();
  expect(await clock.advanceUntil(Promise.all(reads))).toMatchObject([
    { value: 'new' },
    { succeeded: true, results: [] },
  ]);
});

test('the leader compacts to the revisions that it is to keep', async () => {
  const { clock, a } = await startCluster({ keepRevisions: 10 });
  await Promise.all(Array.from({ length: 50 }, (_, i) => a.put('k', i)));
  await clock.advance(upkeepMs);
  await expect(a.get('k', { revision: 30 })).rejects.toMatchObject({ code: 'compacted' });
  expect((await a.get('k', { revision: 41 }))?.value).toBe('39');
});

test('history is compacted to make room, and current keys above the quota get a clear refusal', async () => {
  const { clock, a } = await startCluster({ quotaBytes: 50_000, keepRevisions: 1_000 });
  const value = 'x'.repeat(10_000);
  for (let i = 0; i < 10; i++) {
    await a.put('k', value);
    await clock.advance(upkeepMs);
  }
  expect((await a.get('k'))?.version).toBe(10);
  const message =
    'etcdserver: mvcc: database space exceeded; delete keys and compact, or raise the quota; a small heap lowers the default quota';
  await expect(a.put('more', value.repeat(4))).rejects.toMatchObject({
    code: 'resource_exhausted',
    definite: true,
    message,
  });
});

test('behind a compaction, a plain watch fails and one with `initial` continues with the difference', async () => {
  const { a } = await startCluster();
  for (const key of ['gone', 'kept', 'changed']) await a.put(key, '1');
  const [plain, initial] = [a.watch('', { prefix: true }), a.watch('', { prefix: true, initial: true })];
  await a.delete('gone');
  await a.compact(await a.put('changed', '2'));
  await expect(plain.next()).rejects.toMatchObject({ code: 'compacted' });
  const seen: WatchEvent[] = [];
  for await (const event of initial) {
    seen.push(event);
    if (event.revision === 6 && event.last) break;
  }
  expect(seen.map(({ type, key, revision, last }) => `${type} ${key} ${revision}${last ? '.' : ''}`)).toEqual([
    ...['put changed 4', 'put gone 4', 'put kept 4.'],
    ...['delete gone 6', 'put changed 6.'],
  ]);
});

test('a list begins again if a compaction passes it between two pages', async () => {
  const { a } = await startCluster();
  await a.transaction({ then: Array.from({ length: 40 }, (_, i) => ({ put: `k${i}`, value: '' })) });
  let calls = 0;
  const call: Backend['call'] = async (method, request, options) => {
    if (++calls === 2) await a.compact(await a.put('later', ''));
    return a.node.call(method, request, options);
  };
  expect(await new KvClient({ call } as Backend, undefined).list('')).toHaveLength(41);
});

test('a watch goes on for as long as its key changes', async () => {
  const { a } = await startCluster();
  const watch = a.watch('k');
  for (const value of ['1', '2', '3', '4', '5', '6']) {
    await a.put('k', value);
    expect(await watch.next()).toMatchObject({ done: false, value: { type: 'put', entry: { value } } });
  }
});

test('a watch that waits ends by its signal, by return and by close', async () => {
  const { a } = await startCluster();
  const controller = new AbortController();
  const watches = [a.watch('k', { signal: controller.signal }), a.watch('k'), a.watch('k')];
  const [first, second, third] = watches.map((watch) => watch.next());
  await a.put('other', '');
  controller.abort();
  await watches[1]!.return!();
  expect(await Promise.all([first, second])).toMatchObject([{ done: true }, { done: true }]);
  await a.close();
  expect(await third).toMatchObject({ done: true });
});

test('bad arguments are refused by name, and nothing is written', async () => {
  const { a } = await startCluster();
  const cases: [string, (kv: Kv) => unknown][] = [
    ['key', (kv) => kv.put('', 'v')],
    ['key', (kv) => kv.get(7 as never)],
    ['key', (kv) => kv.delete('\ud800')],
    ...[undefined, NaN, 1n, new Map(), new ArrayBuffer(1), () => {}].map((value): (typeof cases)[0] => [
      'value',
      (kv) => kv.put('k', value as never),
    ]),
    ['ttl', (kv) => kv.put('k', 'v', { ttl: 0 })],
    ['ttl', (kv) => kv.put('k', 'v', { ttl: 5, lease: 1n })],
    ['ttl', (kv) => kv.lock('x', () => {}, { ttl: '5' as never })],
    ['lease', (kv) => kv.put('k', 'v', { lease: 5 as never })],
    ['limit', (kv) => kv.list('', { limit: 0 })],
    ['sortBy', (kv) => kv.list('', { sortBy: 'size' as never })],
    ['revision', (kv) => kv.get('k', { revision: 1.5 })],
    ['fromRevision', (kv) => kv.watch('k', { fromRevision: 2, initial: true })],
    ['transaction', (kv) => kv.transaction({ when: [], then: [{ put: 'k', value: 1 }] } as never)],
    ['condition', (kv) => kv.transaction({ if: [{ key: 'k', verison: 0 } as never] })],
    ['op', (kv) => kv.transaction({ if: [{ key: 'k', version: 0, op: '>=' as never }] })],
    ['operation', (kv) => kv.transaction({ then: [{ put: 'k', value: 1, keep: 5 } as never] })],
    ['name', (kv) => kv.lock('', () => {})],
    ['task', (kv) => kv.elect('x', undefined as never)],
    ['signal', (kv) => kv.lock('x', () => {}, { signal: {} as never })],
  ];
  for (const [name, call] of cases) {
    const message = expect.stringMatching(new RegExp(`^${name}: must`));
    await expect((async () => call(a))()).rejects.toMatchObject({ code: 'invalid_argument', definite: true, message });
  }
  expect([await a.revision(), a.node.machine.bytes]).toEqual([1, 0]);
});

const embedded = { cluster: 'c', id: 'S1', servers: [{ id: 'S1', address: '127.0.0.1:1' }], dataDirectory: 'unused' };

test.each([
  [undefined, 'openKv: give either'],
  [{ ...embedded, endpoints: 'a:1' }, 'openKv: give either'],
  [{ endpoints: [] }, 'endpoints: []'],
  [{ endpoints: 'a:1,b' }, 'endpoints: "b" is not host:port'],
  [{ endpoints: 'https://a:1' }, 'needs the option tls'],
  [{ endpoints: 'a:1', timeoutMs: 0 }, 'timeoutMs: must'],
  [{ ...embedded, quotaBytes: '1GB' }, 'quotaBytes: must'],
  [{ ...embedded, keepRevisions: 0 }, 'keepRevisions: must'],
  [{ ...embedded, client: 2379 }, 'client: must be host:port'],
  [{ ...embedded, clientCertificate: 'optional' }, 'clientCertificate: must go with tls'],
])('openKv refuses %j', async (options, text) => {
  await expect(openKv(options as never)).rejects.toMatchObject({
    code: 'config',
    message: expect.stringContaining(text),
  });
});

test('a write that waits for a new watch to start obeys its own timeout and signal', async () => {
  const { clock, cluster, a } = await startCluster();
  await a.put('k', 'old');
  cluster.partition([a.id]);
  a.watch('k');
  const controller = new AbortController();
  const cancelled = a.put('k', 'new', { signal: controller.signal });
  await expect(clock.advanceUntil(a.put('k', 'new', { timeoutMs: 10 }), 10)).rejects.toMatchObject({
    code: 'deadline',
    definite: true,
  });
  controller.abort();
  await expect(cancelled).rejects.toMatchObject({ code: 'cancelled', definite: true });
  cluster.heal();
  expect((await clock.advanceUntil(a.get('k')))?.value).toBe('old');
});

test('a compareAndSet with a TTL that does not write leaves no lease behind', async () => {
  const { a } = await startCluster();
  const claim = () => a.compareAndSet('k', undefined, '', { ttl: 600 });
  expect([await claim(), await claim()]).toEqual([true, false]);
  expect(await a.leases()).toEqual([(await a.get('k'))?.lease]);
});
