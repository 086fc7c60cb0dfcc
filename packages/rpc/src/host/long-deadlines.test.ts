import { once } from 'node:events';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { status, type ServerUnaryCall } from '@grpc/grpc-js';
import { afterEach, expect, jest, test } from '@jest/globals';
import { backgroundClock } from '@synod/kernel/internal/system-clock';
import { Connection } from '../connection/connection.js';
import { cleanup } from '../testing/cleanup.js';
import { GrpcHost } from './grpc-host.js';

const keep = cleanup(afterEach);
afterEach(() => void jest.restoreAllMocks());

const now = Date.now();
const dayMs = 86_400_000;
const same = (bytes: Buffer) => bytes;
const method = {
  ...{ path: '/test.Wait/Wait', requestStream: false, responseStream: false },
  ...{ requestSerialize: same, requestDeserialize: same, responseSerialize: same, responseDeserialize: same },
};

/** A server that never answers. `arrived` resolves to the time that it gives the first call. */
async function startServer() {
  jest.spyOn(Date, 'now').mockReturnValue(now);
  let arrive: (timeoutMs: number) => void;
  const arrived = new Promise<number>((resolve) => (arrive = resolve));
  const wait = (call: ServerUnaryCall<Buffer, Buffer>) => arrive(Number(call.getDeadline()) - now);
  const services = [{ name: 'test.Wait', definition: { wait: method }, implementation: { wait } }];
  const host = await GrpcHost.listen({ address: '127.0.0.1:0', services });
  keep({ close: () => host.close(0) });
  return { address: host.address, arrived };
}

/** Calls as a client in another language does. */
function callWithHeader(address: string, timeout: string) {
  const session = connect(`http://${address}`).on('error', () => {});
  keep({ close: () => session.destroy() });
  const headers = { ':method': 'POST', ':path': method.path, 'content-type': 'application/grpc' };
  const stream = session.request({ ...headers, 'grpc-timeout': timeout }).on('error', () => {});
  return stream.end(Buffer.alloc(5));
}

test.each([
  ['99999999H', Infinity],
  ['1000H', Infinity],
  ['60000M', Infinity],
  ['2147484S', Infinity],
  ['4294968S', Infinity],
  ['2147483S', 2_147_483_000],
  ['99999999m', 99_999_999],
  ['100000000m', 100_000_000],
  ['100000000000u', 100_000_000],
  ['60000000000n', 60_000],
  ['5M', 300_000],
])('a server takes the timeout %s for %d ms', async (header, timeoutMs) => {
  const { address, arrived } = await startServer();
  callWithHeader(address, header);
  expect(await arrived).toBe(timeoutMs);
});

test.each([
  ['20m', status.DEADLINE_EXCEEDED],
  ['soon', status.INTERNAL],
])('a server ends a call with the timeout %s', async (header, code) => {
  const { address } = await startServer();
  const [headers] = (await once(callWithHeader(address, header), 'response')) as [IncomingHttpHeaders];
  expect(Number(headers['grpc-status'])).toBe(code);
});

test.each([
  [1e8 - 0.25, 1e8],
  [24 * dayMs, 24 * dayMs],
  [2 ** 31 - 1, Infinity],
  [1e15, Infinity],
])('a client with a timeout of %d ms sends one that the servers of earlier releases read', async (timeoutMs, sent) => {
  const { address, arrived } = await startServer();
  const connection = keep(new Connection(address));
  connection.unary(method, Buffer.alloc(0), { readOnly: true, timeoutMs }).catch(() => {});
  expect(await arrived).toBe(sent);
});

test('a client ends a call itself when a timeout of 30 days has passed', async () => {
  const { address, arrived } = await startServer();
  const timers = jest.spyOn(backgroundClock, 'at');
  const call = keep(new Connection(address)).unary(method, Buffer.alloc(0), { readOnly: false, timeoutMs: 30 * dayMs });
  await arrived;
  const [, expire] = timers.mock.calls.find(([time]) => time >= 30 * dayMs)!;
  expire();
  await expect(call).rejects.toMatchObject({ code: 'deadline', definite: false });
});
