import { constants, type ClientHttp2Stream } from 'node:http2';
import { status } from '@grpc/grpc-js';
import { afterEach, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { cleanup, codeAtEnd, grpcMessage, RawStreams } from '@synod/rpc/testing';
import { GrpcHost, type GrpcLimits } from '@synod/rpc/server';
import { startCluster } from '../../test/cluster.js';
import { nest, txn, write } from '../../test/commands.js';
import { keysOf, putOf, rangeOf, txnOf } from '../protocol/requests.js';
import { pb } from '../protocol/protocol.js';
import { EtcdServices } from './etcd-services.js';

const opened = cleanup(afterEach);
const MiB = 1 << 20;
const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));

interface Wire<T> {
  readonly path: string;
  requestSerialize(request: T): Buffer;
}

/** A client port, whose store has 4 MB below `large/`. */
async function setUp(limits: Partial<GrpcLimits> = {}) {
  const { a } = await startCluster();
  for (let i = 0; i < 8; i++) await a.put(`large/${i}`, 'x'.repeat(500_000));
  const etcd = new EtcdServices(a.node, 'http');
  const { services, backlog } = etcd;
  const host = await GrpcHost.listen({ address: '127.0.0.1:0', services, backlog, limits });
  opened({
    close: () => {
      etcd.close();
      return host.close(0);
    },
  });
  const connect = (takes: number) => {
    const raw = opened(new RawStreams(host.address, { takes }));
    const send = <T>(wire: Wire<T>, request: T, times = 1) => {
      const stream = raw.open(wire.path);
      stream.write(Buffer.concat(Array<Buffer>(times).fill(grpcMessage(wire.requestSerialize(request)))));
      return stream;
    };
    return { send, call: <T>(wire: Wire<T>, request: T) => outcomeOf(send(wire, request).end()), raw };
  };
  const calls = jest.spyOn(a.node, 'call');
  return { a, backlog, calls, reader: connect(MiB), deaf: connect(0) };
}

/** The status of a call, and its text if it has failed. */
function outcomeOf(stream: ClientHttp2Stream): Promise<string> {
  return new Promise((resolve) => {
    const read = ({ 'grpc-status': code, 'grpc-message': text }: Record<string, string>) => {
      if (code !== undefined) resolve(code === '0' ? 'OK' : `${status[Number(code)]} ${decodeURI(text!)}`);
    };
    stream.on('response', read).on('trailers', read).resume();
  });
}

const large = keysOf('large/', true);
const get = { get: 'large/', prefix: true };

test.each([
  ['ranges', pb.KVService.range, rangeOf(large)],
  ['read-only transactions', pb.KVService.txn, txnOf({ then: [get] })],
  ['transactions that write and read', pb.KVService.txn, txnOf({ then: [{ put: 'a', value: '' }, get] })],
] as [string, Wire<object>, object][])(
  'large %s wait behind the unread ones of their connection, while all others are served',
  async (_, wire, request) => {
    const { backlog, reader, deaf } = await setUp();
    for (let i = 0; i < 30; i++) deaf.send(wire, request).end();
    await until(() => backlog.unread >= 16 * MiB);
    expect(await Promise.all(many(8, () => reader.call(wire, request)))).toEqual(many(8, () => 'OK'));
    expect(backlog.unread).toBeLessThan(28 * MiB);
    deaf.raw.close();
    await until(() => backlog.unread === 0);
  },
);

test('small requests and renewals pass the large ranges that wait on their own connection', async () => {
  const { a, backlog, deaf } = await setUp();
  const { ID } = await a.node.call('leaseGrant', { ID: 1n, TTL: 60n }, {});
  const [applied, read] = [jest.spyOn(a.node.machine, 'apply'), jest.spyOn(a.node.machine, 'range')];
  for (let i = 0; i < 30; i++) deaf.send(pb.KVService.range, rangeOf(large)).end();
  await until(() => backlog.unread >= 16 * MiB);
  deaf.send(pb.KVService.range, rangeOf(keysOf('small'))).end();
  deaf.send(pb.LeaseService.leaseKeepAlive, { ID });
  await until(() => read.mock.calls.some(([{ key }]) => String(key) === 'small'));
  await until(() => applied.mock.calls.some(([{ type }]) => type === 'leaseKeepAlive'));
  expect(read.mock.calls.length).toBeLessThan(8);
});

