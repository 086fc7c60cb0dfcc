// The streams that a client's calls, renewals and watchers share, over gRPC.
import { status } from '@grpc/grpc-js';
import { afterEach, expect, jest, test } from '@jest/globals';
import type { SynodError } from '@synod/kernel';
import { until } from '@synod/kernel/testing';
import { GrpcHost, type GrpcHostOptions } from '@synod/rpc/server';
import { cleanup } from '@synod/rpc/testing';
import { gate, startCluster } from '../../../test/cluster.js';
import type { WatchEvent } from '../../protocol/api.js';
import { WatchStream } from '../../node/watch-stream.js';
import { noBytes, pb } from '../../protocol/protocol.js';
import { EtcdServices } from '../../server/etcd-services.js';
import { Channel } from './channel.js';
import { KvClient } from '../kv-client.js';
import { RemoteBackend } from './remote-backend.js';
import { GrpcTransport } from './grpc-transport.js';

const opened = cleanup(afterEach);
afterEach(() => void jest.restoreAllMocks());
const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));

/** `foreign`: the status with which the server ends every batched stream. */
async function setUp({ foreign, ...options }: Partial<GrpcHostOptions> & { foreign?: status | undefined } = {}) {
  const { a, clock } = await startCluster();
  const etcd = new EtcdServices(a.node, 'http');
  const batch = (call: NodeJS.EventEmitter) => void call.emit('error', { code: foreign, details: 'unknown' });
  const services = etcd.services.map((each) =>
    foreign && 'batch' in each.definition ? { ...each, implementation: { batch } } : each,
  );
  const host = await GrpcHost.listen({ address: '127.0.0.1:0', services, ...options });
  const transport = new GrpcTransport(host.address, undefined);
  const streams = recordStreams(transport);
  const unary = jest.spyOn(transport, 'unary');
  const backend = new RemoteBackend({ endpoints: host.address }, clock, () => new Channel(transport, clock));
  opened({ close: () => backend.close().then(() => host.close(0)) });
  const used = () => [...streams.map(({ name }) => name), ...unary.mock.calls.map(([method]) => method)];
  return { a, backend, clock, etcd, host, transport, streams, used, kv: new KvClient(backend, 600_000, clock) };
}

