// How writes pass from one stream of batches to the next, on a scripted server that is one round trip away.
import { status } from '@grpc/grpc-js';
import { afterEach, expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { TestClock } from '@synod/kernel/testing';
import { cleanup } from '@synod/rpc/testing';
import { headerAt, pb, type Method, type Request } from '../../protocol/protocol.js';
import { KvClient } from '../kv-client.js';
import { Channel } from './channel.js';
import { RemoteBackend } from './remote-backend.js';
import { errorOf, type Transport } from './transport.js';

const opened = cleanup(afterEach);
const { batch } = pb.BatchService;
const refusal = new SynodError('unavailable', 'Stream refused by server', { definite: false });

/**
 * `failures` has the errors with which the next streams end. As behind HAProxy, the server has run the first message of
 * such a stream, and its answer is lost.
 */
function setUp(roundTripMs = 30) {
  const clock = new TestClock();
  const seen = { written: [] as string[], unary: [] as string[], streams: 0 };
  const failures: SynodError[] = [];
  const put = ({ key }: pb.PutRequest) => pb.PutResponse.create({ header: headerAt(seen.written.push(String(key))) });
  const transport: Transport = {
    async unary<M extends Method>(_: M, request: Request<M>) {
      seen.unary.push(String((request as pb.PutRequest).key));
      return put(request as pb.PutRequest);
    },
    async open(_, client) {
      const failure = failures.shift();
      seen.streams++;
      const serve = (message: Buffer) => {
        const answers = batch.requestDeserialize(message).calls.map(({ id, request }) => {
          const response = pb.KVService.put.responseSerialize(put(pb.PutRequest.decode(request)));
          return { id, response, code: status.OK, details: '' };
        });
        if (failure) client.ended(failure);
        else client.received(batch.responseSerialize({ answers }));
      };
      return { write: (message) => clock.at(clock.now() + roundTripMs, () => serve(message)), end() {}, cancel() {} };
    },
    clientUrls: async () => [],
    close() {},
  };
  const channel = new Channel(transport, clock);
  const kv = new KvClient(new RemoteBackend({ endpoints: 'proxy.invalid:1' }, clock, () => channel), 60_000, clock);
  opened({ close: () => clock.advanceUntil(kv.close()) });
  const roundTripsOfPut = async (key: string, bytes = 0) => {
    const startedAt = clock.now();
    const endedAt = await clock.advanceUntil(kv.put(key, Buffer.alloc(bytes)).then(() => clock.now()));
    return (endedAt - startedAt) / roundTripMs;
  };
  return { clock, kv, channel, seen, failures, roundTripsOfPut };
}

/** The client knows that the server has batches, and its stream has been retired. */
async function setUpQuietCaller() {
  const world = setUp();
  await world.roundTripsOfPut('first');
  await world.clock.advance(3_000);
  return world;
}

test('a write waits for an answer on its new stream, so it succeeds once although that stream is refused', async () => {
  const { seen, failures, roundTripsOfPut } = await setUpQuietCaller();
  failures.push(refusal);
  await roundTripsOfPut('second');
  expect(seen.written).toEqual(['first', 'second']);
});

test('streams that fail before their first answer leave a confirmed offer of batches standing', async () => {
  const { channel, seen, failures, roundTripsOfPut } = await setUpQuietCaller();
  failures.push(refusal, refusal, refusal, refusal);
  await roundTripsOfPut('second');
  expect({ hasBatches: channel.hasBatches, ...seen }).toEqual({
    hasBatches: true,
    written: ['first', 'second'],
    unary: [],
    streams: 6,
  });
});

test("a server that no longer knows the method loses its confirmed offer, and gets etcd's calls", async () => {
  const { seen, failures, roundTripsOfPut } = await setUpQuietCaller();
  failures.push(errorOf({ code: status.UNIMPLEMENTED, details: batch.path }, false));
  await roundTripsOfPut('second');
  expect(seen).toMatchObject({ written: ['first', 'second'], unary: ['second'] });
});

test('writes keep their order if a new stream is lost', async () => {
  const { clock, kv, seen, failures } = await setUpQuietCaller();
  failures.push(refusal);
  const early = kv.put('early', '');
  await clock.advance(40);
  await clock.advanceUntil(Promise.all([early, kv.put('late', '')]));
  expect(seen.written).toEqual(['first', 'early', 'late']);
});

test('a quiet caller pays two round trips for a write, and opens no stream ahead of need', async () => {
  const { seen, roundTripsOfPut } = await setUpQuietCaller();
  expect([await roundTripsOfPut('second'), seen.streams]).toEqual([2, 2]);
});

test.each([
  { pauseMs: 0, bytes: 0, puts: 150 },
  { pauseMs: 700, bytes: 0, puts: 12 },
  { pauseMs: 1_900, bytes: 0, puts: 12 },
  { pauseMs: 0, bytes: 300_000, puts: 12 },
])('a steady caller pays one round trip for each write: $bytes bytes, pauses of $pauseMs ms', async (caller) => {
  const { clock, seen, roundTripsOfPut } = setUp();
  await roundTripsOfPut('first');
  const roundTrips = new Set<number>();
  for (let count = 0; count < caller.puts; count++) {
    await clock.advance(caller.pauseMs);
    roundTrips.add(await roundTripsOfPut('key', caller.bytes));
  }
  expect([...roundTrips]).toEqual([1]);
  expect(seen.streams).toBeGreaterThan(2);
});

test('a stream that was opened ahead of need fails without disturbing any write', async () => {
  const { clock, kv, seen, failures, roundTripsOfPut } = setUp();
  await roundTripsOfPut('first');
  await clock.advance(1_500);
  failures.push(refusal);
  const writes = [kv.put('opener', '')];
  await clock.advance(15);
  // A write that is too large for a stream waits for the small one, and meanwhile the unused stream fails.
  writes.push(kv.put('small', ''), kv.put('large', Buffer.alloc(1_100_000)));
  await clock.advance(20);
  await clock.advanceUntil(Promise.all([...writes, kv.put('late', '')]));
  await clock.advance(1_000);
  await roundTripsOfPut('last');
  expect(seen).toMatchObject({ written: ['first', 'opener', 'small', 'large', 'late', 'last'], streams: 3 });
});

test('a write gets through although the first answer takes longer than a stream takes calls', async () => {
  const { roundTripsOfPut } = setUp(3_000);
  expect(await roundTripsOfPut('key')).toBe(2);
});
