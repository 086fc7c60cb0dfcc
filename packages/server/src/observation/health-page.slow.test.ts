import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { GrpcHost } from '@synod/rpc/server';
import type { Progress } from '../application.js';
import { Counters } from '../testing/counters.js';

let counters: Counters;
beforeEach(async () => {
  counters = await Counters.make(1, { admin: true });
});
afterEach(() => counters.close());

const get = (path: string, method = 'GET'): Promise<Response> =>
  fetch(`http://${counters.cluster.servers[0]!.admin}${path}`, { method });

test('the admin address shows metrics to Prometheus, and nothing that is not asked of it', async () => {
  const { counter } = await counters.start('S1');
  await counter.add(1);
  const metrics = await get('/metrics');
  expect(metrics.headers.get('content-type')).toContain('text/plain');
  expect(await metrics.text()).toMatch(/^synod_writes_total\{server="S1"\} 1$/m);
  expect((await get('/')).status).toBe(404);
  expect((await get('/metrics', 'POST')).status).toBe(404);
});

test('the server is healthy when its application says that it is ready', async () => {
  let answer = (): Promise<boolean> => Promise.resolve(false);
  await counters.start('S1', {}, (counter) => (counter.ready = () => answer()));
  expect((await get('/health')).status).toBe(503);
  answer = () => Promise.reject(new Error('it is starting'));
  expect((await get('/health')).status).toBe(503);
  answer = () => Promise.resolve(true);
  const health = await get('/health');
  expect([health.status, await health.text()]).toEqual([200, 'ready\n']);
  // As those ask who balance servers, or collect from many.
  expect((await get('/health', 'HEAD')).status).toBe(200);
  expect((await get('/health?from=prometheus')).status).toBe(200);
});

test('the page and the log name the peer that the server waits for', async () => {
  await counters.close();
  counters = await Counters.make(2, { admin: true });
  let isReady = false;
  await counters.start('S1', {}, (counter) => (counter.ready = () => Promise.resolve(isReady)));
  const text = async (path: string) => (await get(path)).text();
  await until(async () => !(await text('/health')).includes('connecting'));
  const address = counters.addressOf('S2');
  const waiting = `waiting for S2 at ${address}: connection refused\n`;
  expect(await text('/health')).toBe(`not ready\n${waiting}`);
  isReady = true;
  expect(await text('/health')).toBe('ready\n');
  expect(await text('/health?verbose')).toBe(`ready\n${waiting}`);
  expect(readFileSync(`${counters.dataOf('S1')}/server.log`, 'utf8')).toContain(
    `"kind":"link-unreachable","peer":"S2","address":"${address}","reason":"connection refused"`,
  );
});

test("gRPC's health service says the same", async () => {
  const setServing = jest.spyOn(GrpcHost.prototype, 'setServing');
  const serving = () => setServing.mock.lastCall?.[0];
  let isReady = false;
  const { counter } = await counters.start('S1', {}, (it) => (it.ready = () => Promise.resolve(isReady)));
  await counter.add(1);
  expect(serving()).toBe(false);
  isReady = true;
  while (!serving()) await counter.add(1);
  setServing.mockRestore();
});

test('connections that ask for nothing are few: the store needs files, too', async () => {
  await counters.start('S1');
  const port = Number(counters.cluster.servers[0]!.admin!.split(':')[1]);
  const idle = Array.from({ length: 65 }, () => connect(port, '127.0.0.1').on('error', () => {}));
  await Promise.race(idle.map((socket) => once(socket, 'close')));
  for (const socket of idle) socket.destroy();
});

test('a server that runs elsewhere than its cluster says has a page of its own there', async () => {
  const [admin] = await freeAddresses(1);
  await counters.start('S1', { admin: admin! });
  expect((await fetch(`http://${admin}/metrics`)).status).toBe(200);
  await expect(get('/metrics')).rejects.toThrow();
});

async function untilReadyz(status: number, text: string): Promise<void> {
  const response = await until(async () => {
    const response = await get('/readyz');
    return (await response.text()) === text && response;
  }, `/readyz answers ${text}`);
  expect(response.status).toBe(status);
}

test('/readyz follows the majority, also if a peer only falls silent, while /health and /livez stay 200', async () => {
  await counters.close();
  counters = await Counters.make(2, { admin: true });
  const { members } = (await counters.start('S1')).counter.instruments;
  await untilReadyz(503, 'not ready: no majority\nS2: connection refused\n');
  expect(members.allSpeak(6)).toBe(false);
  const { counter } = await counters.start('S2');
  await untilReadyz(200, 'ready\n');
  expect([members.allSpeak(7), members.allSpeak(1000)]).toEqual([true, false]);
  counter.instruments.silence.set({ key: undefined, phase: undefined, afterMs: 0 });
  await untilReadyz(503, 'not ready: no majority\nS2: it is connected, but silent\n');
  expect([(await get('/health')).status, (await get('/livez')).status]).toEqual([200, 200]);
  expect((await (await get('/metrics')).text()).split('\n')).toEqual(
    expect.arrayContaining([
      'synod_has_majority{server="S1"} 0',
      'synod_link_up{peer="S2",server="S1"} 1',
      'synod_peer_responding{peer="S2",server="S1"} 0',
    ]),
  );
}, 30_000);

test('/readyz gives the reason of the application, and is 503 once the server stops', async () => {
  let progress = (): Progress | Promise<Progress> => ({ problem: 'far behind' });
  const { counter } = await counters.start('S1', {}, (it) => Object.assign(it, { progress: () => progress() }));
  await untilReadyz(503, 'not ready: far behind\n');
  let answer!: (progress: Progress) => void;
  progress = () => new Promise((resolve) => (answer = resolve));
  await untilReadyz(503, 'not ready: S1 is stalled: its disk or its event loop did not respond within 2 s\n');
  answer({});
  counter.door.close();
  await untilReadyz(503, 'not ready: S1 is stopping\n');
  expect((await get('/livez')).status).toBe(200);
}, 30_000);

test("etcd's probes can be pointed at the admin address", async () => {
  let progress: Progress = { hasMajority: true };
  let isReady = true;
  await counters.start('S1', {}, (counter) => {
    counter.ready = () => Promise.resolve(isReady);
    Object.assign(counter, { progress: () => Promise.resolve(progress) });
  });
  const live = ['/livez/serializable_read', '/health?serializable=true', '/readyz/data_corruption'];
  const stale = ['/readyz/serializable_read', '/readyz?exclude=linearizable_read'];
  const paths = [...live, ...stale, '/readyz/linearizable_read', '/readyz/non_learner'];
  const failing = async () => {
    const responses = await Promise.all(paths.map((path) => get(path)));
    return paths.filter((_, i) => responses[i]!.status !== 200);
  };
  expect(await failing()).toEqual([]);
  progress = { hasMajority: true, isLearner: true };
  expect(await failing()).toEqual(['/readyz/non_learner']);
  progress = { hasMajority: false };
  expect(await failing()).toEqual(['/readyz/linearizable_read']);
  isReady = false;
  expect(await failing()).toEqual([...stale, '/readyz/linearizable_read']);
});
