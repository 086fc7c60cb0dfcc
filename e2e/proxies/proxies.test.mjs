// The client's workload on Synod and on etcd: directly, behind proxies, and with members that are far apart.
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { debianPackages, unpack } from '../support/debian.mjs';
import { Deployment } from '../proxies/deployment.mjs';
import { repository } from '../../tools/build/shipped.mjs';

const timeoutMs = 5 * 60_000;
const hasEtcd = spawnSync('etcd', ['--version']).status === 0;
const nginxPackages = debianPackages(['nginx']);
const downloads = mkdtempSync(join(tmpdir(), 'synod-nginx-'));
/** @type {string | undefined} */
let nginx;
/** @type {Deployment} */
let deployment;

beforeEach(() => {
  deployment = new Deployment();
});
afterEach(() => deployment.close(), timeoutMs);
afterAll(() => rmSync(downloads, { recursive: true }));

function unpackNginx() {
  unpack(nginxPackages ?? [], join(downloads, 'root'));
  return join(downloads, 'root', 'usr', 'sbin', 'nginx');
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

  (hasStore && nginxPackages ? test : test.skip)(
    'through nginx, for longer than its timeouts of a minute (needs apt-get)',
    async () => {
      nginx ??= unpackNginx();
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
