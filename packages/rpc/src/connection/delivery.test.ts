// Which calls a connection sends again or resets, against an HTTP/2 server that ends its streams in each way that a proxy can.
import { once } from 'node:events';
import { constants, createServer, type Http2Server, type ServerHttp2Stream, type Settings } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { withFields } from '@synod/kernel/internal/error-fields';
import { realTime } from '@synod/kernel/internal/real-time';
import { cleanup } from '../testing/cleanup.js';
import { Connection, type UnaryOptions } from './connection.js';

type Behaviour = (stream: ServerHttp2Stream, server: Http2Server) => void;

const opened = cleanup(afterEach);
const same = (bytes: Buffer) => bytes;
const method = { path: '/test.Test/Call', requestSerialize: same, responseDeserialize: same };
const headers = { ':status': 200, 'content-type': 'application/grpc' };
const emptyMessage = Buffer.alloc(5);
const highestId = 2 ** 31 - 1;
const write = { readOnly: false };
const read = { readOnly: true };
const writeWithId = { readOnly: false, isIdempotent: true };

const answer: Behaviour = (stream) => {
  stream.respond(headers, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 }));
  stream.end(emptyMessage);
};
const resetWith = (code: number): Behaviour => {
  return (stream) => stream.close(code);
};
const refuse = resetWith(constants.NGHTTP2_REFUSED_STREAM);
/** Sends a GOAWAY whose last id is that of the stream before. */
const leaveOut = (code: number): Behaviour => {
  return (stream) => stream.session!.goaway(code, stream.id! - 2);
};
const goAwayAndRefuse = (lastIdOf: (id: number) => number): Behaviour => {
  return (stream, server) => {
    stream.session!.goaway(constants.NGHTTP2_NO_ERROR, lastIdOf(stream.id!));
    setImmediate(refuse, stream, server);
  };
};
/** Runs `then` once the client has the response headers. */
const afterHeaders = (then: Behaviour): Behaviour => {
  return (stream, server) => {
    stream.respond(headers, { waitForTrailers: true });
    stream.session!.ping(() => stream.session!.ping(() => then(stream, server)));
  };
};

