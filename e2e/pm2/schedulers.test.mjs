// Runs the guide "Keeping your scheduler" on real schedulers: with late workers, through changes of the clocks, and with node-cron's coordinator.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { defineJob, openKv } from '@synod/kv';
import { installTimeoutMs, npmInstall, packRoot, run } from '../support/installed-package.mjs';
import { repository } from '../../tools/build/shipped.mjs';

jest.setTimeout(installTimeoutMs);

// The guide builds on the tutorial's files.
const paths = ['docs/start/run-a-job-once.md', 'docs/guides/other-schedulers.md'];
const page = paths.map((path) => readFileSync(join(repository, path), 'utf8')).join('');
const blocks = [...page.matchAll(/^```\w+\n(.*?)^```/gms)].map(([, code]) => code);
const blockWith = (text) => blocks.find((code) => code.includes(text));

// The page names faults of node-cron and @nestjs/schedule, so their versions are exact.
const schedulers = ['node-cron@4.6.2', '@nestjs/schedule@6.1.3', 'cron@4.4.2', 'croner@11'];
const nest = ['@nestjs/core@11', '@nestjs/common@11', 'reflect-metadata@0.2', 'rxjs@7'];
const tools = ['typescript@5', '@types/node@26', '@sinonjs/fake-timers@15'];

/** The options of a new NestJS project, and `strict`. */
const compilerOptions = {
  strict: true,
  module: 'nodenext',
  target: 'es2023',
  isolatedModules: true,
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
  skipLibCheck: true,
};

const nestMain = `
  import { Module } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  import { ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
  import { InvoicesService } from './invoices.service.js';

  @Module({ imports: [ScheduleModule.forRoot()], providers: [InvoicesService] })
  class AppModule {}

  async function main() {
    const app = await NestFactory.createApplicationContext(AppModule);
    app.enableShutdownHooks();
    const job = app.get(SchedulerRegistry).getCronJob('invoices');
    job.addCallback(() => console.log('fired ' + (Date.now() % 5_000) + ' ms late'));
  }
  void main();`;

let project;
let nestFolder;
const cleanups = [];

beforeAll(async () => {
  project = await npmInstall([packRoot(), ...schedulers, ...nest, ...tools]);
  nestFolder = await compileNest('commonjs');
});

afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

describe('the NestJS service', () => {
  test('passes tsc --strict as an ES module too', async () => {
    await expect(compileNest('module')).resolves.toBeDefined();
  });

  test('runs each tick once on two workers, of which one is late by seconds', async () => {
    const punctual = start(nestFolder, 'main.js');
    await until(() => sentBy(punctual).length > 0, 'the first worker runs the store');
    const late = start(nestFolder, 'main.js', busyAtEachTick({ periodMs: 5_000, lateMs: 2_000 }));
    await until(() => late.output.match(/fired [234]\d{3} ms late/g)?.length >= 2, 'two ticks have fired late');
    await moreTicks(1, punctual, late);

    punctual.child.kill('SIGTERM');
    await punctual.closed;
    await moreTicks(1, late);

    const sent = sentBy(punctual, late);
    expect(sent.filter((id) => Date.parse(id) % 5_000 !== 0)).toEqual([]);
    expect(sent).toEqual([...new Set(sent)]);
  });
});

