// The client's streams on servers and proxies that behave unlike today's Synod. Each is played by a script.
import { status } from '@grpc/grpc-js';
import { afterEach, describe, expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { TestClock } from '@synod/kernel/testing';
import { cleanup } from '@synod/rpc/testing';
import { headerAt, pb, type Method, type Request, type Response } from '../../protocol/protocol.js';
import { batchLimits } from '../../protocol/wire.js';
import { Channel } from './channel.js';
import { KvClient } from '../kv-client.js';
import { RemoteBackend } from './remote-backend.js';
import { errorOf, type StreamListener, type Transport } from './transport.js';

const opened = cleanup(afterEach);
const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));
const { batch } = pb.BatchService;
const { watch } = pb.WatchService;
const { leaseKeepAlive } = pb.LeaseService;

interface Script {
  /** By path. Gets the client's end of a new stream, and returns what takes its messages. */
  readonly streams: Record<string, (client: StreamListener, clock: TestClock) => (message: Buffer) => void>;
  readonly unary?: (method: Method, request: object) => object;
}

function clientOf({ streams, unary }: Script) {
  const clock = new TestClock();
  const dialled: string[] = [];
  const transport: Transport = {
    unary: async <M extends Method>(method: M, request: Request<M>) => unary!(method, request) as Response<M>,
    async open(path, client) {
      const take = streams[path]?.(client, clock);
      const refuse = () => client.ended(errorOf({ code: status.UNIMPLEMENTED, details: path }, false));
      return { write: (message) => clock.soon(() => (take ?? refuse)(message)), end() {}, cancel() {} };
    },
    clientUrls: async () => [],
    close() {},
  };
  const backend = new RemoteBackend({ endpoints: ['first.invalid:1', 'second.invalid:1'] }, clock, (address) => {
    dialled.push(address);
    return new Channel(transport, clock);
  });
  const kv = new KvClient(backend, undefined, clock);
  opened({ close: () => clock.advanceUntil(kv.close()) });
  return { clock, kv, dialled };
}

test('300 leases are kept by a server that takes 30 ms for each renewal of a stream', async () => {
  let lastId = 0n;
  const { clock, kv } = clientOf({
    unary: () => ({ ID: ++lastId, TTL: 3n }),
    streams: {
      [leaseKeepAlive.path]: (client, clock) => {
        let freeAt = 0;
        return (message) => {
          const response = { ...leaseKeepAlive.requestDeserialize(message), TTL: 3n, header: undefined };
          freeAt = Math.max(freeAt, clock.now()) + 30;
          clock.at(freeAt, () => client.received(leaseKeepAlive.responseSerialize(response)));
        };
      },
    },
  });
  const leases = await clock.advanceUntil(Promise.all(many(300, () => kv.lease({ ttl: 3 }))));
  await clock.advance(4_000);
  expect(leases.filter(({ signal }) => signal.aborted)).toHaveLength(0);
});

