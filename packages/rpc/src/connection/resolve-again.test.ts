import { promises as dns } from 'node:dns';
import { once } from 'node:events';
import { createServer, isIP, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { GrpcHost } from '../host/grpc-host.js';
import { secondLoopbackAddress } from '../peer/testing/loopback.js';
import { Connection } from './connection.js';

const same = (bytes: Buffer): Buffer => bytes;
const health = { path: '/grpc.health.v1.Health/Check', requestSerialize: same, responseDeserialize: same };

let host: GrpcHost;
let connection: Connection;
let address: string;
let sockets: Socket[];
/** The server's former IP address, where a connection hangs. */
const vanished = createServer((socket) => sockets.push(socket.on('error', () => {})));

beforeEach(async () => {
  host = await GrpcHost.listen({ address: '127.0.0.1:0', services: [] });
  address = secondLoopbackAddress;
  sockets = [];
  await once(vanished.listen(host.port, address), 'listening');
  jest.spyOn(dns, 'lookup').mockImplementation((async () => [{ address, family: isIP(address) }]) as never);
  connection = new Connection(`server.test:${host.port}`);
});

afterEach(async () => {
  connection.close();
  for (const socket of sockets) socket.destroy();
  await Promise.all([once(vanished.close(), 'close'), host.close()]);
  jest.restoreAllMocks();
});

const call = (timeoutMs: number) => connection.unary(health, Buffer.alloc(0), { readOnly: true, timeoutMs });

test('a waiting call follows a name to its new IP address while the old one hangs', async () => {
  const answer = call(30_000);
  await once(vanished, 'connection');
  address = '127.0.0.1';
  await expect(answer).resolves.toBeDefined();
});

test('calls with short timeouts follow it too', async () => {
  await Promise.all([once(vanished, 'connection'), expect(call(50)).rejects.toMatchObject({ code: 'unavailable' })]);
  address = '127.0.0.1';
  let answer: Buffer | undefined;
  for (let i = 0; i < 100 && !answer; i++) answer = await call(300).catch(() => undefined);
  expect(answer).toBeDefined();
});
