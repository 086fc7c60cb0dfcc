// Follows the tutorial "Run a job once" from the tarball, with real pm2 and node-cron.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { runsOf } from '@synod/kv/internal/job-history';
import { installTimeoutMs, npmInstall, packRelease, packRoot, run, scratch } from '../support/installed-package.mjs';
import { repository } from '../../tools/build/shipped.mjs';
import { buildRelease } from '../releases/build.mjs';

jest.setTimeout(installTimeoutMs);

const tutorial = 'docs/start/run-a-job-once.md';
const blocks = (language, file = join(repository, tutorial)) =>
  [...readFileSync(file, 'utf8').matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'gms'))].map(
    ([, code]) => code,
  );
const [storeOfOneHost, jobs, storeOfHosts] = blocks('js');
const [startWorkers, reload, killOwner, check] = blocks('sh');

const [scheduleCall] = /^scheduleJob.*/m.exec(jobs);

const printVersion = `
  import { createRequire } from 'node:module';
  const { version } = createRequire(import.meta.url)('synod/package.json');
  console.log('process', String(process.pid), 'runs Synod', version);`;

let project;
const cleanups = [];

beforeAll(async () => {
  project = await npmInstall([packRoot(), 'pm2@7.0.4', 'node-cron@4.6.2']);
});

afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

test('four workers record every tick once through a silent reload and a kill of the owner, and none crashes', async () => {
  const { shell, logs, home, folder } = await underPm2('workers', jobs);
  const output = () => logs('-out');
  const owners = () => ownersOf(folder);

  await moreTicks(output);
  const [first] = owners();
  await shell(reload);
  await moreTicks(output);
  await untilDropsAreReported(output);
  expect(logs('-error')).toBe('');
  const killed = owners().at(-1);
  await shell(killOwner);
  await moreTicks(output);
  expect(new Set([first, killed, owners().at(-1)]).size).toBe(3);
  const kv = await share(folder);
  await untilNoDropIsPending(kv, output);
  await expectDoneOnce(kv, ticksUpToNow(output(), logs('-error')), output, killed);
  await until(async () => /invoices +\S+Z +done /.test(await shell(check)), 'the backlog of the kill has shrunk');

  const workers = JSON.parse(await shell('npx pm2 jlist'));
  expect(workers.map((worker) => worker.pm2_env.restart_time).sort()).toEqual([1, 1, 1, 2]);
  const exits = readFileSync(join(home, 'pm2.log'), 'utf8').match(/exited with code .*/g);
  const orderly = 'exited with code [0] via signal [SIGINT]';
  expect(exits).toEqual([...Array(4).fill(orderly), 'exited with code [0] via signal [SIGKILL]']);
  expect(logs('-error')).not.toMatch(/has failed|Error/);
});

test('no call of two busy workers fails in ten reloads', async () => {
  const program = `
    import { setImmediate } from 'node:timers/promises';
    import { openStore } from './store.mjs';
    let isStopping = false;
    process.on('SIGINT', () => (isStopping = true));
    const kv = await openStore();
    process.send('ready');
    while (!isStopping) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400);
      console.log('counted', await kv.increment('counter'));
      await setImmediate();
    }
    await kv.close();
    process.exit();`;
  const { shell, logs, folder } = await underPm2(
    'busy',
    program,
    startWorkers.replace('--instances 4', '--instances 2'),
  );
  const counts = () => logs('-out').match(/(?<=counted )\d+/g) ?? [];
  for (let round = 0; round < 10; round++) {
    const before = counts().length;
    await until(() => counts().length > before + 1, 'the workers count');
    await shell(reload);
  }
  await shell('npx pm2 stop all');
  expect(logs('-error')).not.toMatch(/Error/);
  expect(ownersOf(folder).length).toBeGreaterThanOrEqual(10);
  const kv = await share(folder);
  expect(counts()).toHaveLength(Number((await kv.get('counter')).value));
});

