// A real client and port of frames on a local socket, with handlers that the tests control.
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { SynodError } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { until } from '@synod/kernel/testing';
import { FaultBarrier } from '@synod/rpc/internal/host/fault-barrier';
import { Backlog, defaultLimits, type GrpcService } from '@synod/rpc/server';
import { cleanup } from '@synod/rpc/testing';
import { temporaryDirectory } from '../../../../kernel/test/temporary-directory.js';
import { pb } from '../../protocol/protocol.js';
import type { FrameCall } from './frame-call.js';
import { FramePort, type FramePortOptions } from './frame-port.js';
import { FrameTransport } from './frame-transport.js';
import { FrameReader, kinds, maxRequestBytes, windowBytes, type Frame } from './frames.js';

const opened = cleanup(afterEach);
const same = (bytes: Buffer) => bytes;
const echo = { path: '/test/Echo', requestStream: true, responseStream: true };
const put = pb.PutRequest.create({ key: Buffer.from('k') });
const options = { signal: undefined, timeoutMs: 60_000 };

function bytesOf({ kind, call, payload }: Frame): Buffer {
  const header = Buffer.alloc(9);
  header.writeUInt32BE(payload.length);
  header.writeUInt32BE(call, 4);
  header[8] = kind;
  return Buffer.concat([header, payload]);
}

const openEcho = bytesOf({ kind: kinds.open, call: 1, payload: Buffer.from(`\0${echo.path}`) });

async function serve(limits: Partial<FramePortOptions['limits']> = {}) {
  const folder = temporaryDirectory();
  const path = join(folder, 'frames');
  const calls: FrameCall[] = [];
  const answers: (() => void)[] = [];
  const log: string[] = [];
  const service = {
    definition: { put: pb.KVService.put, echo: { ...echo, requestDeserialize: same, responseSerialize: same } },
    implementation: {
      put(call: FrameCall, respond: (error: null, response: object) => void) {
        calls.push(call);
        answers.push(() => respond(null, pb.PutResponse.create()));
      },
      echo(call: FrameCall) {
        calls.push(call);
        call.on('data', (message) => call.write(message)).on('end', () => call.end());
      },
    },
  };
  const backlog = new Backlog();
  backlog.onOverload = (reason) => log.push(reason);
  const barrier = new FaultBarrier((_level, _kind, message) => log.push(message));
  const services = [service as unknown as GrpcService];
  const port = new FramePort({ services, backlog, barrier, limits: { ...defaultLimits, ...limits } });
  const sockets: Socket[] = [];
  const server = barrier.guardServer(createServer((socket) => (sockets.push(socket), port.accept(socket))));
  await once(server.listen(path), 'listening');
  opened({
    async close() {
      server.close();
      await port.close(0);
    },
  });
  async function client() {
    const transport = opened(new FrameTransport({ address: path, locate: () => path }));
    expect(await transport.isAccepted).toBe(true);
    return transport;
  }
  function rawClient() {
    const socket = connect({ path }).on('error', () => {});
    opened({ close: () => void socket.destroy() });
    return socket;
  }
  return { port, calls, answers, log, sockets, client, rawClient };
}

async function openStream(transport: FrameTransport) {
  const received: Buffer[] = [];
  const ends: (SynodError | undefined)[] = [];
  const listener = { received: (message: Buffer) => received.push(message), ended: ends.push.bind(ends) };
  return { ...(await transport.open(echo.path, listener)), received, ends };
}

test('frames are the same however their bytes are cut into chunks', async () => {
  const payload = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes));
  const frame = fc.record({ kind: fc.nat(255), call: fc.nat(2 ** 32 - 1), payload });
  const property = fc.property(fc.array(frame), fc.array(fc.integer({ min: 1, max: 60 })), (frames, lengths) => {
    const read: Frame[] = [];
    const reader = new FrameReader(40, (each) => read.push(each));
    let rest = Buffer.concat(frames.map(bytesOf));
    for (const length of [...lengths, rest.length]) {
      reader.push(rest.subarray(0, length));
      rest = rest.subarray(length);
    }
    expect([read, reader.unfinishedBytes]).toEqual([frames, 0]);
  });
  await fc.assert(property, { seed: 1 });
});

test('a paused call holds no more than its window, delays no other call, and loses nothing', async () => {
  const { calls, sockets, client } = await serve();
  const transport = await client();
  const paused = await openStream(transport);
  await until(() => calls.length === 1);
  calls[0]!.pause();
  const messages = Array.from({ length: 40 }, (_, i) => Buffer.alloc(300_000, i));
  for (const message of messages) paused.write(message);
  paused.end();
  const other = await openStream(transport);
  other.write(Buffer.from('renewal'));
  await until(() => other.received.length === 1);
  expect(sockets[0]!.bytesRead).toBeLessThan(windowBytes + 301_000);

  calls[0]!.resume();
  await until(() => paused.ends.length === 1);
  expect(paused.ends).toEqual([undefined]);
  expect(Buffer.concat(paused.received).equals(Buffer.concat(messages))).toBe(true);
});