describe.each(['node-cron', 'NestJS', 'cron', 'croner'])('the ids of %s', (scheduler) => {
  // croner wakes every 30 s. With a round delay, one of its late timers would fall exactly on the tick.
  const lateMs = 41_000;
  // The clocks change on the second of the three days, except in Kathmandu.
  const dailyJobs = [
    { zone: 'Europe/London', time: '00:30', days: ['2027-03-27', '2027-03-28', '2027-03-29'] },
    { zone: 'Europe/London', time: '00:30', days: ['2027-10-30', '2027-10-31', '2027-11-01'] },
    { zone: 'Europe/Berlin', time: '01:30', days: ['2027-03-27', '2027-03-28', '2027-03-29'] },
    { zone: 'Europe/Berlin', time: '01:30', days: ['2027-10-30', '2027-10-31', '2027-11-01'] },
    { zone: 'Australia/Lord_Howe', time: '06:00', days: ['2027-04-03', '2027-04-04', '2027-04-05'] },
    { zone: 'Australia/Lord_Howe', time: '06:00', days: ['2027-10-02', '2027-10-03', '2027-10-04'] },
    { zone: 'Pacific/Chatham', time: '06:00', days: ['2027-04-03', '2027-04-04', '2027-04-05'] },
    { zone: 'Pacific/Chatham', time: '06:00', days: ['2027-09-25', '2027-09-26', '2027-09-27'] },
    { zone: 'Asia/Kathmandu', time: '06:00', days: ['2027-03-27', '2027-03-28', '2027-03-29'] },
  ];

  test('name each day of a daily job once through both changes of the clocks, on a worker whose timers are 41 s late', async () => {
    const trials = dailyJobs.map(({ zone, time, days }) => {
      const [hour, minute] = time.split(':').map(Number);
      const from = Date.parse(`${days[0]}T${time}Z`) - 16 * 3_600_000;
      return { pattern: `0 ${minute} ${hour} * * *`, zone, from, hours: 72, lateMs };
    });
    const results = await simulate(scheduler, trials);

    for (const [i, { zone, time, days }] of dailyJobs.entries()) {
      const localTimes = results[i].map((id) => new Date(id).toLocaleString('sv', { timeZone: zone }));
      expect([zone, localTimes]).toEqual([zone, days.map((day) => `${day} ${time}:00`)]);
    }
  });

  test.each([
    ['skipped', '2027-03-28T00:10Z'],
    ['repeated', '2027-10-31T00:10Z'],
  ])('are the same on a punctual and a late worker, and all differ, around the %s hour', async (_, from) => {
    const trial = { pattern: '0 */30 * * * *', zone: 'Europe/Berlin', from: Date.parse(from), hours: 3 };
    const [punctual, late] = await simulate(scheduler, [trial, { ...trial, lateMs }]);

    // node-cron does not fire in the repeated hour, as the page says.
    const skipsAnHour = scheduler === 'node-cron' && from.startsWith('2027-10');
    const times = skipsAnHour
      ? ['00:30', '02:00', '02:30', '03:00']
      : ['00:30', '01:00', '01:30', '02:00', '02:30', '03:00'];
    expect(punctual).toEqual(times.map((time) => `${from.slice(0, 10)}T${time}:00.000Z`));
    expect(late).toEqual(punctual);
  });

  // Users of several schedulers have reported a job that ran at 08:44:59 and again at 08:45:00.
  test('do not change if timers fire early', async () => {
    const trial = { pattern: '0 45 8,13 * * *', zone: 'UTC', from: Date.parse('2027-01-04T08:00Z'), hours: 6 };
    const [ids] = await simulate(scheduler, [{ ...trial, lateMs: -900 }]);
    expect(ids).toEqual(['2027-01-04T08:45:00.000Z', '2027-01-04T13:45:00.000Z']);
  });
});

describe('the faults that the page warns of', () => {
  test('node-cron skips a job at 02:30 in Berlin in spring', async () => {
    const trial = { pattern: '0 30 2 * * *', zone: 'Europe/Berlin', from: Date.parse('2027-03-27T22:00Z'), hours: 12 };
    expect(await simulate('node-cron', [trial])).toEqual([[]]);
  });

  test('NestJS fires a job at 03:00 in Berlin twice in autumn', async () => {
    const trial = { pattern: '0 0 3 * * *', zone: 'Europe/Berlin', from: Date.parse('2027-10-30T22:00Z'), hours: 12 };
    expect(await simulate('NestJS', [trial])).toEqual([['2027-10-31T01:00:00.000Z', '2027-10-31T02:00:00.000Z']]);
  });
});

