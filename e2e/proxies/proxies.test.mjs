// The client's workload on Synod and on etcd: directly, behind proxies, and with members that are far apart.
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';
import { debianPackages, unpack } from '../support/debian.mjs';
import { Deployment } from '../proxies/deployment.mjs';
import { repository } from '../../tools/build/shipped.mjs';

const timeoutMs = 5 * 60_000;
const hasEtcd = spawnSync('etcd', ['--version']).status === 0;
const nginxPackages = debianPackages(['nginx']);
const haproxyPackages = debianPackages(['haproxy']);
const downloads = mkdtempSync(join(tmpdir(), 'synod-proxy-programs-'));
/** @type {import('@synod/kv').Kv[]} */
const clients = [];
/** @type {Deployment} */
let deployment;

beforeEach(() => {
  deployment = new Deployment();
});
afterEach(async () => {
  await Promise.all(clients.splice(0).map((client) => client.close()));
  await deployment.close();
}, timeoutMs);
afterAll(() => rmSync(downloads, { recursive: true }));

/**
 * Unpacks a proxy at its first use, and returns the path of its program.
 *
 * @param {string} name
 * @param {string[] | undefined} packages
 */
function programOf(name, packages = []) {
  const root = join(downloads, name);
  if (!existsSync(root)) unpack(packages, root);
  return join(root, 'usr', 'sbin', name);
}

/** @param {string} endpoints */
async function connect(endpoints) {
  const client = await openKv({ endpoints, timeoutMs: 60_000 });
  clients.push(client);
  return client;
}

/** A client that increments one key, and counts what it was told. */
class Counter {
  succeeded = 0;
  unknown = 0;

  /**
   * @param {import('@synod/kv').Kv} kv
   * @param {string} key
   */
  constructor(kv, key) {
    this.kv = kv;
    this.key = key;
  }

  async increment() {
    try {
      await this.kv.increment(this.key, 1);
      this.succeeded++;
    } catch (error) {
      if (!(/** @type {{ definite?: boolean }} */ (error).definite)) this.unknown++;
    }
  }

  /** Checks that each increment has counted once if it succeeded, and at most once if its outcome is unknown. */
  async expectRightCount() {
    const stored = Number((await this.kv.get(this.key))?.value);
    expect(stored).toBeGreaterThanOrEqual(this.succeeded);
    expect(stored).toBeLessThanOrEqual(this.succeeded + this.unknown);
  }
}

/**
 * @param {string[]} endpoints
 * @param {{ seconds?: number, isOrdered: boolean }} options
 */
async function expectNoProblems(endpoints, { seconds = 25, isOrdered }) {
  const workload = join(repository, 'e2e', 'proxies', 'workload.mjs');
  const args = [workload, endpoints.join(), String(seconds), isOrdered ? 'ordered' : 'unordered'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: timeoutMs });
  expect({ problems: JSON.parse(stdout), crashed: deployment.crashed }).toEqual({ problems: [], crashed: [] });
}

/**
 * Kills the leader while it has increments that it cannot answer.
 *
 * @param {string} address of a proxy that prefers the leader
 * @param {string} victim the leader
 * @param {string[]} peers
 * @param {() => Promise<unknown>} [furtherCall] is made just before the kill, and its result is returned
 */
async function expectRightCountsAfterKill(address, victim, peers, furtherCall) {
  const quiet = new Counter(await connect(address), 'quiet');
  const keys = Array.from({ length: 8 }, (_, i) => `steady/${i}`);
  const steady = await Promise.all(keys.map(async (key) => new Counter(await connect(address), key)));
  for (let count = 0; count < 3; count++) await quiet.increment();
  let furtherResult;
  let isRunning = true;
  const loops = steady.map(async (counter) => {
    while (isRunning) await counter.increment();
  });
  try {
    await sleep(3_000); // the quiet caller's stream is retired after two seconds
    // While its peers are paused, the leader passes writes on, and cannot answer them.
    for (const peer of peers) deployment.signal(peer, 'SIGSTOP');
    loops.push(quiet.increment());
    furtherResult = furtherCall?.();
    await sleep(400);
    await deployment.kill(victim);
    for (const peer of peers) deployment.signal(peer, 'SIGCONT');
    const counts = steady.map(({ succeeded }) => succeeded);
    const haveResumed = () => steady.every(({ succeeded }, i) => succeeded > (counts[i] ?? 0) + 10);
    await until(haveResumed, 'increments succeed again', { timeoutMs: 120_000 });
  } finally {
    isRunning = false;
  }
  await Promise.all(loops);
  for (const counter of [quiet, ...steady]) await counter.expectRightCount();
  expect(deployment.crashed).toEqual([]);
  return furtherResult;
}

