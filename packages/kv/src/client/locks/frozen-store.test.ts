import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, test } from '@jest/globals';
import { startWorkers } from '../../../test/workers.js';
import { defineJob, openKv, runOnce } from '../../index.js';

test('calls with `timeoutMs: 0` give up on a frozen server at the time limit of their client', async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  const endpoints = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const kv = await openKv({ endpoints, timeoutMs: 300, logger });
  const [locked, ran] = await Promise.allSettled([
    kv.lock('report', () => {}, { timeoutMs: 0 }),
    runOnce(kv, 'report', () => {}, { timeoutMs: 0 }),
  ]);
  await kv.close();
  for (const socket of sockets) socket.destroy();
  server.close();
  const outage = { reason: { code: expect.stringMatching(/^(deadline|unavailable)$/) } };
  expect([locked, ran]).toMatchObject([outage, outage]);
  expect(locked).not.toHaveProperty('reason.busy');
}, 30_000);

test.each(['stall', 'cut'] as const)('calls with `timeoutMs: 0` outlast a %s of five seconds', async (fault) => {
  const { store, observer, worker } = await startWorkers();
  await defineJob(observer, 'mail', () => {}).run('monday');
  const { kv, faults } = worker();
  faults[fault]();
  const calls = Promise.all([
    kv.lock('report', () => 'locked', { timeoutMs: 0 }),
    runOnce(kv, 'report', () => 'once', { timeoutMs: 0 }),
    defineJob(kv, 'mail', () => {}).run('monday', { timeoutMs: 0 }),
  ]);
  await store.advance(5_000);
  faults.heal();
  expect(await store.advanceUntil(calls)).toEqual(['locked', { ran: true, value: 'once' }, { ran: false }]);
});