describe('watches', () => {
  /** Confirms the watchers of a stream in reverse order, each with its start, and sends each one event of its key. */
  function setUp({ keepsIds, storeRevision = 2 }: { keepsIds: boolean; storeRevision?: number }) {
    const streams: { client: StreamListener; requests: string[]; bytes: number }[] = [];
    const serve: Script['streams'][string] = (client, clock) => {
      const stream = { client, requests: [] as string[], bytes: 0 };
      const unconfirmed: (() => void)[] = [];
      const send = (response: object) => client.received(watch.responseSerialize(pb.WatchResponse.create(response)));
      let nextId = 0n;
      streams.push(stream);
      return (message) => {
        const request = watch.requestDeserialize(message).requestUnion!;
        stream.requests.push(request.$case);
        stream.bytes += message.length;
        if (request.$case !== 'createRequest') return;
        const { key, startRevision } = request.value;
        const watchId = keepsIds ? request.value.watchId : nextId++;
        unconfirmed.push(() => {
          send({ watchId, created: true, header: { revision: startRevision } });
          if (startRevision <= 2) send({ watchId, header: headerAt(2), events: [{ kv: { key, modRevision: 2n } }] });
        });
        clock.at(clock.now() + 1, () => unconfirmed.pop()!());
      };
    };
    const unary = () => pb.RangeResponse.create({ header: headerAt(storeRevision) });
    return { streams, ...clientOf({ streams: { [watch.path]: serve }, unary }) };
  }

  async function firstKeysOf({ clock, kv }: ReturnType<typeof setUp>, keys: string[]) {
    const firsts = await clock.advanceUntil(Promise.all(keys.map((key) => kv.watch(key, { fromRevision: 2 }).next())));
    return firsts.map(({ value }) => (value as { key: string }).key);
  }

  test.each([
    ['share a stream if the server keeps their ids', true, 1],
    ['have a stream each if the server picks the ids', false, 20],
  ])('%s, and get their own events in whatever order it confirms them', async (_, keepsIds, streamCount) => {
    const world = setUp({ keepsIds });
    const keys = many(20, (i) => `k${i}`);
    expect(await firstKeysOf(world, keys)).toEqual(keys);
    expect(world.streams).toHaveLength(streamCount);
  });

  test.each([true, false])('resume as one once merged, and all hear of a failure; ids kept: %s', async (keepsIds) => {
    const { clock, kv, streams } = setUp({ keepsIds });
    const watches = many(3, () => kv.watch('k', { fromRevision: 2 }));
    await clock.advanceUntil(Promise.all(watches.map((each) => each.next())));
    const results = Promise.allSettled(watches.map((each) => each.next()));
    for (const { client } of streams.splice(0)) client.ended(new SynodError('unavailable', 'reset'));
    await clock.advance(1_000);
    expect(streams.flatMap(({ requests }) => requests).filter((name) => name === 'createRequest')).toHaveLength(1);
    // The scripted store does not hold the last event, as after a restore.
    expect(await results).toMatchObject(many(3, () => ({ reason: { code: 'refused' } })));
  });

  test('take another stream before their requests reach 1 MiB', async () => {
    const world = setUp({ keepsIds: true });
    const keys = many(150, (i) => String(i).padEnd(10_000));
    expect(await firstKeysOf(world, keys)).toEqual(keys);
    expect(Math.max(...world.streams.map(({ bytes }) => bytes))).toBeLessThan(1 << 20);
  });

  test.each([true, false])('ask for progress only if the server keeps ids: %s', async (keepsIds) => {
    const { clock, kv, streams } = setUp({ keepsIds });
    void kv.watch('k', { fromRevision: 3 }).next();
    await clock.advance(10_000);
    expect(streams[0]!.requests.includes('progressRequest')).toBe(keepsIds);
  });

  test('stay with a server whose proxy resets a quiet stream, and do not take that for a restore', async () => {
    const { clock, kv, streams, dialled } = setUp({ keepsIds: false });
    const failures: unknown[] = [];
    kv.watch('k', { fromRevision: 3 })
      .next()
      .catch((error: unknown) => failures.push(error));
    await clock.advance(60_000);
    streams[0]!.client.ended(new SynodError('unavailable', 'reset', { definite: false }));
    await clock.advance(1_000);
    expect({ failures, dialled, streams: streams.length }).toEqual({
      failures: [],
      dialled: ['first.invalid:1'],
      streams: 2,
    });
  });
});

test('a server of 0.3.0, which ends its stream at a large write, runs each write once and in order', async () => {
  const written: string[] = [];
  const put = ({ key }: pb.PutRequest) => pb.PutResponse.create({ header: headerAt(written.push(key.toString())) });
  const { clock, kv } = clientOf({
    unary: (_, request) => put(request as pb.PutRequest),
    streams: {
      [batch.path]: (client) => {
        let isOpen = true;
        return (message) => {
          isOpen &&= message.length <= batchLimits.bytes;
          if (!isOpen) return client.ended(errorOf({ code: status.INVALID_ARGUMENT, details: 'too large' }, false));
          const answers = batch.requestDeserialize(message).calls.map(({ id, request }) => {
            const response = pb.KVService.put.responseSerialize(put(pb.PutRequest.decode(request)));
            return { id, response, code: status.OK, details: '' };
          });
          client.received(batch.responseSerialize({ answers }));
        };
      },
    },
  });
  const keys = many(9, String);
  await clock.advanceUntil(Promise.all(keys.map((key, i) => kv.put(key, Buffer.alloc(i % 3 === 1 ? 200_000 : 10)))));
  expect(written).toEqual(keys);
});
