import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, test } from '@jest/globals';
import { openKv, runOnce } from '../../index.js';

test('calls with `timeoutMs: 0` give up on a frozen server long before the time limit of their client', async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  const endpoints = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const kv = await openKv({ endpoints, timeoutMs: 3_600_000, logger });
  const [locked, ran] = await Promise.allSettled([
    kv.lock('report', () => {}, { timeoutMs: 0 }),
    runOnce(kv, 'report', () => {}, { timeoutMs: 0 }),
  ]);
  await kv.close();
  for (const socket of sockets) socket.destroy();
  server.close();
  const message = 'the lock report may be free, but the store did not answer within 3000 ms';
  expect(locked).toMatchObject({ reason: { code: 'deadline', message } });
  expect(ran).toMatchObject({ reason: { code: expect.stringMatching(/^(deadline|unavailable)$/) } });
}, 30_000);
