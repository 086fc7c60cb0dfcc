import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, lstatSync, renameSync, statSync, symlinkSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses, loadCluster } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { startPaxosServer } from '@synod/paxos-server';
import { runMain } from '../test/run-main.js';
import { Workbench } from '../test/workbench.js';

const bin = fileURLToPath(new URL('../bin/synod.js', import.meta.url));
let bench: Workbench;
beforeEach(async () => {
  bench = await Workbench.make();
});
afterEach(() => bench.close());

const at = (name: string) => join(bench.folder, name);

/** Runs a ledger of one server during `use`. Its data stays in `S1`, and a backup in `backup`. */
async function withLedger(use: (address: string) => Promise<void> = async () => {}) {
  const [address] = (await freeAddresses(1)) as [string];
  await bench.write('cluster.yaml', JSON.stringify({ cluster: 'c', servers: [{ id: 'S1', address }] }));
  const cluster = await loadCluster(at('cluster.yaml'));
  const server = await startPaxosServer({ cluster, id: 'S1', dataDirectory: at('S1') });
  try {
    await until(async () => (await runMain('backup', '--connect', address, '--out', at('backup'))).code === 0);
    await use(address);
  } finally {
    await server.stop();
  }
}

test.each(['SIGINT', 'SIGTERM', 'SIGHUP'] as const)('%s during a backup leaves only the old one', async (signal) => {
  const silent = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  try {
    await once(silent, 'listening');
    await bench.write('backup', 'old');
    const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const synod = bench.start('backup', '--connect', address, '--out', 'backup', '--timeout', '600');
    await once(silent, 'connection');
    expect(bench.files()).toHaveLength(2);
    expect(await synod.kill(signal)).toEqual({ code: null, signal });
    expect([bench.files(), bench.read('backup')]).toEqual([['backup'], 'old']);
  } finally {
    silent.close();
  }
});

test('a backup to standard output holds nothing else, and its report goes to stderr', () =>
  withLedger(async (address) => {
    symlinkSync('/dev/fd/1', at('stdout'));
    const line = '"$@" --out stdout 2>report | cat >piped';
    const args = [process.execPath, bin, 'backup', '--connect', address];
    await promisify(execFile)('sh', ['-c', line, 'sh', ...args], { cwd: bench.folder });
    expect(bench.read('report')).toMatch(/^wrote backup/);
    expect(await runMain('verify', at('piped'))).toMatchObject({ code: 0 });
  }));

test('a signal during a recovery removes the copies of the stores', async () => {
  await withLedger();
  // The recovery copies the store, and then waits for its configuration.
  execFileSync('mkfifo', [at('pipe')]);
  const before = bench.files();
  const synod = bench.start('recover', 'S1', '--config', 'pipe', '--out', 'new', '--yes');
  await until(() => bench.files().length > before.length);
  expect(await synod.kill('SIGTERM')).toEqual({ code: null, signal: 'SIGTERM' });
  expect(bench.files()).toEqual(before);
});

test('a signal during a restore or a recovery removes the new directories', async () => {
  await withLedger();
  // Each command signals itself as it renames its first store.
  await bench.write(
    'signal.cjs',
    `
    const fs = require('node:fs');
    const { renameSync } = fs;
    fs.renameSync = (...args) => (process.kill(process.pid, 'SIGTERM'), renameSync(...args));
    require('node:module').syncBuiltinESMExports();
  `,
  );
  const before = bench.files();
  const options = { cwd: bench.folder, env: { ...process.env, TMPDIR: bench.folder } };
  for (const command of ['restore backup --id S1 --data', 'recover S1 --yes --out']) {
    const args = ['--require=./signal.cjs', bin, ...command.split(' '), 'new/deep', '--config=cluster.yaml'];
    await expect(promisify(execFile)(process.execPath, args, options)).rejects.toMatchObject({ signal: 'SIGTERM' });
    expect(bench.files()).toEqual(before);
  }
});

test('certificates that cannot all be written leave nothing, and a renewal keeps a link and a mode', async () => {
  symlinkSync('absent/cluster.yaml', at('cluster.yaml'));
  expect(await runMain('init', bench.folder)).toMatchObject({ code: 1 });
  expect(bench.files()).toEqual(['cluster.yaml']);

  await runMain('certs', '--out', at('certs'), 'S1');
  renameSync(at('certs/S1.pem'), at('S1.pem'));
  symlinkSync('../S1.pem', at('certs/S1.pem'));
  chmodSync(at('S1.pem'), 0o640);
  const old = bench.read('S1.pem');
  expect(await runMain('certs', '--out', at('certs'), '--renew', 'S1')).toMatchObject({ code: 0 });
  expect(bench.read('S1.pem')).not.toBe(old);
  expect([lstatSync(at('certs/S1.pem')).isSymbolicLink(), statSync(at('S1.pem')).mode & 0o777]).toEqual([true, 0o640]);
});

test('a schedule goes through a pipe', async () => {
  execFileSync('mkfifo', [at('pipe')]);
  const [schedule, ran] = await Promise.all([
    readFile(at('pipe'), 'utf8'),
    bench.run('simulate', 'register', '--seeds', '1', '--trace', 'pipe'),
  ]);
  expect(ran.code).toBe(0);
  expect(JSON.parse(schedule)).toMatchObject({ seed: 1 });
  expect(bench.files()).toEqual(['pipe']);
});

test('a signal while a benchmark measures the disk leaves no directory', async () => {
  const synod = bench.start('bench', 'ledger');
  await until(() => bench.files().length > 0);
  expect(await synod.kill('SIGTERM')).toEqual({ code: 1, signal: null });
  expect(synod.stderr).toMatch(/synod: terminated by SIGTERM\n$/);
  expect(bench.files()).toEqual([]);
});
