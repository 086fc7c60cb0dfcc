import { once } from 'node:events';
import { connect, constants, createServer, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, test } from '@jest/globals';
import { cleanup } from '../testing/cleanup.js';
import { sendGoawayBeforeClose } from './graceful-close.js';

const keep = cleanup(afterEach);

/** A connection with one request that the server has received and not answered. */
async function connectWithRequest() {
  const served: ServerHttp2Stream[] = [];
  const server = createServer()
    .on('session', sendGoawayBeforeClose)
    .on('stream', (stream: ServerHttp2Stream) => served.push(stream));
  keep({ close: () => void server.close() });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`).on('error', () => {});
  keep({ close: () => client.destroy() });
  const request = client.request();
  await once(server, 'stream');
  return { client, request, served, session: served[0]!.session as ServerHttp2Session };
}

test('close() refuses a late request, lets an open request finish, and runs every callback', async () => {
  const { client, request, served, session } = await connectWithRequest();
  const late = client.request().on('error', () => {});
  const closes = [1, 2].map(() => new Promise<void>((resolve) => session.close(resolve)));
  await new Promise((resolve) => late.on('close', resolve));
  expect(late.rstCode).toBe(constants.NGHTTP2_REFUSED_STREAM);

  served[0]!.end('answer');
  expect((await request.toArray()).join('')).toBe('answer');
  await Promise.all(closes);
  expect(served).toHaveLength(1);
});

test('close() runs its callback if the session has just been destroyed', async () => {
  const { request, session } = await connectWithRequest();
  request.on('error', () => {});
  session.destroy();
  await expect(new Promise<void>((resolve) => session.close(resolve))).resolves.toBeUndefined();
});