describe.each(/** @type {const} */ (['Synod', 'etcd']))('locks, watches and writes work on %s', (store) => {
  const hasStore = store === 'Synod' || hasEtcd;
  const isOrdered = store === 'Synod';

  (hasStore ? test : test.skip)(
    'directly',
    async () => expectNoProblems(await deployment.startStore(store, 0), { isOrdered }),
    timeoutMs,
  );

  (hasStore ? test : test.skip)(
    'through a follower, with 15 ms between the members',
    async () => expectNoProblems(await deployment.startStore(store, 15), { isOrdered }),
    timeoutMs,
  );

  // The test is skipped where the store is not installed or apt-get cannot fetch nginx.
  (hasStore && nginxPackages ? test : test.skip)(
    'through nginx, for longer than its timeouts of a minute (needs apt-get)',
    async () => {
      const nginx = programOf('nginx', nginxPackages);
      const address = await deployment.startNginx(nginx, await deployment.startStore(store, 0));
      await expectNoProblems([address], { seconds: 75, isOrdered });
    },
    timeoutMs,
  );

  (hasEtcd ? test : test.skip)(
    "through etcd's gRPC proxy (needs etcd)",
    async () => {
      const address = await deployment.startGrpcProxy(await deployment.startStore(store, 0));
      await expectNoProblems([address], { isOrdered: false });
    },
    timeoutMs,
  );
});

describe.each(/** @type {const} */ (['Synod', 'etcd']))('each write takes effect once on %s', (store) => {
  const hasStore = store === 'Synod' || hasEtcd;

  // The test is skipped where the store is not installed or apt-get cannot fetch nginx.
  (hasStore && nginxPackages ? test : test.skip)(
    'if 3,200 concurrent puts pass nginx, which ends a connection after 1,000 requests (needs apt-get)',
    async () => {
      const nginx = programOf('nginx', nginxPackages);
      const kv = await connect(await deployment.startNginx(nginx, await deployment.startStore(store, 0)));
      const before = await kv.put('first', '');
      const results = await Promise.allSettled(Array.from({ length: 3_200 }, (_, i) => kv.put(`key/${i}`, '')));
      expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
      expect(await kv.put('last', '')).toBe(before + 3_201);
    },
    timeoutMs,
  );

  // The test is skipped where the store is not installed or apt-get cannot fetch HAProxy.
  (hasStore && haproxyPackages ? test : test.skip).each(/** @type {const} */ (['http', 'tcp']))(
    'if a server behind HAProxy in mode %s is killed under increments (needs apt-get)',
    async (mode) => {
      const servers = await deployment.startStore(store, 0);
      const [victim = '', ...peers] = servers.toReversed();
      const address = await deployment.startHaproxy(programOf('haproxy', haproxyPackages), mode, [victim, ...peers]);
      await expectRightCountsAfterKill(address, victim, peers);
    },
    timeoutMs,
  );

  // The test is skipped where the store is not installed or apt-get cannot fetch nginx.
  (hasStore && nginxPackages ? test : test.skip)(
    'if a server is killed under increments, and nginx answers 404 because its error page is missing (needs apt-get)',
    async () => {
      const servers = await deployment.startStore(store, 0);
      const [victim = '', ...peers] = servers.toReversed();
      const upstream = [victim, ...peers.map((peer) => `${peer} backup`)];
      const errorPage = 'error_page 502 /50x.html; location = /50x.html { root missing; }';
      const address = await deployment.startNginx(programOf('nginx', nginxPackages), upstream, errorPage);
      const kv = await connect(address);
      await kv.get('large');
      // A stream that has begun is reset instead, so the 404 needs a write that is too large for a batch.
      const put = () => kv.put('large', 'x'.repeat(1_000_001)).catch((/** @type {unknown} */ error) => error);
      const error = await expectRightCountsAfterKill(address, victim, peers, put);
      expect(error).toMatchObject({ definite: false, message: expect.stringContaining('HTTP status code 404') });
      expect((await kv.get('large'))?.version ?? 0).toBeLessThanOrEqual(1);
    },
    timeoutMs,
  );
});

describe.each(/** @type {const} */ (['Synod', 'etcd']))('behind Traefik, on %s (needs micromamba)', (store) => {
  const hasStore = store === 'Synod' || hasEtcd;
  const startTraefik = async () =>
    deployment.startTraefik(join(condaPrograms('traefik'), 'traefik'), await deployment.startStore(store, 0));

  (hasStore && hasMicromamba ? test : test.skip)(
    'locks, watches and writes work',
    async () => {
      const { address } = await startTraefik();
      await expectNoProblems([address], { seconds: 10, isOrdered: store === 'Synod' });
    },
    timeoutMs,
  );

  (hasStore && hasMicromamba ? test : test.skip)(
    'a watch and a read outlast restarts, and each increment takes effect once',
    async () => {
      const traefik = await startTraefik();
      const kv = await connect(traefik.address);
      const counter = new Counter(kv, 'counter');
      const watch = kv.watch('watched');
      for (const value of ['first', 'second', 'third']) {
        const event = watch.next();
        await counter.increment();
        await traefik.restart();
        const calls = Promise.all([kv.get('counter'), counter.increment()]);
        await sleep(1_000); // the outage, in which the client replaces its connection
        await traefik.loadRoutes();
        await calls;
        await kv.put('watched', value);
        expect((await event).value?.entry?.value).toBe(value);
      }
      await counter.expectRightCount();
      expect(deployment.crashed).toEqual([]);
    },
    timeoutMs,
  );
});
