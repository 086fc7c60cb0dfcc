// The tarball in a real Next.js app, whose only setting for Synod is `serverExternalPackages`. The app is toolchains/next.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { freePorts } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { installTimeoutMs, npmInstall, packRoot, run, scratch } from '../support/installed-package.mjs';

jest.setTimeout(installTimeoutMs);

const template = join(repository, 'e2e', 'next', 'project');
const next = 'node_modules/next/dist/bin/next';
const env = {
  NEXT_TELEMETRY_DISABLED: '1',
  NODE_OPTIONS: `--require ${JSON.stringify(join(template, 'offline.cjs'))}`,
};
const newFolder = () => mkdtempSync(join(scratch, 'folder-'));

let project;
const stops = [];

beforeAll(async () => {
  project = await npmInstall([packRoot(), 'next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1']);
  cpSync(template, project, { recursive: true });
});

afterEach(() => Promise.all(stops.splice(0).map((stop) => stop())));

test('`next dev` runs a job once for two routes', async () => {
  const args = [next, 'dev', '--hostname', '127.0.0.1'];
  const server = await serve(project, args, { DATA: newFolder(), NODE_ENV: 'development' });
  expect(await server.json('/job?id=1')).toEqual({ ran: true });
  expect(await server.json('/other?id=1')).toEqual({ ran: false });
});

describe.each(['--turbopack', '--webpack'])('a standalone build with %s', (bundler) => {
  let release;
  beforeAll(async () => {
    await run(process.execPath, [next, 'build', bundler], project, { ...env, NODE_ENV: 'production' });
    // Inside the project, the build would find what it lacks in the project's node_modules.
    release = join(newFolder(), 'release');
    renameSync(join(project, '.next', 'standalone'), release);
  });

  test('runs a job once for two servers that share a store', async () => {
    const DATA = newFolder();
    const [first, second] = await Promise.all([1, 2].map(() => serve(release, ['server.js'], { DATA })));
    expect(await first.json('/job?id=1')).toEqual({ ran: true });
    expect(await first.json('/other?id=1')).toEqual({ ran: false });
    expect(await second.json('/job?id=1')).toEqual({ ran: false });
    await first.stop();
    expect(await second.json('/job?id=2')).toEqual({ ran: true });
    expect(first.output() + second.output()).not.toContain('SYNOD_WEAK_LOCK');
  });

  /** Serves a copy of the build that lacks the binaries of an addon. */
  function serveWithout(/** @type {string} */ addon) {
    const broken = join(newFolder(), 'release');
    cpSync(release, broken, { recursive: true, verbatimSymlinks: true });
    const binaries = readdirSync(broken, { recursive: true }).filter((path) => path.endsWith(`${addon}/prebuilds`));
    for (const path of binaries) rmSync(join(broken, path), { recursive: true });
    return serve(broken, ['server.js'], { DATA: newFolder() });
  }

  test('names classic-level if its binary is missing', async () => {
    const server = await serveWithout('classic-level');
    expect((await server.get('/job?id=1')).status).toBe(500);
    await until(() => server.output().includes('the native addon classic-level is missing'));
  });

  test('names fs-native-extensions if its binary is missing, and on Linux runs the job without it', async () => {
    const server = await serveWithout('fs-native-extensions');
    expect((await server.get('/job?id=1')).status).toBe(process.platform === 'linux' ? 200 : 500);
    await until(() => server.output().includes('the native addon fs-native-extensions is'));
  });
});

/** Starts a server of Next.js on a free port. It has a process group of its own, because `next dev` starts children. */
async function serve(cwd, args, more) {
  const [port] = await freePorts(1);
  const place = { PORT: String(port), HOSTNAME: '127.0.0.1' };
  const options = { cwd, env: { ...process.env, ...env, ...place, ...more }, detached: true };
  const child = spawn(process.execPath, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  const closed = once(child, 'close');
  const isRunning = () => child.exitCode === null && child.signalCode === null;
  const stop = async () => {
    if (isRunning()) process.kill(-child.pid, 'SIGKILL');
    await closed;
  };
  stops.push(stop);
  await until(() => output.includes('Ready') || !isRunning());
  expect(output).toContain('Ready');
  const get = (path) => fetch(`http://127.0.0.1:${port}${path}`, { headers: { connection: 'close' } });
  const json = async (path) => {
    const response = await get(path);
    if (!response.ok) throw new Error(`${path} has the status ${response.status}:\n${output}`);
    return response.json();
  };
  return { get, json, stop, output: () => output };
}