function recordStreams(transport: GrpcTransport) {
  const streams: { name: string; bytes: number; isHalfClosed: boolean; hasEnded: boolean }[] = [];
  const open = transport.open.bind(transport);
  transport.open = async (path, listener) => {
    const record = { name: path.replace(/.*\//, ''), bytes: 0, isHalfClosed: false, hasEnded: false };
    streams.push(record);
    const stream = await open(path, {
      received: (message) => listener.received(message),
      ended(error) {
        record.hasEnded = true;
        listener.ended(error);
      },
    });
    return {
      write(message) {
        record.bytes += message.length + 5; // with gRPC's frame
        stream.write(message);
      },
      end() {
        record.isHalfClosed = true;
        stream.end();
      },
      cancel: () => stream.cancel(),
    };
  };
  return streams;
}

test('more calls than the window holds travel on one stream, run in their order, and get their own results', async () => {
  const { kv, used } = await setUp();
  expect(await Promise.all(many(4_500, (i) => kv.put(`k${i}`, i)))).toEqual(many(4_500, (i) => i + 2));
  const results = await Promise.allSettled([kv.put('k', '', { lease: 5n }), kv.get('k7'), kv.delete('k8')]);
  expect(results).toMatchObject([{ reason: { code: 'unknown_lease' } }, { value: { value: '7' } }, { value: 1 }]);
  expect(used()).toEqual(['Batch']);
});

test.each([status.UNIMPLEMENTED, status.UNAVAILABLE])(
  "a server that ends the batched stream with status %i gets etcd's calls, each once",
  async (foreign) => {
    const { kv, used } = await setUp({ foreign });
    expect([await kv.put('k', ''), await kv.put('k', '')]).toEqual([2, 3]);
    expect(used()).toEqual(['Batch', 'put', 'put']);
  },
);

test('a large read gets a call of its own, and so does a write that no stream has room for', async () => {
  const { kv, used } = await setUp();
  await kv.put('k', 'x'.repeat(100_000));
  expect((await kv.get('k'))!.value).toHaveLength(100_000);
  expect((await kv.transaction({ then: [{ put: 'k', value: '' }] })).revision).toBe(3);
  expect(await kv.put('k', 'x'.repeat(1_100_000))).toBe(4);
  expect(used()).toEqual(['Batch', 'Batch', 'range', 'put']);
});

test('no stream carries 1 MiB, and writes keep their order from one stream to the next', async () => {
  const { kv, streams } = await setUp();
  const revisions = await Promise.all(many(700, (i) => kv.put('k', 'x'.repeat(i % 100 ? 4_000 : 300_000))));
  expect(revisions).toEqual(many(700, (i) => i + 2));
  expect(streams.length).toBeGreaterThan(4);
  expect(Math.max(...streams.map(({ bytes }) => bytes))).toBeLessThan(1 << 20);
});

test('a stream of calls is half-closed after two seconds, however busy it is, and the server then ends it', async () => {
  const { clock, kv, streams } = await setUp();
  for (let i = 0; i < 5; i++) {
    await kv.put('k', '');
    await clock.advance(500);
  }
  await until(() => streams[0]!.hasEnded);
  expect(streams).toMatchObject([{ isHalfClosed: true }, { isHalfClosed: false }]);
});

test('a read that is begun just after a write travels behind it', async () => {
  const { a, kv } = await setUp();
  const calls = jest.spyOn(a.node, 'call');
  await Promise.all([kv.put('k', ''), kv.get('k')]);
  expect(calls.mock.calls.map(([method]) => method)).toEqual(['put', 'range']);
});

test('a write that waits for the check of its lease is not overtaken', async () => {
  const roleOf = () => ({ type: 'client', allows: (_: string, key: string) => key === 'own' }) as const;
  const { kv } = await setUp({ access: { roleOf, audit: { denied() {}, adminCall() {} } } });
  const lease = await kv.lease({ ttl: 600 });
  const revisions = await Promise.all(many(6, (i) => kv.put('own', '', i % 2 ? {} : { lease })));
  expect(revisions).toEqual([2, 3, 4, 5, 6, 7]);
});

test('a range that is encoded in slices arrives whole', async () => {
  const { a, kv } = await setUp();
  const keys = many(5_100, (i) => `k${10_000 + i}`);
  await Promise.all(keys.map((key) => a.put(key, '')));
  expect((await kv.list('k', { reverse: true })).map(({ key }) => key)).toEqual(keys.reverse());
});

test('each call of a batch needs its own rights', async () => {
  const roleOf = () => ({ type: 'client', allows: (_: string, key: string) => key === 'own' }) as const;
  const { kv, used } = await setUp({ access: { roleOf, audit: { denied() {}, adminCall() {} } } });
  const results = await Promise.allSettled([kv.put('own', ''), kv.put('other', ''), kv.get('other'), kv.compact(1)]);
  expect(results).toMatchObject([{ value: 2 }, ...many(3, () => ({ reason: { code: 'permission_denied' } }))]);
  expect(used()).toEqual(['Batch', 'compact']);
});

test('a write in a batch has an unknown outcome once it is sent, and none before', async () => {
  const { a, clock, kv, host } = await setUp();
  const calls = jest.spyOn(a.node, 'call').mockImplementation(() => new Promise<never>(() => {}));
  const [early, late] = [new AbortController(), new AbortController()];
  const outcomes = [{ signal: early.signal }, { signal: late.signal }, { timeoutMs: 100 }, {}].map((options) =>
    kv.put('k', '', options).catch(({ code, definite }: SynodError) => `${code} ${definite}`),
  );
  early.abort();
  await until(() => calls.mock.calls.length === 3);
  late.abort();
  // A client that took these writes for unsent would go on to repeat them for ever, on a clock that stands still.
  expect(await outcomes[1]).toBe('cancelled false');
  await clock.advance(100);
  await host.close(0);
  expect(await Promise.all(outcomes)).toEqual([
    'cancelled true',
    'cancelled false',
    'deadline false',
    'unavailable false',
  ]);
});

test('a server that stops answers the calls that it has begun, and the others are sent again', async () => {
  const { a, clock, etcd, kv } = await setUp();
  const [begun, goesOn, call] = [gate(), gate(), a.node.call.bind(a.node)];
  jest.spyOn(a.node, 'call').mockImplementationOnce(async (...given) => {
    begun.open();
    await goesOn;
    return call(...given);
  });
  const first = kv.put('first', '');
  await begun;
  etcd.close();
  let second: unknown;
  void Promise.allSettled([kv.put('second', '')]).then(([result]) => (second = result));
  goesOn.open();
  await until(() => clock.advance(5).then(() => second));
  expect([await first, second]).toMatchObject([2, { value: 3 }]);
});

test.each([
  ['is no batch', Buffer.of(0x0a, 9)],
  [
    'is large and has several calls',
    pb.BatchService.batch.requestSerialize({ calls: many(2, (id) => ({ id, method: 1, request: Buffer.alloc(1e5) })) }),
  ],
  [
    'has too many calls',
    pb.BatchService.batch.requestSerialize({ calls: many(257, (id) => ({ id, method: 0, request: noBytes })) }),
  ],
])('a message that %s ends its stream with one error', async (_, message) => {
  const [{ transport }, ended] = [await setUp(), gate<unknown>()];
  (await transport.open(pb.BatchService.batch.path, { received: ended.open, ended: ended.open })).write(message);
  expect(await ended).toMatchObject({ code: 'invalid_argument' });
});

test.each([
  ['share a batch', undefined, ['Batch']],
  ['have a stream each without batches', status.UNIMPLEMENTED, many(5, () => 'LeaseKeepAlive')],
])('renewals %s, and each lease gets its own answer', async (_, foreign, names) => {
  const { a, clock, kv, streams } = await setUp({ foreign });
  const leases = await Promise.all(many(5, () => kv.lease({ ttl: 3 })));
  await a.revoke(leases[4]!.id);
  await clock.advance(1_000);
  await until(() => leases[4]!.signal.aborted);
  // A stream for writes that is opened ahead of need carries only an empty message.
  const withCalls = streams.slice(1).filter(({ bytes }) => bytes > 5);
  expect(withCalls.map(({ name }) => name)).toEqual(names);
  await clock.advance(1_900);
  expect(leases.map(({ signal }) => signal.aborted)).toEqual([false, false, false, false, true]);
});

test('watchers share one stream, each gets only its own events, and one that ends is cancelled at the server', async () => {
  const { a, kv, used } = await setUp();
  const cancel = jest.spyOn(WatchStream.prototype, 'cancel');
  const watches = many(40, (i) => kv.watch(`k${i}`, { fromRevision: 2 }));
  const firsts = Promise.all(watches.map((watch) => watch.next()));
  await Promise.all(many(40, (i) => a.put(`k${i}`, '')));
  expect(await firsts).toMatchObject(many(40, (i) => ({ value: { key: `k${i}` } })));
  await watches[0]!.return!();
  await until(() => cancel.mock.calls.length === 1);
  const revision = await a.put('k2', '');
  expect([await watches[2]!.next(), used()]).toMatchObject([{ value: { revision } }, ['Watch']]);
});

test('a watcher that is not read delays no other, is not buffered without bound, and later misses nothing', async () => {
  const { a, clock, kv } = await setUp();
  await kv.get('k'); // shows the client that the server is Synod
  const create = jest.spyOn(WatchStream.prototype, 'create');
  const [slow, quick] = many(2, () => kv.watch('k', { fromRevision: 2 }));
  await Promise.all([slow!.next(), quick!.next(), a.put('k', '')]);
  for (let i = 0; i < 16; i++) await Promise.all([quick!.next(), a.put('k', 'x'.repeat(500_000))]);
  const revisions: number[] = [];
  void (async () => {
    for await (const { revision } of slow!) if (revisions.push(revision) === 16) break;
  })();
  await until(() => clock.advance(5).then(() => revisions.length === 16));
  expect(revisions).toEqual(many(16, (i) => i + 3));
  // Nine values pass 4 MiB, and the rest comes from the server again.
  expect(create.mock.calls.map(([{ startRevision }]) => startRevision)).toEqual([2n, 2n, 12n]);
});

test('watches of one key merge into one watcher, which ends with the last, and each owns its events', async () => {
  const { a, kv } = await setUp();
  const watches = many(3, () => kv.watch('k', { fromRevision: 2 }));
  await Promise.all([...watches.map((watch) => watch.next()), a.put('k', '')]);
  await until(() => a.node.index.size === 1);
  await a.put('k', 'v');
  for (const watch of watches) {
    const { keyBytes, entry } = (await watch.next()).value as WatchEvent;
    expect(entry).toMatchObject({ key: 'k', value: 'v' });
    keyBytes.fill(0);
    entry!.bytes.fill(0);
  }
  await watches[0]!.return!();
  await watches[1]!.return!();
  await a.delete('k');
  expect(await watches[2]!.next()).toMatchObject({ value: { type: 'delete' } });
  await watches[2]!.return!();
  await until(() => a.node.index.size === 0);
});

test('a watch that catches up does not merge with one that is ahead', async () => {
  const { a, kv } = await setUp();
  for (let i = 0; i < 3; i++) await a.put('k', 'x'.repeat(600_000)); // one response each
  await kv.watch('k', { fromRevision: 4 }).next();
  const late = kv.watch('k', { fromRevision: 2 });
  await late.next();
  await a.put('k', '');
  for (const revision of [3, 4, 5]) expect(((await late.next()).value as WatchEvent).revision).toBe(revision);
});

test('watches with other ranges or filters do not merge at an event that they all get', async () => {
  const { a, backend } = await setUp();
  const variants = [{ rangeEnd: Buffer.from('l') }, {}, { filters: [pb.WatchCreateRequest_FilterType.NODELETE] }];
  const watches = variants.map((fields) => {
    const request = pb.WatchCreateRequest.create({ key: Buffer.from('k'), startRevision: 2n, ...fields });
    return backend.watch(request, new AbortController().signal)[Symbol.asyncIterator]();
  });
  await Promise.all([...watches.map((watch) => watch.next()), a.put('k', '')]);
  await Promise.all([a.put('k2', ''), a.delete('k'), a.put('k', '')]);
  const results = await Promise.all(watches.map((watch) => watch.next()));
  expect(results.map(({ value }) => (value as pb.Event[])[0]!.kv!.modRevision)).toEqual([3n, 4n, 5n]);
});