/** The server answers one call, then treats its streams in the given order, and answers all later ones. */
async function setUp(behaviours: readonly Behaviour[], settings: Settings = {}) {
  const server = createServer({ settings });
  const remaining = [answer, ...behaviours];
  let streams = 0;
  server.on('stream', (stream: ServerHttp2Stream) => {
    streams++;
    stream.on('error', () => {}).resume();
    (remaining.shift() ?? answer)(stream, server);
  });
  server.on('connection', (socket: Socket) => {
    server.once('cut', () => socket.destroy());
    opened({ close: () => void socket.destroy() });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  opened({ close: () => void server.close() });
  const connection = opened(new Connection(`127.0.0.1:${(server.address() as AddressInfo).port}`));
  const call = (options: UnaryOptions) =>
    connection.unary(method, Buffer.from('request'), options).then(
      () => 'answered',
      ({ code, definite }) => `${code}, ${definite ? 'no effect' : 'unknown outcome'}`,
    );
  await call(read);
  return { connection, call, copies: () => streams - 1 };
}

describe('a write that a server may have read is sent once, and has an unknown outcome', () => {
  const codes = Array.from({ length: 14 }, (_, code) => code);

  test.each(codes)('after RST_STREAM with code %i', async (code) => {
    const { call, copies } = await setUp([resetWith(code)]);
    const name = code === constants.NGHTTP2_ENHANCE_YOUR_CALM ? 'resource_exhausted' : 'unavailable';
    expect([await call(write), copies()]).toEqual([`${name}, unknown outcome`, 1]);
  });

  test.each<[string, Behaviour]>([
    ['a GOAWAY with its own id, and a refusal', goAwayAndRefuse((id) => id)],
    ['a GOAWAY with the highest id, and a refusal', goAwayAndRefuse(() => highestId)],
    [
      'a GOAWAY whose code is REFUSED_STREAM',
      (stream) => stream.session!.goaway(constants.NGHTTP2_REFUSED_STREAM, stream.id),
    ],
    ['a close of the socket, without a GOAWAY or a reset', (_, server) => server.emit('cut')],
    ['response headers, and a GOAWAY that leaves it out', afterHeaders(leaveOut(constants.NGHTTP2_NO_ERROR))],
    [
      "a proxy's status with the words of grpc-js for a missing connection",
      (stream) => {
        const status = { 'grpc-status': 14, 'grpc-message': 'No connection established' };
        stream.respond({ ...headers, ...status }, { endStream: true });
      },
    ],
  ])('after %s', async (_, behaviour) => {
    const { call, copies } = await setUp([behaviour]);
    expect([await call(write), copies()]).toEqual(['unavailable, unknown outcome', 1]);
  });
});

describe('a write that no server has read is sent again', () => {
  test.each([constants.NGHTTP2_NO_ERROR, constants.NGHTTP2_INTERNAL_ERROR, constants.NGHTTP2_ENHANCE_YOUR_CALM])(
    'if a GOAWAY with code %i leaves it out',
    async (code) => {
      const { call, copies } = await setUp([leaveOut(code)]);
      expect([await call(write), copies()]).toEqual(['answered', 2]);
    },
  );

  test('if it still waited in the client at a GOAWAY with the highest id', async () => {
    const drain: Behaviour = (stream) => {
      stream.session!.goaway(constants.NGHTTP2_NO_ERROR, highestId);
      // The call ends in the same write, so the client turns to the waiting ones before a second GOAWAY can arrive.
      stream.respond({ ...headers, 'grpc-status': 14 }, { endStream: true });
    };
    const { call, copies } = await setUp([drain], { maxConcurrentStreams: 1 });
    expect(await Promise.all([call(write), call(write), call(write)])).toEqual([
      'unavailable, unknown outcome',
      'answered',
      'answered',
    ]);
    expect(copies()).toBe(3);
  });

  test('and has had no effect if the server is gone by then', async () => {
    const close: Behaviour = (stream, server) => {
      server.close();
      leaveOut(constants.NGHTTP2_NO_ERROR)(stream, server);
    };
    const { call } = await setUp([close]);
    expect(await call(write)).toBe('unavailable, no effect');
  });

  test('but not a third time if its second copy is refused', async () => {
    const { call, copies } = await setUp([leaveOut(constants.NGHTTP2_NO_ERROR), refuse]);
    expect([await call(write), copies()]).toEqual(['unavailable, unknown outcome', 2]);
  });
});

describe('after REFUSED_STREAM', () => {
  test.each([
    ['a read', read, 'no effect'],
    ['a write with an id', writeWithId, 'unknown outcome'],
  ])('%s is sent again, three times at most', async (_, options, outcome) => {
    const { call, copies } = await setUp([refuse, refuse, answer, refuse, refuse, refuse]);
    expect([await call(options), copies()]).toEqual(['answered', 3]);
    expect([await call(options), copies()]).toEqual([`unavailable, ${outcome}`, 6]);
  });

  test('a write with an id has an unknown outcome, although its second copy finds no server', async () => {
    const close: Behaviour = (stream, server) => {
      server.close();
      goAwayAndRefuse((id) => id)(stream, server);
    };
    const { call } = await setUp([close]);
    expect(await call(writeWithId)).toBe('unavailable, unknown outcome');
  });

  test('a read of pages starts again, unless its response has begun', async () => {
    const { connection, copies } = await setUp([refuse, answer, afterHeaders(refuse)]);
    const countPages = async () => {
      const pages = [];
      for await (const page of connection.pages(method, Buffer.from('request'), {})) pages.push(page);
      return pages.length;
    };
    expect(await countPages()).toBe(1);
    await expect(countPages()).rejects.toMatchObject({ code: 'unavailable' });
    expect(copies()).toBe(3);
  });
});

describe('an aborted call fails at once', () => {
  afterEach(() => void jest.restoreAllMocks());

  const answeredElsewhere = withFields(new Error('answered'), { isAnsweredElsewhere: true });

  /** Makes a call that the server does not answer, and aborts it. The connection's timers fire only at `passTime`. */
  async function abortAtServer(options: UnaryOptions, reason?: Error) {
    const aborter = new AbortController();
    const streams: ServerHttp2Stream[] = [];
    const hold: Behaviour = (stream) => {
      streams.push(stream);
      aborter.abort(reason);
    };
    const { connection, call } = await setUp([hold]);
    const timers = jest.spyOn(realTime, 'setTimeout').mockImplementation(() => setTimeout(() => {}));
    const outcome = await call({ ...options, signal: aborter.signal });
    // A reset would reach the server before this call.
    await call(read);
    const passTime = () => timers.mock.calls.forEach(([fire]) => fire());
    return { connection, outcome, stream: streams[0]!, passTime };
  }

  test.each([
    ['a write', write, 'unknown outcome'],
    ['a read', read, 'no effect'],
  ])('%s is reset, which frees its stream', async (_, options, effect) => {
    const { outcome, stream } = await abortAtServer(options);
    expect([outcome, stream.rstCode]).toEqual([`cancelled, ${effect}`, constants.NGHTTP2_CANCEL]);
  });

  test('a duplicate is reset only later, so that an answer which is on its way meets an open stream', async () => {
    const { outcome, stream, passTime } = await abortAtServer(read, answeredElsewhere);
    expect([outcome, stream.closed]).toEqual(['cancelled, no effect', false]);
    passTime();
    await once(stream, 'close');
    expect(stream.rstCode).toBe(constants.NGHTTP2_CANCEL);
  });

  test('closing the connection does not wait for a duplicate', async () => {
    const { connection, stream } = await abortAtServer(read, answeredElsewhere);
    connection.close();
    await once(stream, 'close');
    expect(stream.rstCode).toBe(constants.NGHTTP2_CANCEL);
  });

  test('a duplicate that still waits for a stream is never sent', async () => {
    const aborter = new AbortController();
    const abortAndAnswer: Behaviour = (stream, server) => {
      aborter.abort(answeredElsewhere);
      answer(stream, server);
    };
    const { call, copies } = await setUp([abortAndAnswer], { maxConcurrentStreams: 1 });
    const outcomes = await Promise.all([call(read), call({ ...read, signal: aborter.signal }), call(read)]);
    expect([outcomes, copies()]).toEqual([['answered', 'cancelled, no effect', 'answered'], 2]);
  });
});
