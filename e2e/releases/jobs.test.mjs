// During a deploy, workers of earlier releases take turns with today's, for the same runs and the same locks.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as endOfTurn } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { load, synod } from '../../tools/compatibility/cluster.mjs';
import { buildRelease } from './build.mjs';

jest.setTimeout(900_000);
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const ids = Array.from({ length: 30 }, (_, tick) => `tick-${tick}`);

let directory = '';
let server;
let clients = [];
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'synod-jobs-'));
  const { openKv } = await load(repository, 'kv');
  server = await openKv({ dataDirectory: directory, client: '127.0.0.1:0', logger });
});
afterEach(async () => {
  await Promise.all(clients.map((kv) => kv.close()));
  clients = [];
  await server.close();
  rmSync(directory, { recursive: true });
});

/** The library of a checkout, and a client of it. */
async function workerOf(checkout) {
  const library = await load(checkout, 'kv');
  const kv = await library.openKv({ endpoints: server.clientAddress, timeoutMs: 120_000, logger });
  clients.push(kv);
  return { ...library, kv };
}

test.each(['5a8709b2', '08a39da3'])('callers of runOnce of %s and of today run each name once', async (commit) => {
  const workers = [await workerOf(buildRelease(commit)), await workerOf(repository)];
  const started = [];
  const task = (id) => () => endOfTurn(started.push(id));
  for (const id of ids) {
    workers.reverse();
    const results = await Promise.all(workers.map(({ runOnce, kv }) => runOnce(kv, id, task(id), { ttl: 600 })));
    expect(results.filter(({ ran }) => ran)).toHaveLength(1);
  }
  expect(started).toEqual(ids);
});

describe.each([
  ['0.5.0', 'today', () => [buildRelease('08a39da3'), repository]],
  ['today', '0.5.0', () => [repository, buildRelease('08a39da3')]],
])('workers of %s and of %s', (_first, _second, checkouts) => {
  const options = { ttl: 600, pauseMs: 0 };
  const startBoth = () => Promise.all(checkouts().map(workerOf));

  test('run each tick once and in order, count their attempts together, and list the same runs', async () => {
    const started = [];
    const task = ({ id, attempt }) => {
      started.push(`${id} ${attempt}`);
      if (attempt < 3) throw new Error('not yet');
    };
    const jobs = (await startBoth()).map(({ defineJob, kv }) => defineJob(kv, 'invoices', task, options));
    for (const id of ids) await Promise.all(jobs.map((job) => job.run(id)));
    expect(started).toEqual(ids.flatMap((id) => [1, 2, 3].map((attempt) => `${id} ${attempt}`)));
    const [first, second] = await Promise.all(jobs.map((job) => job.runs()));
    expect(first.map(({ state }) => state)).toEqual(ids.map(() => 'done'));
    expect(second).toEqual(first);
  });

  test('hand over a run that a close has interrupted', async () => {
    const [old, next] = await startBoth();
    await new Promise((begin) => {
      const task = ({ signal }) => new Promise((end) => begin(signal.addEventListener('abort', end)));
      const call = old.defineJob(old.kv, 'invoices', task, options).run('monday');
      call.catch(() => {});
    });
    await old.kv.close();
    const job = next.defineJob(next.kv, 'invoices', () => 'sent', options);
    await job.run('monday');
    expect(await job.runs()).toMatchObject([
      { state: 'done', attempts: [{ outcome: 'interrupted' }, { outcome: 'done' }] },
    ]);
  });
});

test('a worker of 0.14.0 takes a run with a permanent error for a failed one, and ignores the option itself', async () => {
  const today = await workerOf(repository);
  const old = await workerOf(buildRelease('d2890315'));
  const fail = () => Promise.reject(new Error('no such address'));
  const options = { ttl: 600, pauseMs: 0, isPermanentError: () => true };
  await expect(today.defineJob(today.kv, 'mail', fail, options).run('first')).rejects.toThrow('no such address');
  await today.kv.close();

  const job = old.defineJob(old.kv, 'mail', fail, options);
  await expect(job.run('first')).rejects.toMatchObject({ code: 'refused' });
  await expect(job.run('second')).rejects.toThrow('no such address');
  expect(await job.runs()).toMatchObject([
    { id: 'second', state: 'failed', attempts: { length: 3 } },
    { id: 'first', state: 'failed', attempts: { length: 1 } },
  ]);
});

describe('after a rollback, 0.8.0 continues a schedule of today', () => {
  const key = 'run-once/schedule/invoices';
  const everySecond = '* * * * * *';
  const storedSchedule = async () => JSON.parse((await server.get(key))?.value ?? '{}');
  const jobsCommand = (checkout, command) =>
    synod({ checkout, directory }, 'kv', 'jobs', command, 'invoices', '--connect', server.clientAddress);
  let started;

  beforeEach(() => {
    started = [];
  });

  /** Runs one worker until the condition holds. */
  async function work(checkout, pattern, condition, description) {
    const { scheduleJob, kv } = await workerOf(checkout);
    const task = ({ id }) => void started.push(id);
    scheduleJob(kv, 'invoices', pattern, task, { ttl: 600, timeZone: 'UTC' });
    await until(condition, description);
    await kv.close();
  }

  async function runTwoTicks(checkout) {
    const before = started.length;
    await work(checkout, everySecond, () => started.length >= before + 2, 'two more ticks have run');
  }

  test('with dropped ticks of which nobody has warned yet, and runs none of them', async () => {
    const released = buildRelease('c9be9e24');
    await server.put(key, { pattern: everySecond, timeZone: 'UTC', lastTick: Date.now() - 600_000 });
    await runTwoTicks(repository);
    const { unreported } = await storedSchedule();
    expect(unreported).toHaveLength(1);

    await runTwoTicks(released);
    expect(await storedSchedule()).toMatchObject({ unreported });
    await runTwoTicks(repository);
    expect(started.filter((id) => Date.parse(id) <= unreported[0].last)).toEqual([]);
    expect(started).toEqual([...new Set(started)].toSorted());
  });

  test('whose pattern has changed during a pause, and runs no tick of the pause', async () => {
    const released = buildRelease('c9be9e24');
    await work(repository, '0 0 1 1 *', () => server.get(key), 'the schedule is stored');
    await jobsCommand(repository, 'pause');
    await work(repository, everySecond, async () => (await storedSchedule()).changedAt, 'the change is stored');

    const beforeResume = Date.now();
    await jobsCommand(released, 'resume');
    expect((await storedSchedule()).lastTick).toBeGreaterThanOrEqual(beforeResume);
    await runTwoTicks(released);
    await runTwoTicks(repository);
    expect(started.filter((id) => Date.parse(id) < beforeResume)).toEqual([]);
  });
});
