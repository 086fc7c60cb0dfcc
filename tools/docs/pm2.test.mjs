// Follows the tutorial "Run a job once" from the tarball, with real pm2 and node-cron.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { installTimeoutMs, npmInstall, packRoot, run, scratch } from '../install/installed-package.mjs';
import { repository } from '../build/shipped.mjs';

jest.setTimeout(installTimeoutMs);

const page = readFileSync(join(repository, 'docs/start/run-a-job-once.md'), 'utf8');
const blocks = (language) =>
  [...page.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'gms'))].map(([, code]) => code);
const [storeOfOneHost, jobs, storeOfHosts] = blocks('js');
const [startWorkers, reload, killOwner] = blocks('sh');
const recordPrefix = 'run-once/done/';

let project;
const cleanups = [];

beforeAll(async () => {
  project = await npmInstall([await packRoot(), 'pm2@7.0.4', 'node-cron@4.6.2']);
});

afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

test('four workers record every tick once through a reload and a kill of the owner, and none crashes', async () => {
  const folder = deploy('workers', storeOfOneHost);
  const home = join(scratch, 'pm2');
  // The last two keep pm2 from asking its makers for a newer version.
  const env = { PM2_HOME: home, PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true' };
  const shell = (command) => run('sh', ['-c', command], folder, env);
  const logs = (stream) =>
    readdirSync(join(home, 'logs'))
      .filter((file) => file.includes(stream))
      .map((file) => readFileSync(join(home, 'logs', file), 'utf8'))
      .join('');
  const output = () => logs('-out');
  const owners = () => readFileSync(join(folder, 'data/server.log'), 'utf8').match(/(?<=the process )\d+/g);
  cleanups.push(() => shell('npx pm2 kill'));

  await shell(startWorkers);
  await moreTicks(output);
  const [first] = owners();
  await shell(reload);
  await moreTicks(output);
  const killed = owners().at(-1);
  await shell(killOwner);
  await moreTicks(output);
  expect(new Set([first, killed, owners().at(-1)]).size).toBe(3);
  const ticks = ticksUpToNow(output(), logs('-error'));
  const kv = await openKv({ dataDirectory: join(folder, 'data'), shared: true });
  cleanups.push(() => kv.close());
  await expectRecordedOnce(kv, ticks, output, killed);

  const workers = JSON.parse(await shell('npx pm2 jlist'));
  expect(workers.map((worker) => worker.pm2_env.restart_time).sort()).toEqual([1, 1, 1, 2]);
  const exits = readFileSync(join(home, 'pm2.log'), 'utf8').match(/exited with code .*/g);
  const orderly = 'exited with code [0] via signal [SIGINT]';
  expect(exits).toEqual([...Array(4).fill(orderly), 'exited with code [0] via signal [SIGKILL]']);
  expect(logs('-error')).not.toMatch(/has failed|Error/);
});

test('one process grows into three hosts, which keep its records and go on when it is killed', async () => {
  let output = '';
  let errors = '';
  const start = (folder, env) => {
    const child = spawn(process.execPath, ['jobs.mjs'], {
      cwd: folder,
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    });
    const closed = once(child, 'close');
    const stop = async (signal) => {
      child.kill(signal);
      return (await closed)[0];
    };
    child.stdout.on('data', (text) => (output += text));
    child.stderr.on('data', (text) => (errors += text));
    cleanups.push(() => stop('SIGKILL'));
    return { pid: String(child.pid), ready: once(child, 'message'), stop };
  };

  const alone = start(deploy('host0', storeOfOneHost));
  await moreTicks(() => output);
  expect(await alone.stop('SIGINT')).toBe(0);
  const withoutNumbers = (text) => text.replaceAll(/\d+/g, '0');
  expect(withoutNumbers(output)).toContain(withoutNumbers(blocks('text')[0]));
  const ticksAlone = doneIn(output);
  output = '';

  const addresses = await freeAddresses(3);
  const DISCOVER = addresses.join();
  const hosts = addresses.map((ADDRESS, i) => start(deploy(`host${i}`, storeOfHosts), { ADDRESS, DISCOVER }));
  await Promise.all(hosts.map(({ ready }) => ready));
  await moreTicks(() => output);
  await hosts[0].stop('SIGKILL');
  await moreTicks(() => output);
  const place = { cluster: 'invoices-production', address: addresses[1], discover: DISCOVER };
  const kv = await openKv({ ...place, dataDirectory: join(project, 'host1/data'), shared: true });
  cleanups.unshift(() => kv.close());
  await expectRecordedOnce(kv, [...ticksAlone, ...ticksUpToNow(output, errors)], () => output, hosts[0].pid);
  expect(errors).not.toMatch(/has failed|Error/);
});

/** Saves the tutorial's files in a folder of the project. */
function deploy(name, store) {
  const folder = join(project, name);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'store.mjs'), store);
  writeFileSync(join(folder, 'jobs.mjs'), jobs);
  return folder;
}

function doneIn(output) {
  return (output.match(/invoices-\S+(?= is done)/g) ?? []).sort();
}

async function moreTicks(output) {
  const before = doneIn(output()).length;
  await until(() => doneIn(output()).length >= before + 3, 'three more jobs are done');
}

/** The job of every second from the first to the last that is done, unless the scheduler says that it has not fired. */
function ticksUpToNow(output, errors) {
  const done = doneIn(output);
  const timeOf = (name) => Date.parse(name.replace('invoices-', ''));
  const ticks = [];
  for (let time = timeOf(done[0]); time <= timeOf(done.at(-1)); time += 1000) {
    const date = new Date(time);
    const name = `invoices-${date.toISOString()}`;
    if (output.includes(name) || !errors.includes(`missed execution at ${date}`)) ticks.push(name);
  }
  return ticks;
}

/** Only a job that the killed process has begun may begin again. */
async function expectRecordedOnce(kv, ticks, output, killed) {
  for (const name of ticks) {
    const record = await until(() => kv.get(recordPrefix + name), `${name} is recorded`);
    expect(record.version).toBe(1);
  }
  const begun = [...output().matchAll(/(\S+) begins in process (\d+)/g)];
  const bySurvivors = begun.filter(([, , pid]) => pid !== killed).map(([, name]) => name);
  expect(bySurvivors).toEqual([...new Set(bySurvivors)]);
  const done = doneIn(output());
  expect(done).toEqual([...new Set(done)]);
}