const watchLarge: pb.WatchRequest = {
  requestUnion: { $case: 'createRequest', value: pb.WatchCreateRequest.create({ ...large, startRevision: 1n }) },
};

test('the unread events of many streams share a bound, and each stream gets all of them once it is read', async () => {
  const { backlog, reader } = await setUp();
  const streams = many(30, () => reader.send(pb.WatchService.watch, watchLarge));
  await until(() => backlog.unread >= 16 * MiB);
  let [bytes, most] = [0, 0];
  for (const stream of streams) {
    stream.on('data', (piece: Buffer) => {
      bytes += piece.length;
      most = Math.max(most, backlog.unread);
    });
  }
  await until(() => bytes > 30 * 4e6);
  expect(most).toBeLessThan(19 * MiB);
});

const progress: pb.WatchRequest = { requestUnion: { $case: 'progressRequest', value: {} } };

test.each([
  ['progress requests', pb.WatchService.watch, progress],
  ['renewals', pb.LeaseService.leaseKeepAlive, { ID: 1n }],
] as [string, Wire<object>, object][])('streams with too many unread %s are reset', async (_, wire, request) => {
  const { deaf } = await setUp({ maxUnfinishedBytes: MiB });
  const streams = many(4, () => deaf.send(wire, request, 5_000));
  expect(await Promise.race(streams.map(codeAtEnd))).toBe(constants.NGHTTP2_REFUSED_STREAM);
});

test('a client that has made a put may send the largest request in one round trip', async () => {
  const { reader } = await setUp();
  const stream = reader.send(pb.KVService.put, putOf('key', 'value', undefined)).end();
  const session = stream.session!;
  expect(await outcomeOf(stream)).toBe('OK');
  expect(session.remoteSettings.initialWindowSize).toBeGreaterThan(2 * MiB);
  expect(session.state.remoteWindowSize).toBeGreaterThan(2 * MiB);
});

test('a client that reads may send any number of requests on a stream at once', async () => {
  const { reader } = await setUp({ maxUnfinishedBytes: 4 * MiB });
  const stream = reader.send(pb.WatchService.watch, progress, 15_000).end();
  expect(await outcomeOf(stream)).toBe('OK');
});

test('large writes enter the log a few at a time, and are refused while too many wait', async () => {
  const { backlog, calls, reader } = await setUp();
  const put = (bytes: number) => reader.call(pb.KVService.put, putOf('a', 'x'.repeat(bytes), undefined));
  calls.mockImplementation(() => new Promise<never>(() => {}));
  for (let i = 0; i < 8; i++) void put(1e6);
  await until(() => !backlog.hasRoomFor(96 * MiB - 8e6));
  await until(() => calls.mock.calls.length >= 5);
  expect(backlog.inFlight).toBeLessThan(6e6);
  calls.mockRestore();
  backlog.defer(56 * MiB);
  expect([await put(1e6), await put(1e4)]).toEqual(['RESOURCE_EXHAUSTED etcdserver: too many requests', 'OK']);
});

test('a transaction that is too large or too deep is refused before it is decoded', async () => {
  const { reader } = await setUp();
  const decode = jest.spyOn(pb.TxnRequest, 'decode');
  const deep = many(60, String).reduce((inner) => [nest(inner)], [write('a')]);
  const outcomes = [[nest([write('a', 'x'.repeat(1.5 * MiB))])], deep].map((each) =>
    reader.call(pb.KVService.txn, txn(each)),
  );
  expect(await Promise.all(outcomes)).toEqual([
    'INVALID_ARGUMENT etcdserver: request is too large',
    'INVALID_ARGUMENT etcdserver: txn is nested too deeply',
  ]);
  expect(decode).not.toHaveBeenCalled();
  const garbled = { ...pb.KVService.txn, requestSerialize: () => Buffer.of(0x12, 9) };
  expect(await reader.call(garbled, {})).toContain('INVALID_ARGUMENT the request cannot be decoded');
  decode.mockRestore();
});
