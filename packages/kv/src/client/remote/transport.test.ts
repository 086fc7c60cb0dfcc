// Which failures of a write are definite, against an HTTP/2 server that ends its streams in each possible way.
import { once } from 'node:events';
import { constants, createServer, type Http2Server, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, test } from '@jest/globals';
import { cleanup } from '@synod/rpc/testing';
import { pb } from '../../protocol/protocol.js';
import { GrpcTransport } from './grpc-transport.js';

type Behaviour = (stream: ServerHttp2Stream, server: Http2Server) => void;

const opened = cleanup(afterEach);
const headers = { ':status': 200, 'content-type': 'application/grpc' };

const refuse: Behaviour = (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM);
const leaveOutAndClose: Behaviour = (stream, server) => {
  server.close();
  stream.session!.goaway(constants.NGHTTP2_NO_ERROR, stream.id! - 2);
};
const goAwayAndRefuse: Behaviour = (stream, server) => {
  stream.session!.goaway(constants.NGHTTP2_NO_ERROR, stream.id);
  setImmediate(refuse, stream, server);
};
const readAndDie: Behaviour = (stream, server) => {
  server.close();
  stream.once('data', () => stream.session!.destroy());
};
const answerAndRefuse: Behaviour = (stream, server) => {
  stream.respond(headers, { waitForTrailers: true });
  stream.session!.ping(() => refuse(stream, server));
};
const answerAsProxy: Behaviour = (stream) => {
  stream.respond({ ...headers, 'grpc-status': 14, 'grpc-message': 'No connection established' }, { endStream: true });
};

/** The server treats its second stream in this way. Node cannot send a GOAWAY that leaves out the first one. */
async function transportTo(behaviour: Behaviour) {
  const server = createServer();
  const remaining = [answerAsProxy, behaviour];
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => {});
    remaining.shift()!(stream, server);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  opened({ close: () => void server.close() });
  const transport = opened(new GrpcTransport(`127.0.0.1:${(server.address() as AddressInfo).port}`, undefined));
  await failureOfCall(transport);
  return transport;
}

function failureOfCall(transport: GrpcTransport) {
  const call = transport.unary('leaseRevoke', { ID: 1n }, { signal: undefined, timeoutMs: 30_000 });
  return call.catch((error: unknown) => error);
}

function failureOfStream(transport: GrpcTransport) {
  return new Promise((ended, reject) => {
    const opening = transport.open(pb.BatchService.batch.path, { received() {}, ended });
    opening.then((stream) => stream.write(Buffer.from('a write')), reject);
  });
}

describe.each([
  ['in a call of its own', failureOfCall],
  ['in a stream', failureOfStream],
])('a write %s', (_, failureOf) => {
  test('has had no effect if a GOAWAY leaves it out', async () => {
    expect(await failureOf(await transportTo(leaveOutAndClose))).toMatchObject({ code: 'unavailable', definite: true });
  });

  test.each([
    ['is read by a server that dies', readAndDie],
    ['is refused', refuse],
    ['is refused after a GOAWAY that includes it', goAwayAndRefuse],
    ['is refused after the response has begun', answerAndRefuse],
    ['gets the words for a missing connection from a proxy', answerAsProxy],
  ])('has an unknown outcome if it %s', async (_, behaviour) => {
    expect(await failureOf(await transportTo(behaviour))).toMatchObject({ code: 'unavailable', definite: false });
  });
});