test('a write whose connection drops has an unknown outcome, and a read a definite one', async () => {
  const { calls, sockets, client } = await serve();
  const transport = await client();
  const write = transport.unary('put', put, options);
  await until(() => calls.length === 1);
  const read = transport.unary('range', pb.RangeRequest.create(), options);
  sockets[0]!.destroy();
  await Promise.all([
    expect(write).rejects.toMatchObject({ code: 'unavailable', definite: false }),
    expect(read).rejects.toMatchObject({ code: 'unavailable', definite: true }),
  ]);
  await until(() => calls[0]!.cancelled);
});

test.each([
  ['cancelled', (controller: AbortController) => controller.abort(), 60_000],
  ['deadline', () => {}, 200],
])('a write that ends as %s has an unknown outcome, and is cancelled at the server', async (code, act, timeoutMs) => {
  const { calls, client } = await serve();
  const controller = new AbortController();
  const write = (await client()).unary('put', put, { signal: controller.signal, timeoutMs });
  const failed = expect(write).rejects.toMatchObject({ code, definite: false });
  await until(() => calls.length === 1);
  act(controller);
  await failed;
  await until(() => calls[0]!.cancelled);
});

test('a closing port answers its running calls, and says that it has not read later ones', async () => {
  const { port, calls, answers, client } = await serve();
  const busy = await client();
  const idle = await client();
  const running = busy.unary('put', put, options);
  await until(() => calls.length === 1);
  const closed = port.close(60_000);
  const refusal = { code: 'unavailable', definite: true };
  await Promise.all([busy, idle].map((each) => expect(each.unary('put', put, options)).rejects.toMatchObject(refusal)));
  answers[0]!();
  await running;
  await closed;
  expect(calls).toHaveLength(1);
});

test('a closing port keeps an idle connection for its whole grace, so a busy client can write before it reads', async () => {
  const { port, calls, sockets, rawClient } = await serve();
  const busy = rawClient().pause();
  await until(() => sockets.length === 1);
  const closed = port.close(60_000);
  await realTime.sleep(500); // the client's own work
  expect(await new Promise((resolve) => busy.write(openEcho, resolve))).toBeFalsy();
  const received: number[] = [];
  const reader = new FrameReader(100, ({ kind }) => received.push(kind));
  busy.on('data', (chunk: Buffer) => reader.push(chunk)).resume();
  await closed;
  expect([received, calls]).toEqual([[kinds.hello, kinds.refusal], []]);
});

test('too many calls and too large a request are refused, and the connection stays', async () => {
  const { client } = await serve({ maxCalls: 1 });
  const transport = await client();
  const stream = await openStream(transport);
  await expect(transport.unary('put', put, options)).rejects.toThrow('too many open calls (limit 1)');
  const large = { ...put, value: Buffer.alloc(maxRequestBytes) };
  await expect(transport.unary('put', large, options)).rejects.toMatchObject({ refusal: 'tooLarge', definite: true });
  stream.write(Buffer.from('still'));
  await until(() => stream.received.length === 1);
});

const message = (bytes: number, call = 1) => bytesOf({ kind: kinds.message, call, payload: Buffer.alloc(bytes, 255) });
const openPut = bytesOf({ kind: kinds.open, call: 1, payload: Buffer.from(`\0${pb.KVService.put.path}`) });

test.each([
  ['a frame that is too long', [message(maxRequestBytes + 1)]],
  ['a frame of an unknown kind', [bytesOf({ kind: 99, call: 1, payload: Buffer.alloc(0) })]],
  ['a call that is opened twice', [openEcho, openEcho]],
  ['a request that cannot be decoded', [openPut, message(20)]],
  ['a second request of a single call', [openPut, message(0), message(0)]],
])('%s ends only its own connection', async (_, frames) => {
  const { port, client, rawClient } = await serve();
  const stream = await openStream(await client());
  const bad = rawClient().resume();
  bad.write(Buffer.concat(frames));
  await until(() => bad.destroyed);
  stream.write(Buffer.from('still'));
  await until(() => stream.received.length === 1 && port.openCalls === 1);
});

test('a client that ignores the window of a paused call is cut off', async () => {
  const { calls, rawClient } = await serve();
  const bad = rawClient().resume();
  bad.write(openEcho);
  await until(() => calls.length === 1);
  calls[0]!.pause();
  for (let i = 0; i < 5; i++) bad.write(message(1 << 20));
  await until(() => calls[0]!.cancelled);
  await until(() => bad.destroyed);
});

test('unfinished frames are bounded over all connections', async () => {
  const { log, sockets, rawClient } = await serve({ maxUnfinishedBytes: 250_000 });
  for (const bytes of [90_000, 100_000, 90_000]) {
    const count = sockets.length;
    rawClient().write(message(bytes).subarray(0, 100));
    await until(() => sockets[count]?.bytesRead === 100);
  }
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true, false]);
  expect(log).toEqual([expect.stringContaining('fill the memory')]);
});

test('a client that does not read, or does not finish a frame, is cut off, and an idle one is not', async () => {
  const { sockets, rawClient } = await serve({ messageMs: 1_000 });
  for (const bytes of [Buffer.concat([openEcho, message(2_000_000)]), message(10).subarray(0, 12), openEcho]) {
    const count = sockets.length;
    rawClient().write(bytes);
    await until(() => sockets.length > count);
  }
  await until(() => sockets[0]!.destroyed && sockets[1]!.destroyed);
  expect(sockets[2]!.destroyed).toBe(false);
});
