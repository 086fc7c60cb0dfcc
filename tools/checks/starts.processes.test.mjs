// The time of a start is mostly the loading of files, so these tests bound their number. Before you raise a bound, look for
// an import of a wide entry point. Loading later is no way out: a deploy may replace node_modules under a running process.
// The only late imports are those of a takeover, a backup, a scrape of the metrics, gRPC's reflection, and
// gRPC in a shared store, which comes after two seconds at the latest.
import { execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv, runOnce } from '@synod/kv';
import { repository, shippedWorkspaces } from '../build/shipped.mjs';

jest.setTimeout(60_000);

const reporter = new URL('report-loads.mjs', import.meta.url).href;
let directory = '';
/** @type {import('@synod/kv').FullKv | undefined} */
let owner;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'synod-starts-'));
});

afterEach(async () => {
  await owner?.close();
  owner = undefined;
  rmSync(directory, { recursive: true });
});

/** @param {string[]} args */
async function linesOfNode(...args) {
  const { stdout } = await promisify(execFile)(process.execPath, ['--import', reporter, ...args], { cwd: repository });
  return stdout.trim().split('\n');
}

/** Runs a script that uses a shared store. Returns the files that it had loaded after `openKv`, and at its exit. */
async function loadsOfScript() {
  const script = `
    import { loadedFiles } from '${reporter}';
    import { backgroundClock } from '@synod/kernel/internal/system-clock';
    import { defineJob, openKv, runOnce, scheduleJob } from '@synod/kv';
    // On a slow machine, the script could last until the timer that loads gRPC.
    backgroundClock.at = () => () => {};
    const kv = await openKv({ dataDirectory: ${JSON.stringify(directory)}, shared: true });
    console.log(JSON.stringify(loadedFiles()));
    await kv.put('key', 'value');
    await kv.lock('lock', () => kv.get('key'));
    await runOnce(kv, 'once', () => 1);
    scheduleJob(kv, 'yearly', '0 0 1 1 *', () => 1);
    await defineJob(kv, 'job', () => 1).run('first');
    await kv.close();`;
  const lines = await linesOfNode('--input-type=module', '-e', script);
  const [atOpen, atExit] = lines.map((line) => JSON.parse(line));
  return { atOpen, atExit };
}

/**
 * @param {string[]} files
 * @param {number} bound
 */
function expectAtMost(files, bound) {
  expect(files).toContainEqual(expect.stringContaining('/kernel/dist/index.js'));
  expect(files.length).toBeLessThanOrEqual(bound);
}

test('the only process of a shared store loads few files, and none after it has opened', async () => {
  const { atOpen, atExit } = await loadsOfScript();
  expectAtMost(atOpen, 200);
  // This CommonJS module shows that the list would have those of grpc-js.
  expect(atOpen).toContainEqual(expect.stringContaining('/classic-level/index.js'));
  expect(atOpen).not.toContainEqual(expect.stringContaining('/grpc-js/'));
  expect(atExit).toEqual(atOpen);
});

test('a worker beside an owner loads few files, and none after it has opened', async () => {
  owner = await openKv({ dataDirectory: directory, shared: true });
  const { atOpen, atExit } = await loadsOfScript();
  expectAtMost(atOpen, 85);
  expect(atOpen).not.toContainEqual(expect.stringContaining('/grpc-js/'));
  expect(atExit).toEqual(atOpen);
});

test('a shared store that stays open loads both ends of gRPC by itself, before a deploy can remove them', async () => {
  const script = `
    import { setTimeout } from 'node:timers/promises';
    import { loadedFiles } from '${reporter}';
    import { openKv } from '@synod/kv';
    const kv = await openKv({ dataDirectory: ${JSON.stringify(directory)}, shared: true });
    const hasLoaded = (name) => loadedFiles().some((file) => file.includes(name));
    while (!hasLoaded('/grpc-transport.js') || !hasLoaded('/gateway')) await setTimeout(100);
    await kv.close();`;
  const lines = await linesOfNode('--input-type=module', '-e', script);
  expect(JSON.parse(lines.at(-1) ?? '')).toContainEqual(expect.stringContaining('/grpc-js/build/src/index.js'));
});

test('`synod kv jobs` loads few files', async () => {
  owner = await openKv({ dataDirectory: directory, shared: true });
  await runOnce(owner, 'once', () => 1);
  const lines = await linesOfNode('bin/synod.js', 'kv', 'jobs', '--data', directory);
  expectAtMost(JSON.parse(lines.at(-1) ?? ''), 210);
});

test('a ledger server loads few files, and none after it is ready', async () => {
  const [address, admin] = await freeAddresses(2);
  const config = join(directory, 'cluster.yaml');
  writeFileSync(config, JSON.stringify({ cluster: 'bank', servers: [{ id: 'S1', address, admin }] }));
  const server = fork(
    join(repository, 'bin/synod-paxos-server.js'),
    ['--config', config, '--id', 'S1', '--data', join(directory, 'S1')],
    { execArgv: ['--import', reporter], silent: true },
  );
  const exited = once(server, 'exit');
  let log = '';
  server.stdout?.on('data', (chunk) => (log += chunk));
  const loadedFiles = async () => {
    server.send('report');
    const [files] = await once(server, 'message');
    return files;
  };
  try {
    await until(() => log.includes('server-ready') && log.includes('server-started'));
    const whenReady = await loadedFiles();
    expectAtMost(whenReady, 405);
    await linesOfNode('bin/synod.js', 'account', 'balance', 'S1', '--config', config);
    expect(await loadedFiles()).toEqual(whenReady);
  } finally {
    server.kill();
    await exited;
  }
});

test('libraries and servers have no `import()` but the known ones', () => {
  const imported = new Set();
  for (const { folder, manifest } of shippedWorkspaces()) {
    if (['@synod/cli', '@synod/tui'].includes(manifest.name)) continue;
    for (const file of readdirSync(join(folder, 'src'), { recursive: true, encoding: 'utf8' })) {
      if (!file.endsWith('.ts') || file.endsWith('.test.ts')) continue;
      const source = readFileSync(join(folder, 'src', file), 'utf8');
      for (const [, name] of source.matchAll(/\bimport\(\s*'[./]*([^']+)/g)) imported.add(name);
    }
  }
  const ofStart = [
    '@synod/server/internal/shared-directory',
    'shared/open-shared.js',
    'shared/attach.js',
    'server/own-backup.js',
    'client/remote/port-backend.js',
  ];
  const ofGrpc = ['grpc-modules.js', 'client/remote/grpc-transport.js'];
  const ofStartOrTakeover = [
    'server/start-node.js',
    'owner-sockets.js',
    '@bufbuild/protobuf/wkt',
    'gateway/gateway.js',
    'classic-level',
    'fs-native-extensions',
  ];
  const late = ['save-backup.js', 'download.js', '@prometheus-io/client', '@grpc/reflection', 'gen/descriptors.js'];
  expect(imported).toEqual(new Set([...ofStart, ...ofStartOrTakeover, ...ofGrpc, ...late]));
});