test('four workers that keep node-cron go from 0.5.0 to today and back, and every tick runs once', async () => {
  const released = await npmInstall([packRelease(buildRelease('08a39da3'))]);
  const [nodeCron] = blocks('js', join(repository, 'docs/guides/other-schedulers.md'));
  const reportsVersion = replaced(
    jobs,
    ["import { scheduleJob } from 'synod/kv';", ''],
    [scheduleCall, nodeCron],
    ['await kv.close(', 'await schedule.stop();\nawait kv.close('],
    ['const kv =', `${printVersion}\nconst kv =`],
  );
  useSynodOf(released, deploy('rollback', storeOfOneHost));
  const { shell, logs, home, folder } = await underPm2('rollback', reportsVersion);
  const output = () => logs('-out');

  /** The version of Synod in each worker, and in the process that runs the store. */
  async function versions() {
    const workers = JSON.parse(await shell('npx pm2 jlist')).map(({ pid }) => pid);
    const owner = ownersOf(folder).at(-1);
    return [...workers, owner].map((pid) => output().match(`process ${pid} runs Synod (\\S+)`)?.[1]);
  }

  await moreTicks(output);
  expect(await versions()).toEqual(Array(5).fill('0.5.0'));
  for (const installation of [project, released]) {
    const { version } = JSON.parse(readFileSync(join(installation, 'node_modules/synod/package.json'), 'utf8'));
    useSynodOf(installation, folder);
    await shell(reload);
    await moreTicks(output);
    expect(await versions()).toEqual(Array(5).fill(version));
  }

  const ticks = ticksUpToNow(output(), logs('-error'));
  await expectDoneOnce(await share(folder), ticks, output);
  const sent = doneIn(output());
  expect(sent.slice(0, ticks.length)).toEqual(ticks);
  const exits = readFileSync(join(home, 'pm2.log'), 'utf8').match(/exited with code .*/g);
  expect(exits).toEqual(Array(8).fill('exited with code [0] via signal [SIGINT]'));
  expect(logs('-error')).not.toMatch(/has failed|Error/);
});

test('the tutorial of 0.6.0 is reloaded to scheduleJob, stopped over some ticks, and rolled back', async () => {
  const checkout = buildRelease('732965d9');
  const released = await npmInstall([packRelease(checkout)]);
  const [, releasedJobs] = blocks('js', join(checkout, tutorial));
  useSynodOf(released, deploy('schedule', storeOfOneHost));
  const { shell, logs, home, folder } = await underPm2('schedule', releasedJobs);
  const output = () => logs('-out');

  async function untilNewTick() {
    const now = new Date().toISOString();
    await until(() => doneIn(output()).at(-1) > now, 'a new tick is done');
  }

  async function reloadTo(installation, program) {
    useSynodOf(installation, folder);
    writeFileSync(join(folder, 'jobs.mjs'), program);
    await shell(reload);
    await untilNewTick();
  }

  await untilNewTick();
  // A worker starts just after a tick, so that none falls between its line and its schedule.
  const printStart = `
    while (Date.now() % 1_000 > 200) await sleep(10);
    console.log('scheduled at', new Date().toISOString());`;
  await reloadTo(project, replaced(jobs, [scheduleCall, `${printStart}\n${scheduleCall}`]));
  expect(droppedIn(logs('-error'))).toEqual([]);

  await shell('npx pm2 stop jobs');
  const stoppedAt = Date.now();
  await sleep(4_000); // the ticks to miss
  // One worker starts first, so that it is clear which tick is the latest missed one.
  const [first, ...others] = JSON.parse(await shell('npx pm2 jlist')).map((worker) => worker.pm_id);
  await shell(`npx pm2 restart ${first}`);
  await untilNewTick();
  await shell(`npx pm2 restart ${others.join(' ')}`);
  await untilDropsAreReported(output);
  await reloadTo(released, releasedJobs);

  // One warning names the ticks of the stop, except for the latest, which no worker was there to see either.
  const [dropped, ...further] = droppedIn(logs('-error'));
  expect(further).toEqual([]);
  const caughtUp = dropped.last + 1_000;
  const starts = output()
    .match(/(?<=scheduled at )\S+/g)
    .map(Date.parse);
  const sent = doneIn(output());
  const firstStart = Math.min(...starts.filter((time) => time > stoppedAt));
  const sentOfStop = sent.map(Date.parse).filter((time) => time > stoppedAt && time <= firstStart);
  expect(sentOfStop).toEqual([caughtUp]);

  const ticks = ticksUpToNow(output(), logs('-error'));
  await expectDoneOnce(await share(folder), ticks, output);
  expect(doneIn(output()).slice(0, ticks.length)).toEqual(ticks);
  const exits = readFileSync(join(home, 'pm2.log'), 'utf8').match(/exited with code .*/g);
  expect(exits).toEqual(Array(12).fill('exited with code [0] via signal [SIGINT]'));
  expect(logs('-error')).not.toMatch(/has failed|Error/);
});