describe("node-cron's coordinator", () => {
  const reportSkips = `
    const [task] = cron.getTasks().values();
    task.on('execution:skipped', ({ date, reason }) => console.log(date.toISOString() + ': ' + reason));`;
  const reminders = blockWith('// reminders.mjs') + reportSkips;
  const refusedTo = (worker) => idsIn(worker.output, 'not-elected');
  const skippedBy = (worker) => idsIn(worker.output, 'coordinator-error');
  const lateWorker = busyAtEachTick({ periodMs: 1_000, lateMs: 500 });

  test('gives each tick to one of three workers, also if one asks after the task has ended', async () => {
    const folder = deploy('coordinator', { 'reminders.mjs': reminders });
    await startStore(folder);
    const late = start(folder, 'reminders.mjs', lateWorker);
    const workers = [late, start(folder, 'reminders.mjs'), start(folder, 'reminders.mjs')];
    const hasAsked = (worker) => refusedTo(worker).length + sentBy(worker).length >= 3;
    await until(() => workers.every(hasAsked), 'every worker has asked for three ticks');
    await moreTicks(3, ...workers);

    const sent = sentBy(...workers);
    expect(sent).toEqual([...new Set(sent)]);
    const refused = workers.flatMap(refusedTo);
    expect(refused.length).toBeGreaterThan(0);
    await until(() => refused.every((id) => sentBy(...workers).includes(id)), 'each refused tick has run elsewhere');
  });

  test('loses the tick of a runner that dies, and runs the later ones', async () => {
    const send = 'console.log(`${date.toISOString()}: sent`)';
    const die = "process.stdout.write(`${date.toISOString()}: dies\\n`, () => process.kill(process.pid, 'SIGKILL'))";
    const folder = deploy('death', { 'reminders.mjs': reminders, 'dying.mjs': replaced(reminders, send, die) });
    await startStore(folder);
    const survivor = start(folder, 'reminders.mjs', lateWorker);
    await moreTicks(1, survivor);
    const dying = start(folder, 'dying.mjs');
    await until(() => idsIn(dying.output, 'dies').length > 0, 'the runner has taken a tick');
    await dying.closed;
    await moreTicks(3, survivor);

    const [lost] = idsIn(dying.output, 'dies');
    expect(sentBy(survivor)).not.toContain(lost);
  });

  test('skips and logs a tick that an outage outlasts, and runs the waiting ones once afterwards', async () => {
    const folder = deploy('outage', { 'reminders.mjs': reminders });
    const store = await startStore(folder);
    const workers = [start(folder, 'reminders.mjs'), start(folder, 'reminders.mjs')];
    await until(() => workers.every(({ output }) => /sent|not-elected/.test(output)), 'both workers have asked');

    store.child.kill('SIGSTOP');
    const skippedByBoth = () => skippedBy(workers[0]).find((id) => skippedBy(workers[1]).includes(id));
    const skipped = await until(skippedByBoth, 'both workers have skipped a tick');
    const endOfOutage = new Date().toISOString();
    store.child.kill('SIGCONT');
    await until(() => sentBy(...workers).some((id) => id > skipped && id < endOfOutage), 'a waiting tick has run');
    await until(() => sentBy(...workers).some((id) => id > endOfOutage), 'a new tick has run');

    const sent = sentBy(...workers);
    expect(sent).not.toContain(skipped);
    expect(sent).toEqual([...new Set(sent)]);
    expect(workers[0].output).toContain('Run coordinator failed');
  });
});

test('the retry command runs a failed run again as it is written', async () => {
  const folder = deploy('retry', {});
  const kv = await openKv({ dataDirectory: join(folder, '../invoices-data'), shared: true });
  cleanups.push(() => kv.close());
  const task = jest.fn().mockRejectedValueOnce(new Error('the mail server is down'));
  const invoices = defineJob(kv, 'invoices', task, { attempts: 1 });
  await expect(invoices.run('2027-01-04T06:00:00.000Z')).rejects.toThrow('the mail server is down');

  const reference = readFileSync(join(repository, 'docs/reference/jobs.md'), 'utf8');
  const [, usage] = /`(synod kv jobs retry .*?)`/.exec(reference);
  const command = usage.replace('JOB', 'invoices').replace('ID', '2027-01-04T06:00:00.000Z');
  await run('sh', ['-c', `npx --no-install ${command} --data ../invoices-data`], folder);
  await until(async () => (await invoices.runs())[0].state === 'done', 'the run is done');
  expect(task).toHaveBeenCalledTimes(2);
});

/** Saves files in a new folder of the project, beside the page's first `store.mjs`. */
function deploy(name, files) {
  const folder = join(project, name, 'app');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'store.mjs'), blockWith('// store.mjs'));
  for (const [file, content] of Object.entries(files)) writeFileSync(join(folder, file), content);
  return folder;
}

/** Compiles the page's service in a package of this type, and returns its folder. Rejects at a type error. */
async function compileNest(type) {
  const folder = deploy(`nest-${type}`, {
    'package.json': JSON.stringify({ type }),
    'tsconfig.json': JSON.stringify({ compilerOptions }),
    'tick.ts': blockWith('// tick.ts'),
    'invoices.service.ts': blockWith('// invoices.service.ts'),
    'main.ts': nestMain,
  });
  await run(join(project, 'node_modules/.bin/tsc'), [], folder);
  return folder;
}

/** Starts a program, and collects what it prints. The code in `preload` runs before it. */
function start(folder, program, preload = '') {
  const flags = ['--import', `data:text/javascript,${encodeURIComponent(preload)}`];
  const child = spawn(process.execPath, [...flags, program], { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] });
  const worker = { child, closed: once(child, 'close'), output: '' };
  child.stdout.on('data', (text) => (worker.output += text));
  child.stderr.on('data', (text) => (worker.output += text));
  cleanups.unshift(async () => {
    child.kill('SIGKILL');
    await worker.closed;
  });
  return worker;
}

