import { once } from 'node:events';
import { connect, constants, type IncomingHttpHeaders } from 'node:http2';
import { status, type sendUnaryData, type ServerDuplexStream, type UntypedHandleCall } from '@grpc/grpc-js';
import { afterEach, expect, jest, test } from '@jest/globals';
import { InvariantError } from '@synod/kernel';
import { until } from '@synod/kernel/testing';
import { http2StreamOf } from '../stream/layers.js';
import { cleanup } from '../testing/cleanup.js';
import { codeAtEnd, grpcMessage, RawStreams, statusOf } from '../testing/raw-streams.js';
import { FaultBarrier } from './fault-barrier.js';
import { GrpcHost } from './grpc-host.js';

type Call = ServerDuplexStream<Buffer, Buffer>;

const opened = cleanup(afterEach);
const message = grpcMessage(Buffer.of(1));
const same = (bytes: Buffer) => bytes;
const boom = () => {
  throw new Error('boom');
};

/** Serves `handle` as the method `/test.Test/Call`. */
async function setUp(handle: (call: Call, respond: sendUnaryData<Buffer>) => unknown, isStream = true) {
  const path = '/test.Test/Call';
  const codecs = { requestSerialize: same, requestDeserialize: same, responseSerialize: same };
  const call = { path, requestStream: isStream, responseStream: isStream, ...codecs, responseDeserialize: same };
  const services = [{ name: 'test.Test', definition: { call }, implementation: { call: handle as UntypedHandleCall } }];
  const logged: string[] = [];
  const report = (_level: string, _kind: string, line: string) => void logged.push(line);
  const host = await GrpcHost.listen({ address: '127.0.0.1:0', services, report });
  opened({ close: () => host.close(0) });
  const raw = opened(new RawStreams(host.address));
  const expectToServe = async () => {
    const check = raw.open('/grpc.health.v1.Health/Check').end(grpcMessage(Buffer.alloc(0)));
    const [trailers] = (await once(check.resume(), 'trailers')) as [IncomingHttpHeaders];
    expect(trailers['grpc-status']).toBe('0');
  };
  return { host, path, logged, open: () => raw.open(path).end(message).resume(), expectToServe };
}

test.each<[string, (call: Call) => unknown]>([
  ['a listener for messages', (call) => call.on('data', boom)],
  ['a listener for the end', (call) => call.on('end', boom).resume()],
  ['the callback of a write', (call) => call.write(Buffer.of(1), boom)],
  ['an asynchronous handler', () => Promise.resolve().then(boom)],
  ['a listener of the HTTP/2 stream', (call) => http2StreamOf(call)!.on('data', boom).resume()],
])('a throw in %s resets only its call, and is logged once', async (_, handle) => {
  const { logged, open, expectToServe } = await setUp(handle);
  for (let i = 0; i < 3; i++) expect(await codeAtEnd(open())).toBe(constants.NGHTTP2_INTERNAL_ERROR);
  await expectToServe();
  expect(logged).toEqual([expect.stringMatching(/^a call from 127\.0\.0\.1:\d+ failed: Error: boom \(at /)]);
});

test('a listener that throws at the end of a call does not keep the others from cleaning up', async () => {
  const cleanUp = jest.fn();
  const { open } = await setUp((call) => call.on('cancelled', boom).on('cancelled', cleanUp).end());
  open();
  await until(() => cleanUp.mock.calls.length === 1);
});

test('a status whose text has half a surrogate pair reaches the client', async () => {
  const refusal = { code: status.NOT_FOUND, details: '😀'.slice(0, 1) };
  const { open } = await setUp((_, respond) => setImmediate(respond, refusal), false);
  expect(await statusOf(open())).toBe(String(status.NOT_FOUND));
});

test('a request that is completed after its deadline does not reach the handler', async () => {
  const handle = jest.fn();
  const { host, path } = await setUp(handle, false);
  const session = connect(`http://${host.address}`);
  opened({ close: () => session.destroy() });
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', 'grpc-timeout': '100m' };
  const request = session.request(headers).resume();
  request.write(message);
  expect(await statusOf(request)).toBe(String(status.DEADLINE_EXCEEDED));
  await codeAtEnd(request.end());
  await new Promise((resolve) => session.ping(resolve));
  expect(handle).not.toHaveBeenCalled();
});

test('a broken invariant is thrown again, outside the call', () => {
  const broken = new InvariantError('invariant broken');
  const nextTick = jest.spyOn(process, 'nextTick').mockImplementation(() => {});
  new FaultBarrier(boom).failCall({}, broken);
  const [task] = nextTick.mock.calls[0]!;
  nextTick.mockRestore();
  expect(task).toThrow(broken);
});