test('a run that outlasts the grace period of every old worker is finished by a new one', async () => {
  const withoutTicks = replaced(jobs, ["'* * * * * *'", "'0 0 29 2 *'"]);
  const endless = replaced(withoutTicks, ['sleep(500,', 'sleep(600_000,'], ['graceMs: 10_000', 'graceMs: 1_000']);
  const oneTick = replaced(endless, ['3600 });', "3600 }).run('monday').catch(() => {});"]);
  const { shell, logs, folder } = await underPm2('deploy', oneTick);
  await until(() => logs('-out').includes('begins'), 'the run has begun');
  const old = JSON.parse(await shell('npx pm2 jlist')).map(({ pid }) => pid);

  // The new release has a quick task, and asks for no run.
  writeFileSync(join(folder, 'jobs.mjs'), withoutTicks);
  await shell(reload);
  const { state, attempts } = await endOf(await share(folder), 'monday');
  const last = attempts.at(-1);
  expect([state, old.includes(last.pid)]).toEqual(['done', false]);
  expect(new Set(attempts.slice(0, -1).map(({ outcome }) => outcome))).toEqual(new Set(['interrupted']));
});

test('a tick that ends its process costs three of four workers at most, and later ticks run', async () => {
  const crash = "  if (id === 'bad') process.exit(1);\n  await sleep(500,";
  const program = replaced(
    jobs,
    ['  await sleep(500,', crash],
    ['3600 });', "3600, ttl: 3 }).run('bad').catch(() => {});"],
  );
  const { shell, logs, folder } = await underPm2('crash', program);
  const { state, attempts } = await endOf(await share(folder), 'bad');
  expect([state, attempts.map(({ outcome }) => outcome)]).toEqual(['failed', ['lost', 'lost', 'lost']]);
  await moreTicks(() => logs('-out'));
  const workers = JSON.parse(await shell('npx pm2 jlist'));
  expect(workers.reduce((sum, worker) => sum + worker.pm2_env.restart_time, 0)).toBe(3);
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
  const kv = await openKv({ ...place, dataDirectory: join(project, 'host1/invoices-data'), shared: true });
  cleanups.unshift(() => kv.close());
  await untilNoDropIsPending(kv, () => output);
  await expectDoneOnce(kv, [...ticksAlone, ...ticksUpToNow(output, errors)], () => output, hosts[0].pid);
  expect(errors).not.toMatch(/has failed|Error/);
});

/** Saves the tutorial's files in a folder of the project. */
function deploy(name, store, program = jobs) {
  const folder = join(project, name, 'app');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'store.mjs'), store);
  writeFileSync(join(folder, 'jobs.mjs'), program);
  return folder;
}

