import { once } from 'node:events';
import { constants, type ClientHttp2Stream } from 'node:http2';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import { afterEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { WatchService } from '../etcd.js';
import { cleanup } from '../testing/cleanup.js';
import { codeAtEnd, grpcMessage, RawStreams, statusOf } from '../testing/raw-streams.js';
import { GrpcHost } from './grpc-host.js';
import type { GrpcService } from './grpc-service.js';
import type { GrpcLimits } from './limits.js';

const opened = cleanup(afterEach);
const MiB = 1 << 20;
const { path } = WatchService.watch;
const same = (bytes: Buffer): Buffer => bytes;

/** Serves calls that answer their first request, and then read no more. Returns a function that connects to them. */
async function serve(traits: Partial<GrpcService>, limits: Partial<GrpcLimits>): Promise<() => RawStreams> {
  const watch = (call: ServerDuplexStream<Buffer, Buffer>): void => {
    call.on('data', () => {
      call.pause();
      call.write(Buffer.alloc(0));
    });
  };
  const definition = { watch: { ...WatchService.watch, requestDeserialize: same, responseSerialize: same } };
  const services = [{ name: 'etcdserverpb.Watch', definition, implementation: { watch }, ...traits }];
  const host = await GrpcHost.listen({ address: '127.0.0.1:0', services, limits });
  opened({ close: () => host.close(0) });
  return () => opened(new RawStreams(host.address));
}

async function pausedCall(connection: RawStreams, requestBytes = 10): Promise<ClientHttp2Stream> {
  const stream = connection.open(path);
  stream.write(grpcMessage(Buffer.alloc(requestBytes)));
  await once(stream, 'data');
  return stream;
}

test.each([true, false])(
  'a call that fills a large window is reset, and older slow calls survive (countsPausedCalls: %s)',
  async (countsPausedCalls) => {
    const connect = await serve({ windowBytes: 4 * MiB, countsPausedCalls }, { maxUnfinishedBytes: MiB });
    const connection = connect();
    const slowCalls = await Promise.all(Array.from({ length: 50 }, () => pausedCall(connection)));
    const filling = await pausedCall(connection);
    const request = grpcMessage(Buffer.alloc(1_000));
    filling.write(Buffer.concat(Array<Buffer>(2_000).fill(request)));
    expect(await codeAtEnd(filling)).toBe(constants.NGHTTP2_REFUSED_STREAM);
    expect(slowCalls.filter(({ closed }) => closed)).toHaveLength(0);
  },
);

test('a refused call gets its status although its large request is dropped', async () => {
  const connect = await serve({ windowBytes: 4 * MiB }, { maxCalls: 1 });
  const connection = connect();
  await pausedCall(connection);
  const refused = connection.open(path).end(grpcMessage(Buffer.alloc(MiB)));
  expect(await statusOf(refused)).toBe('14');
});

test('large windows are lent to a limited number of connections that send much, until they close', async () => {
  const connect = await serve({ borrowsWindow: true }, { maxUnfinishedBytes: 4 * MiB });
  const windowAfter = async (connection: RawStreams, requestBytes: number): Promise<number | undefined> => {
    const { session } = await pausedCall(connection, requestBytes);
    return session!.remoteSettings.initialWindowSize;
  };
  const first = connect();
  const second = connect();
  expect(await windowAfter(first, 10)).toBe(65_535);
  expect(await windowAfter(first, 100_000)).toBe(2 * MiB);
  expect(await windowAfter(second, 100_000)).toBe(65_535);
  first.close();
  await until(async () => (await windowAfter(second, 100_000)) === 2 * MiB);
});
