import { once } from 'node:events';
import { createRequire } from 'node:module';
import { Client, credentials, Metadata, Server, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js';
import { afterEach, expect, jest, test } from '@jest/globals';
import { readFast, writeFast } from '../stream/fast-path.js';
import { http2StreamOf } from '../stream/layers.js';
import { cleanup } from '../testing/cleanup.js';
import { GrpcHost } from './grpc-host.js';

const keep = cleanup(afterEach);
const require = createRequire(import.meta.url);

/** Hides a field of a class from all code but that of grpc-js, as a rename in a later version would. */
function rename(file: string, name: string, field: string): void {
  const classes = require(`@grpc/grpc-js/build/src/${file}.js`) as Record<string, { prototype: object }>;
  const { prototype } = classes[name]!;
  const values = new Map<object, unknown>();
  Object.defineProperty(prototype, field, {
    configurable: true,
    set(this: object, value) {
      values.set(this, value);
    },
    get(this: object) {
      return new Error().stack!.split('\n')[2]!.includes('@grpc') ? values.get(this) : undefined;
    },
  });
  keep({
    close() {
      Reflect.deleteProperty(prototype, field);
      for (const [owner, value] of values) Reflect.set(owner, field, value); // some are still closing
    },
  });
}

const same = (bytes: Buffer) => bytes;
const echo = {
  ...{ path: '/test.Echo/Echo', requestStream: true, responseStream: true },
  ...{ requestSerialize: same, requestDeserialize: same, responseSerialize: same, responseDeserialize: same },
};

test.each([
  ['server', 'Server', 'http2Servers', 'the listeners of a server'],
  ['server-interceptors', 'BaseServerInterceptingCall', 'stream', 'the HTTP/2 stream of a call'],
])('a server refuses to start if grpc-js renames, in %s, %s.%s', async (file, name, field, hidden) => {
  rename(file, name, field);
  await expect(GrpcHost.listen({ address: '127.0.0.1:0', services: [] })).rejects.toMatchObject({
    code: 'config',
    message: expect.stringContaining(`@grpc/grpc-js does not expose ${hidden}`),
  });
});

test.each([
  ['server-call', 'ServerDuplexStreamImpl', 'call'],
  ['server-interceptors', 'ServerInterceptingCall', 'nextCall'],
  ['call', 'ClientDuplexStreamImpl', 'call'],
  ['resolving-call', 'ResolvingCall', 'child'],
  ['retrying-call', 'RetryingCall', 'underlyingCalls'],
  ['load-balancing-call', 'LoadBalancingCall', 'child'],
  ['subchannel-call', 'Http2SubchannelCall', 'http2Stream'],
])('messages take the public path if grpc-js renames, in %s, %s.%s', async (file, name, field) => {
  rename(file, name, field);
  let served!: ServerDuplexStream<Buffer, Buffer>;
  const implementation = {
    echo(call: typeof served) {
      served = call.on('data', (bytes: Buffer) => call.write(bytes));
      call.sendMetadata(new Metadata());
    },
  };
  const services = [{ name: 'test.Echo', definition: { echo }, implementation }];
  const host = keep(await GrpcHost.listen({ address: '127.0.0.1:0', services }));
  const client = keep(new Client(host.address, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 }));
  const call = client.makeBidiStreamRequest(echo.path, same, same).on('error', () => {});
  keep({ close: () => call.cancel() });
  await once(call, 'metadata');
  expect([http2StreamOf(call), http2StreamOf(served)]).toContain(undefined);
  readFast(call, same);
  writeFast(call, same);
  call.write(Buffer.from('hello'));
  expect(String(await once(call, 'data'))).toBe('hello');
});

test("a server leaves the host program's log of grpc-js on, and adds nothing to it for a port in use", async () => {
  const { address } = keep(await GrpcHost.listen({ address: '127.0.0.1:0', services: [] }));
  const logged = jest.spyOn(console, 'error').mockImplementation(() => {});
  keep({ close: () => logged.mockRestore() });
  await expect(GrpcHost.listen({ address, services: [] })).rejects.toThrow('is already in use');
  expect(logged).not.toHaveBeenCalled();

  const ofHostProgram = new Server();
  keep({ close: () => ofHostProgram.forceShutdown() });
  await new Promise((resolve) => ofHostProgram.bindAsync(address, ServerCredentials.createInsecure(), resolve));
  expect(logged).toHaveBeenCalledWith(expect.stringContaining('No address added'));
});