/** Starts the tutorial's workers with this program, under a pm2 of their own. */
async function underPm2(name, program, start = startWorkers) {
  const folder = deploy(name, storeOfOneHost, program);
  const home = join(scratch, `pm2-${name}`);
  // The last two keep pm2 from asking its makers for a newer version.
  const env = { PM2_HOME: home, PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true' };
  const shell = (command) => run('sh', ['-c', command], folder, env);
  const logs = (stream) =>
    readdirSync(join(home, 'logs'))
      .filter((file) => file.includes(stream))
      .map((file) => readFileSync(join(home, 'logs', file), 'utf8'))
      .join('');
  cleanups.push(() => shell('npx pm2 kill'));
  await shell(start);
  return { shell, logs, home, folder };
}

function replaced(program, ...pairs) {
  return pairs.reduce((text, [before, after]) => {
    expect(text).toContain(before);
    return text.replace(before, after);
  }, program);
}

function dataOf(folder) {
  return join(folder, '../invoices-data');
}

/** The ids of the processes that have run the store, in order. */
function ownersOf(folder) {
  return readFileSync(join(dataOf(folder), 'server.log'), 'utf8').match(/(?<=the process )\d+/g);
}

/** Makes the workers that start from now on load the `synod` of another project. Those that run keep theirs. */
function useSynodOf(installation, folder) {
  const link = join(folder, 'node_modules/synod');
  mkdirSync(join(folder, 'node_modules'), { recursive: true });
  symlinkSync(join(installation, 'node_modules/synod'), `${link}.new`);
  renameSync(`${link}.new`, link);
}

async function share(folder) {
  const kv = await openKv({ dataDirectory: dataOf(folder), shared: true });
  cleanups.unshift(() => kv.close());
  return kv;
}

function endOf(kv, id) {
  const ended = async () => (await runsOf(kv, 'invoices', Infinity)).find((each) => each.id === id && each.endedAt);
  return until(ended, `the run ${id} has ended`);
}

function doneIn(output) {
  return (output.match(/\S+(?=: sent)/g) ?? []).sort();
}

async function moreTicks(output) {
  const before = doneIn(output()).length;
  await until(() => doneIn(output()).length >= before + 3, 'three more jobs are done');
}

/** A warning about dropped ticks comes when they are a minute old, and before any later tick is queued. */
async function untilDropsAreReported(output) {
  const due = new Date(Date.now() + 61_000).toISOString();
  await until(() => doneIn(output()).at(-1) > due, 'the tick of a minute later is done', { timeoutMs: 240_000 });
}

async function untilNoDropIsPending(kv, output) {
  const schedule = await kv.get('run-once/schedule/invoices');
  if (schedule.json().unreported) await untilDropsAreReported(output);
}

/** The job of every second from the first to the last that is done, unless the scheduler says that it has dropped it. */
function ticksUpToNow(output, errors) {
  const done = doneIn(output);
  const dropped = droppedIn(errors);
  const ticks = [];
  for (let time = Date.parse(done[0]); time <= Date.parse(done.at(-1)); time += 1000) {
    const date = new Date(time);
    const name = date.toISOString();
    const isDropped =
      errors.includes(`missed execution at ${date}`) ||
      dropped.some(({ first, last }) => first <= time && time <= last);
    if (output.includes(name) || !isDropped) ticks.push(name);
  }
  return ticks;
}

/** The ranges of ticks that `scheduleJob` has warned of. */
function droppedIn(errors) {
  const warnings = [...errors.matchAll(/dropped its missed (?:tick|ticks from) (\S+Z)(?: to (\S+Z))?/g)];
  return warnings.map(([, first, last = first]) => ({ first: Date.parse(first), last: Date.parse(last) }));
}

/** Only a run that the killed process has begun may begin again. */
async function expectDoneOnce(kv, ticks, output, killed) {
  for (const id of ticks) expect(await endOf(kv, id)).toMatchObject({ state: 'done' });
  const begun = [...output().matchAll(/(\S+): attempt \d+ begins in process (\d+)/g)];
  const bySurvivors = begun.filter(([, , pid]) => pid !== killed).map(([, id]) => id);
  expect(bySurvivors).toEqual([...new Set(bySurvivors)]);
}