/** Starts a process that only runs the shared store, so that a test can stop a worker or the store alone. */
async function startStore(folder) {
  const program = `
    import { openStore } from './store.mjs';
    const kv = await openStore();
    await kv.revision();
    console.log('ready');
    setInterval(() => {}, 60_000);`;
  writeFileSync(join(folder, 'owner.mjs'), program);
  const owner = start(folder, 'owner.mjs');
  await until(() => owner.output.includes('ready'), 'the store works');
  return owner;
}

/** Code that blocks its process from just before each tick until `lateMs` after it. */
function busyAtEachTick({ periodMs, lateMs }) {
  return `
    const cell = new Int32Array(new SharedArrayBuffer(4));
    setInterval(() => {
      const untilTickMs = ${periodMs} - (Date.now() % ${periodMs});
      if (untilTickMs < 150) Atomics.wait(cell, 0, 0, untilTickMs + ${lateMs});
    }, 20).unref();`;
}

/**
 * Runs the page's code for a scheduler on a simulated clock, and returns the ids of each trial.
 * A trial's timers fire `lateMs` late. The host is in a time zone that no trial uses.
 */
async function simulate(scheduler, trials) {
  const [nodeCronOfPage] = /^function report.*?^\);/ms.exec(blockWith('const schedule ='));
  const nodeCronWithPattern = replaced(nodeCronOfPage, "'* * * * * *'", 'pattern');
  const nodeCron = replaced(nodeCronWithPattern, '{ missed', '{ timezone: zone, missed');
  const cronerWithPattern = replaced(blockWith('new Cron('), "'0 6 * * *'", 'pattern');
  const croner = replaced(cronerWithPattern, "'Europe/Berlin'", 'zone');
  const program = `
    const { createRequire } = require('node:module');
    const { install } = require('@sinonjs/fake-timers');
    const requireInNest = createRequire(require.resolve('@nestjs/schedule'));

    function startService({ CronJob }, pattern, zone, invoices) {
      const { InvoicesService } = require('./invoices.service.js');
      const service = new InvoicesService({ getCronJob: () => job });
      service.invoices = invoices;
      const job = CronJob.from({ cronTime: pattern, timeZone: zone, start: true, onTick: () => service.tick() });
    }

    const schedulers = {
      NestJS: (...args) => startService(requireInNest('cron'), ...args),
      cron: (...args) => startService(require('cron'), ...args),
      croner(pattern, zone, invoices) {
        const { Cron } = require('croner');
        const { tickId } = require('./tick.js');
        ${croner}
      },
      'node-cron'(pattern, zone, invoices) {
        const cron = require('node-cron');
        ${nodeCron}
      },
    };

    async function idsOf({ pattern, zone, from, hours, lateMs = 0 }) {
      const clock = install({ now: from, toFake: ['Date', 'setTimeout', 'clearTimeout'] });
      // A short timer is never early, or a scheduler that waits for the rest would never get there.
      const delayOf = (ms) => (ms + lateMs > 0 ? ms + lateMs : ms);
      const punctualTimeout = setTimeout;
      globalThis.setTimeout = (callback, ms) => punctualTimeout(callback, delayOf(ms));
      const ids = [];
      schedulers['${scheduler}'](pattern, zone, { run: async (id) => void ids.push(id) });
      clock.tick(hours * 3_600_000);
      await new Promise(setImmediate);
      globalThis.setTimeout = punctualTimeout;
      clock.uninstall();
      return ids;
    }

    async function main() {
      const results = [];
      for (const trial of ${JSON.stringify(trials)}) results.push(await idsOf(trial));
      console.log(JSON.stringify(results));
    }
    void main();`;
  return JSON.parse(await run(process.execPath, ['--eval', program], nestFolder, { TZ: 'America/Los_Angeles' }));
}

function replaced(code, before, after) {
  expect(code).toContain(before);
  return code.replace(before, () => after);
}

/** The ids of the lines `ID: WORD`. */
function idsIn(output, word) {
  return output.match(new RegExp(`\\S+(?=: ${word})`, 'g')) ?? [];
}

function sentBy(...workers) {
  return workers.flatMap(({ output }) => idsIn(output, 'sent'));
}

async function moreTicks(count, ...workers) {
  const before = sentBy(...workers).length;
  await until(() => sentBy(...workers).length >= before + count, `${count} more ticks have run`);
}
