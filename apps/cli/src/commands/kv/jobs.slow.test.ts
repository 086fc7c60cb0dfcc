import { once } from 'node:events';
import { cp, rm } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { defineJob, openKv, runOnce, scheduleJob, type FullKv, type JobContext } from '@synod/kv';
import { pauseJob, queueRun } from '@synod/kv/internal/job-commands';
import { temporaryDirectory } from '../../../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../../../test/run-main.js';
import { exitCodes } from '../../exit-codes.js';

const quiet = { debug() {}, info() {}, warn() {}, error() {} };
const failsOnce = ({ id, attempt }: JobContext) => {
  if (id === 'bad' && attempt === 1) throw new Error('no such table\u001b[2J');
};

let folder: string;
let address: string;
let kv: FullKv;
beforeEach(async () => {
  folder = temporaryDirectory();
  [address] = (await freeAddresses(1)) as [string];
  kv = await openKv({ dataDirectory: folder, client: address, logger: quiet });
});
afterEach(() => kv.close());

const jobs = (...args: string[]) => runMain('kv', 'jobs', ...args, '--connect', address);
const json = async (...args: string[]) => JSON.parse((await jobs(...args, '--json')).stdout) as Record<string, unknown>;

test('it lists the runs of each job and of runOnce, newest first, as a table and as JSON', async () => {
  const job = defineJob(kv, 'invoices', failsOnce, { attempts: 1 });
  for (const id of ['first', 'good', 'bad']) await job.run(id).catch(() => {});
  await runOnce(kv, 'migration-7', () => {});
  const { code, stdout } = await jobs('--limit', '2');
  const cells = stdout.trimEnd().split('\n');
  expect(code).toBe(exitCodes.done);
  expect(cells).toEqual([
    expect.stringMatching(/^ +job +run +state +queued +ended +last attempt$/),
    expect.stringMatching(/^ +invoices +bad +failed +\d{4}-\S+Z +\S+Z +attempt 1 .* has failed: no such table/),
    expect.stringMatching(/^ +invoices +good +done /),
    expect.stringMatching(/^ +- +migration-7 +done /),
  ]);
  expect(stdout).not.toContain('\u001b');
  expect(await json('invoices')).toEqual({ runs: (await job.runs()).map((run) => ({ job: 'invoices', ...run })) });
  expect(await json('migration-')).toMatchObject({ runs: [{ job: null, id: 'migration-7', state: 'done' }] });
});

test('--check fails for a failed last run until a retry has finished it', async () => {
  const job = defineJob(kv, 'invoices', failsOnce, { attempts: 1 });
  await job.run('bad').catch(() => {});
  const stderr = 'synod: the last run of the job invoices, bad, has failed\n';
  expect(await jobs('invoices', '--check')).toMatchObject({ code: exitCodes.failed, stderr });
  expect(await jobs('--check')).toMatchObject({ code: exitCodes.failed, stderr });
  expect(await json('retry', 'invoices', 'bad')).toEqual({ job: 'invoices', id: 'bad', queued: true });
  await until(async () => (await job.runs())[0]!.state === 'done', 'the retry is done');
  expect(await jobs('invoices', '--check')).toMatchObject({ code: exitCodes.done, stderr: '' });
});

test('--max-age goes by the last run that is done, however many were skipped since', async () => {
  let finish = () => {};
  const task = ({ id }: JobContext) => new Promise<void>((resolve) => (id === 'slow' ? (finish = resolve) : resolve()));
  const job = defineJob(kv, 'invoices', task, { overlap: 'skip' });
  await job.run('done');
  const slow = job.run('slow');
  await until(async () => (await job.runs())[0]!.state === 'running', 'the slow run has begun');
  for (let i = 0; i < 12; i++) await job.run(`skipped-${i}`);
  expect(await json('invoices', '--max-age', '1h')).toMatchObject({ problems: [] });
  const late = { code: exitCodes.failed, stderr: expect.stringContaining('the job invoices was last done at') };
  expect(await jobs('invoices', '--max-age', '0')).toMatchObject(late);
  finish();
  await slow;
});

test('a backlog that fills the table is summed up below it', async () => {
  let finish = () => {};
  const finished = new Promise<void>((resolve) => (finish = resolve));
  const job = defineJob(kv, 'invoices', () => finished);
  const calls = ['a', 'b', 'c', 'd'].map((id) => job.run(id));
  await until(async () => (await job.runs()).some(({ state }) => state === 'running'), 'the first run has begun');
  const { stdout } = await jobs('invoices', '--limit', '2');
  expect(stdout).toContain('3 runs of invoices wait, behind a, which is running');
  finish();
  await Promise.all(calls);
});

test('a schedule is shown with its next tick, and passes the checks before its first', async () => {
  scheduleJob(kv, 'leap', '0 6 29 2 *', () => {}, { timeZone: 'Europe/Berlin' });
  await until(() => kv.get('run-once/schedule/leap'));
  const line = /^schedule of leap: 0 6 29 2 \* in Europe\/Berlin, next tick \d+-02-29T05:00:00Z$/m;
  for (const args of [[], ['--check'], ['leap', '--check'], ['leap', '--max-age', '1h']]) {
    expect(await jobs(...args)).toEqual({ code: exitCodes.done, stdout: expect.stringMatching(line), stderr: '' });
  }
});

test('--check fails for a tick that is unqueued after two minutes, until its advice has retired the schedule', async () => {
  await defineJob(kv, 'invoices', () => {}).run('by hand');
  const stopFor = (ms: number) =>
    kv.put('run-once/schedule/invoices', { pattern: '* * * * * *', timeZone: 'UTC', lastTick: Date.now() - ms });
  await stopFor(60_000);
  expect(await json('--check')).toMatchObject({ problems: [] });
  await stopFor(125_000);
  expect(await json('--max-age', '1h')).toMatchObject({ problems: [] });
  const { code, stderr } = await jobs('--check');
  expect([code, stderr]).toEqual([exitCodes.failed, expect.stringContaining('no worker has queued the tick')]);
  await runMain(.../`synod (.*)`/.exec(stderr)![1]!.split(' '));
  expect(await kv.list('run-once/')).toEqual([]);
});

describe('on call', () => {
  const nightly = { pattern: '0 6 * * *', timeZone: 'Europe/Berlin' };
  const schedule = (lastTick = Date.now()) => kv.put('run-once/schedule/invoices', { ...nightly, lastTick });

  test('`run` queues a past tick under its own id, and refuses to do so twice', async () => {
    await schedule();
    const id = '2020-01-04T05:00:00.000Z';
    expect(await json('run', 'invoices', '2020-01-04T06:00+01:00')).toEqual({ job: 'invoices', id, queued: true });
    expect((await jobs('run', 'invoices', id)).stderr).toContain('is queued already');
    expect((await jobs('invoices')).stdout).toContain(` ${id} `);
    await defineJob(kv, 'invoices', () => {}).run(id);
    expect((await jobs('run', 'invoices', '2020-01-04')).stderr).toContain('use `retry`');
    expect(await json('retry', 'invoices', '2020-01-04T05:00Z')).toEqual({ job: 'invoices', id, queued: true });
    expect((await jobs('run', 'invoices', 'Dec 24')).stdout).toContain('that id is no tick');
    expect(await json('run', 'invoices')).toMatchObject({ id: expect.stringMatching(/^manual-\w+$/) });
  });

  test.each([
    [['run', 'invoices', '2999-01-04T05:00Z'], 'in the future'],
    [['run', 'invoices', '2020-01-04T06:00Z'], 'is no tick'],
    [['run', 'invoices', '24.1.2020'], 'nearest are 2020-01-24T05:00:00.000Z and 2020-01-25T05'],
    [['run', 'invoices', 'yesterday'], 'the nearest are'],
    [['run', 'invoces'], 'knows no job'],
    [['pause', 'invoces'], 'knows no job'],
    [['resume', 'invoces'], 'knows no job'],
    [['retire', 'invoces'], 'knows no job'],
    [['pause', 'invoices', 'now'], 'expected one name'],
  ])('%j is refused, and writes nothing', async (words, problem) => {
    await schedule();
    const { code, stderr } = await jobs(...words);
    expect([code === exitCodes.done, stderr]).toEqual([false, expect.stringContaining(problem)]);
    expect(await kv.list('run-once/')).toHaveLength(1);
  });

  test('without a schedule, `run` refuses the time of a known run in another spelling, and `retry` takes it', async () => {
    const id = '2020-01-04T06:00:00.000Z';
    await defineJob(kv, 'invoices', () => {}).run(id);
    expect((await jobs('run', 'invoices', '2020/1/4 7:00+01')).stderr).toContain(`is the time of the run ${id}`);
    expect(await json('retry', 'invoices', '2020-01-04T06:00:00Z')).toMatchObject({ id });
    expect(await json('run', 'invoices', '2020-01-05')).toMatchObject({ id: '2020-01-05' });
  });

  test('the runs that wait in a pause are counted, and the advice of `pause` cancels them', async () => {
    await schedule();
    const { stdout } = await jobs('pause', 'invoices');
    await jobs('run', 'invoices', 'a');
    await runMain(.../`synod (kv delete.*)`/.exec(stdout)![1]!.split(' '));
    for (const id of 'bc') await jobs('run', 'invoices', id);
    expect((await jobs()).stdout).toContain('with 2 waiting runs');
    expect((await jobs('resume', 'invoices')).stdout).toContain('releases 2 waiting runs');
  });

  test('one word alone is the name of a job', async () => {
    await defineJob(kv, 'pause', () => {}).run('a');
    expect(await json('pause')).toMatchObject({ runs: [{ job: 'pause', id: 'a' }] });
    expect((await jobs('resume')).stderr).toContain('nothing was changed');
  });

  test('`resume` names the ticks of the pause, and its advice makes up the last', async () => {
    await schedule();
    await kv.put('run-once/paused/invoices', { since: Date.now() - 3 * 86_400_000 });
    const { stdout } = await jobs('resume', 'invoices');
    const [, last] = /in the pause, and not caught up: the ticks from \S+ to (\S+)/.exec(stdout)!;
    await runMain(.../`synod (.*)`/.exec(stdout)![1]!.split(' '));
    expect(await json('invoices')).toMatchObject({ runs: [{ id: last, state: 'waiting' }] });
  });

  test('a paused job is shown as such, and is neither overdue nor unattended', async () => {
    await schedule(Date.now() - 3 * 86_400_000);
    await kv.put('run-once/open/invoices/monday', { queuedAt: 1, attempts: [], failures: 0 });
    expect(await json('pause', 'invoices')).toEqual({ job: 'invoices', paused: true });
    const stdout = expect.stringContaining('invoices is paused since');
    expect(await jobs('--check')).toEqual({ code: exitCodes.done, stdout, stderr: '' });
    expect((await jobs('run', 'invoices')).stdout).toContain('the job is paused');
    expect((await jobs('resume', 'invoices')).stdout).toContain('missed before the pause');
    expect(await json('resume', 'invoices')).toEqual({ job: 'invoices', paused: false, wasPaused: false });
    expect(await json('invoices')).not.toHaveProperty('schedules.0.overdueTick');
  });

  test('`retire` refuses while a run is running, and leaves other jobs alone', async () => {
    let finish: (() => void) | undefined;
    const run = defineJob(kv, 'a', () => new Promise<void>((resolve) => (finish = resolve))).run('slow');
    await defineJob(kv, 'a/b', () => {}).run('kept');
    await until(() => finish, 'the task has begun');
    expect(await json('pause', 'a')).toMatchObject({ running: 'slow' });
    expect((await jobs('retire', 'a')).stderr).toContain('the run slow of the job a is running');
    finish!();
    await run;
    await jobs('run', 'a');
    expect(await json('retire', 'a')).toEqual({ job: 'a', retired: true, droppedRuns: 1 });
    expect(await json()).toEqual({ runs: [expect.objectContaining({ job: 'a/b' })] });
  });

  test('`retire` counts the waiting runs that it drops, and speaks of ticks only for a schedule', async () => {
    await schedule();
    for (const id of 'abc') await jobs('run', 'invoices', id);
    const { stdout: scheduled } = await jobs('retire', 'invoices');
    expect(scheduled).toContain('dropped 3 waiting runs\n');
    expect(scheduled).toContain('go on queuing its ticks');
    await defineJob(kv, 'mail', () => {}).run('done');
    const { stdout: unscheduled } = await jobs('retire', 'mail');
    expect(unscheduled).toContain('dropped 0 waiting runs\n');
    expect(unscheduled).not.toMatch(/tick|schedule/);
  });

  test('a backlog fails only --max-waiting, and the list says that it is shortened', async () => {
    await schedule();
    for (const id of 'abc') await jobs('run', 'invoices', id);
    expect(await json('--check')).toMatchObject({ problems: [] });
    expect(await json('--max-waiting', '3')).toMatchObject({ problems: [] });
    expect(await json('--max-waiting', '2')).toMatchObject({ problems: [expect.stringContaining('than 2: 3')] });
    expect((await jobs('--limit', '2')).stderr).toContain('the list of invoices is shortened');
    expect(await json('--limit', '2')).toMatchObject({ shortened: ['invoices'] });
    expect((await jobs('--limit', '3')).stderr).toBe('');
  });
});

describe('--check', () => {
  const longAgo = Date.now() - 3_600_000;
  /** An attempt that no process is making. */
  const attempt = (number: number, outcome: string, endedAt = Date.now()) =>
    ({ number, host: 'web-1', pid: 1, token: -number, startedAt: endedAt, endedAt, outcome }) as const;
  const queue = (record: object) =>
    kv.put('run-once/open/invoices/monday', { queuedAt: longAgo, attempts: [], failures: 0, ...record });
  const problems = async () => (await json('invoices', '--check'))['problems'];

  test('fails for a run that has waited long without a worker, and not for one that has just been interrupted', async () => {
    await queue({ attempts: [attempt(1, 'interrupted')] });
    expect(await problems()).toEqual([]);
    await queue({});
    expect(await problems()).toEqual([expect.stringMatching(/run monday .* has waited since .* no worker/)]);
  });

  test('fails for a run behind the hanging task of a cancelled one, names the holder, and writes nothing', async () => {
    let finish: (() => void) | undefined;
    const job = defineJob(
      kv,
      'invoices',
      ({ id }) => new Promise<void>((end) => (id === 'sunday' ? (finish = end) : end())),
    );
    void job.run('sunday').catch(() => {});
    await until(() => finish !== undefined, 'the task has begun');
    await kv.delete('run-once/open/invoices/sunday');
    const revision = await queue({});
    expect(await problems()).toEqual([expect.stringMatching(`run monday .* lock is held by .*${process.pid}`)]);
    expect(await kv.revision()).toBe(revision);
    finish!();
  });

  test('fails while workers take the lock again and again and record nothing, as in a full store', async () => {
    await queue({ attempts: [attempt(1, 'failed', longAgo)], failures: 1 });
    const checked = new AbortController();
    const contend = async () => {
      const hold = () => new Promise((release) => setTimeout(release, 100));
      while (!checked.signal.aborted) await kv.lock('run-once/job-lock/invoices', hold);
    };
    const [found] = await Promise.all([problems().finally(() => checked.abort()), contend(), contend()]);
    expect(found).toEqual([expect.stringContaining('no worker takes it up')]);
  });

  test('fails for a run without a worker that a wrong clock has queued in the future', async () => {
    await queue({ queuedAt: Date.now() + 3_600_000 });
    expect(await problems()).toEqual([expect.stringContaining('no worker takes it up')]);
  });

  test.each([
    ['fails', '.000Z', 0, [expect.stringContaining('has failed'), expect.stringContaining('was last done at')]],
    ['fails', 'Z', 0, [expect.stringContaining('has failed'), expect.stringContaining('was last done at')]],
    ['passes', '.000Z', 12, []],
    ['passes', '+00:00', 12, []],
  ])(
    '%s by the newest tick that ends in %s, however many older ones are made up',
    async (_, end, failingDay, expected) => {
      await kv.put('run-once/schedule/invoices', { pattern: '0 6 * * *', timeZone: 'UTC', lastTick: Date.now() });
      const times = Array.from({ length: 13 }, (_, day) => new Date(longAgo - day * 86_400_000).toISOString());
      const ticks = times.map((time) => time.replace(/\.\d+Z/, end));
      const task = ({ id }: JobContext) =>
        id === ticks[failingDay] ? Promise.reject(new Error('bad row')) : undefined;
      const job = defineJob(kv, 'invoices', task, { attempts: 1 });
      await Promise.allSettled(ticks.map((id) => job.run(id)));
      expect(await json('invoices', '--max-age', '2h')).toMatchObject({ problems: expected });
    },
  );

  test('without a schedule, counts the age from the end of the run with the newest tick', async () => {
    const job = defineJob(kv, 'invoices', () => {});
    const newest = '2020-01-02T00:00:00.000Z';
    await job.run(newest);
    expect(await json('--max-age', '2m')).toMatchObject({ problems: [] });
    const key = `run-once/ended/invoices/${newest}`;
    const record = JSON.parse((await kv.get(key))!.value) as object;
    await kv.put(key, { ...record, end: { state: 'done', at: longAgo } });
    await job.run('2020-01-01T00:00:00.000Z');
    const late = `the job invoices was last done at ${new Date(longAgo).toISOString().slice(0, 19)}Z`;
    expect(await json('--max-age', '2m')).toMatchObject({ problems: [late] });
    expect((await jobs('--metrics')).stdout).toContain(`"} ${longAgo / 1000}\n`);
  });

  test('fails for a stuck run', async () => {
    await kv.lock('run-once/job-lock/invoices', async ({ token }) => {
      await queue({ attempts: [{ ...attempt(1, 'stuck'), token }] });
      expect(await problems()).toEqual(['the run monday of the job invoices is stuck']);
    });
  });

  test('passes for an old run whose turn has just come', async () => {
    const worker = await openKv({ endpoints: address });
    await defineJob(worker, 'invoices', () => {}).run('sunday');
    await worker.close();
    await queue({});
    expect(await problems()).toEqual([]);
  });

  test('passes for an old run while a worker pauses before its next attempt', async () => {
    await queue({ attempts: [attempt(1, 'failed', longAgo)], failures: 1 });
    defineJob(kv, 'invoices', () => {}, { pauseMs: 7_200_000 });
    expect(await problems()).toEqual([]);
    expect(await json('invoices')).toMatchObject({ runs: [{ state: 'waiting' }] });
  });

  test.each([
    [9, []],
    [10, [expect.stringContaining('interrupted at least 10 times in a row')]],
  ])('judges %i interruptions alike before and during the next attempt', async (count, expected) => {
    await queue({ attempts: Array.from({ length: count }, (_, at) => attempt(at + 1, 'interrupted')) });
    expect(await problems()).toEqual(expected);
    const job = defineJob(kv, 'invoices', ({ signal }) => new Promise((end) => signal.addEventListener('abort', end)));
    await until(async () => (await job.runs())[0]!.state === 'running', 'the next attempt has begun');
    expect(await problems()).toEqual(expected);
  });

  test('goes by the last outcome once the runs are forgotten, and a failed one can still be retried', async () => {
    const job = defineJob(kv, 'invoices', failsOnce, { attempts: 1 });
    const forget = () => kv.delete('run-once/ended/', { prefix: true });
    await job.run('good');
    await forget();
    expect(await json('--max-age', '1h')).toMatchObject({ runs: [{ job: 'invoices', id: 'good' }], problems: [] });
    await job.run('bad').catch(() => {});
    await forget();
    expect(await problems()).toEqual(['the last run of the job invoices, bad, has failed']);
    expect(await jobs('retry', 'invoices', 'bad')).toMatchObject({ code: exitCodes.done });
    await until(async () => (await job.runs())[0]!.state === 'done', 'the retry is done');
    expect(await problems()).toEqual([]);
  });
});

describe('--metrics', () => {
  const samplesIn = (text: string) => text.replaceAll(/,?store="[^"]*"/g, '').match(/^synod_(?!jobs_checked).*/gm);

  test('gives the facts of each job under its escaped name, and omits an unknown success', async () => {
    const odd = 'a"\\\n\u001b';
    await defineJob(kv, '007', () => {}).run('2020-01-01T00:00:00.000Z');
    await Promise.allSettled([defineJob(kv, odd, failsOnce, { attempts: 1 }).run('bad')]);
    await kv.put('run-once/schedule/007', { pattern: '0 0 * * *', timeZone: 'UTC', lastTick: Date.now() });
    await pauseJob(kv, '007', Date.now);
    await queueRun(kv, '007', 'later', Date.now);
    const { code, stdout } = await jobs('--metrics');
    const label = String.raw`{job_name="a\"\\\n\\u001b"}`;
    expect(code).toBe(exitCodes.done);
    expect(samplesIn(stdout)).toEqual([
      'synod_jobs_store_up{} 1',
      'synod_job_last_success_timestamp_seconds{job_name="007"} 1577836800',
      'synod_job_check_ok{} 0',
      'synod_job_check_ok{job_name="007"} 1',
      `synod_job_check_ok${label} 0`,
      'synod_job_waiting_runs{job_name="007"} 1',
      `synod_job_waiting_runs${label} 0`,
      'synod_job_paused{job_name="007"} 1',
      `synod_job_paused${label} 0`,
    ]);
    const strict = await jobs('007', '--metrics', '--max-age', '1h');
    expect(samplesIn(strict.stdout)).toContain('synod_job_check_ok{job_name="007"} 0');
  });

  test('gives the verdict of --check for any store, name and flags (large)', async () => {
    const fail = () => Promise.reject(new Error('bad row'));
    const a = defineJob(kv, 'a', failsOnce, { attempts: 1 });
    const b = defineJob(kv, 'b', failsOnce, { attempts: 1 });
    const schedule = (lastTick: number) => ({ pattern: '0 6 * * *', timeZone: 'UTC', lastTick });
    const steps = {
      'a is done': () => a.run('good'),
      'a fails': () => a.run('bad').catch(() => {}),
      'b is done for an old day': () => b.run('2020-01-01T00:00:00Z'),
      'b has a schedule': () => kv.put('run-once/schedule/b', schedule(Date.now())),
      'c is overdue': () => kv.put('run-once/schedule/c', schedule(0)),
      'c is paused': () => kv.put('run-once/paused/c', { since: 1 }),
      'c has a waiting run': () => kv.put('run-once/open/c/x', { queuedAt: Date.now(), attempts: [], failures: 0 }),
      'runOnce is done': () => runOnce(kv, 'migration-1', () => {}),
      'runOnce fails': () => runOnce(kv, 'migration-2', fail).catch(() => {}),
    };
    type Step = keyof typeof steps;
    const histories = fc.shuffledSubarray(Object.keys(steps) as Step[], { maxLength: 4 });
    const names = fc.constantFrom<string[]>([], [], [], ['a'], ['b'], ['c'], ['migration-'], ['typo']);
    const flags = fc.constantFrom<string[]>([], ['--max-age', '1h'], ['--max-waiting', '0'], ['--limit', '1']);
    const verdicts = new Set<boolean>();
    const agrees = fc.property(histories, names, flags, async (history, name, flag) => {
      await kv.delete('run-once/', { prefix: true });
      for (const step of history) await steps[step]();
      const passes = async (...words: string[]) => (await jobs(...words, '--check', ...flag)).code === exitCodes.done;
      const samples = samplesIn((await jobs(...name, '--metrics', ...flag)).stdout)!;
      const checks = samples.filter((sample) => sample.startsWith('synod_job_check_ok'));
      const verdict = await passes(...name);
      verdicts.add(verdict);
      const labels = name.map((job) => `job_name="${job}"`).join('');
      expect(checks[0]).toBe(`synod_job_check_ok{${labels}} ${Number(verdict)}`);
      for (const sample of checks.slice(1)) {
        const job = /job_name="(.*)"/.exec(sample)![1]!;
        expect(sample).toBe(`synod_job_check_ok{job_name="${job}"} ${Number(await passes(job))}`);
      }
    });
    const examples: [Step[], string[], string[]][] = [
      [[], [], []],
      [['a is done', 'runOnce fails'], [], []],
    ];
    await fc.assert(agrees, { seed: 1, numRuns: 60, examples });
    expect(verdicts.size).toBe(2);
  }, 120_000);

  test('fails the check of a misspelt name', async () => {
    expect(samplesIn((await jobs('typo', '--metrics')).stdout)).toContain('synod_job_check_ok{job_name="typo"} 0');
  });

  test('says that a stopped store has not answered, and exits with 0', async () => {
    await defineJob(kv, 'invoices', () => {}).run('good');
    await kv.close();
    const remote = await jobs('--metrics', '--timeout', '1');
    expect([remote.code, samplesIn(remote.stdout)]).toEqual([
      exitCodes.done,
      ['synod_jobs_store_up{} 0', 'synod_job_check_ok{} 0'],
    ]);
    const copy = await runMain('kv', 'jobs', '--metrics', '--data', folder, '--timeout', '1');
    const expected = expect.arrayContaining(['synod_jobs_store_up{} 0', 'synod_job_check_ok{job_name="invoices"} 0']);
    expect([copy.code, samplesIn(copy.stdout)]).toEqual([exitCodes.done, expected]);
  });
});

describe('--check of a shared store', () => {
  const open = () => openKv({ dataDirectory: join(folder, 'data'), shared: true, logger: quiet });
  const check = (...flags: string[]) => runMain('kv', 'jobs', '--check', '--data', join(folder, 'data'), ...flags);
  const silent = { code: exitCodes.failed, stderr: expect.stringContaining('does not answer') };

  test('fails if its socket is gone, and if that accepts calls without an answer', async () => {
    await using owner = await open();
    await defineJob(owner, 'invoices', () => {}).run('good');
    const path = join(folder, 'data/shared/socket');
    await rm(path);
    expect(await check('--timeout', '1')).toMatchObject(silent);

    const sockets: Socket[] = [];
    const hanging = createServer((socket) => sockets.push(socket)).listen(path);
    await once(hanging, 'listening');
    const result = await check('--timeout', '1');
    for (const socket of sockets) socket.destroy();
    hanging.close();
    expect(result).toMatchObject(silent);
  });

  test('passes during a takeover', async () => {
    const owner = await open();
    await using successor = await open();
    await defineJob(successor, 'invoices', () => {}).run('good');
    const [, result] = await Promise.all([owner.close(), check()]);
    expect(result).toMatchObject({ code: exitCodes.done, stderr: '' });
  });
});

describe('with --data and no shared store', () => {
  const jobsIn = (directory: string, ...args: string[]) => runMain('kv', 'jobs', ...args, '--data', directory);

  test('it reads a copy, in which a dead worker holds no lock, and --check fails with that reason', async () => {
    let finish = () => {};
    const job = defineJob(
      kv,
      'invoices',
      ({ id }) => new Promise<void>((end) => (id === 'slow' ? (finish = end) : end())),
    );
    await job.run('good');
    const slow = job.run('slow');
    await until(async () => (await job.runs())[0]!.state === 'running', 'the slow run has begun');
    await kv.put('later', 'write');
    // The files are those of a process that is killed now.
    const killed = join(folder, 'killed');
    await cp(join(folder, 'store'), join(killed, 'store'), { recursive: true, filter: (file) => !/LOCK/.test(file) });
    finish();
    await slow;
    const stderr = expect.stringMatching(/^synod: no process runs the store in .*killed.* a copy of its files\n$/);
    const stdout = expect.stringMatching(/slow +waiting .* was lost[^]*good +done/);
    expect(await jobsIn(killed, 'invoices')).toEqual({ code: exitCodes.done, stdout, stderr });
    expect(await jobsIn(killed, 'invoices', '--check')).toEqual({ code: exitCodes.failed, stdout, stderr });
    expect(await jobsIn(killed, 'retry', 'invoices', 'good')).toMatchObject({ code: exitCodes.unreachable });
  });

  test('--check passes for a healthy job of a process that does not share its store', async () => {
    await defineJob(kv, 'invoices', () => {}).run('good');
    await kv.put('later', 'write');
    const stdout = expect.stringMatching(/good +done/);
    expect(await jobsIn(folder, '--check')).toEqual({ code: exitCodes.done, stdout, stderr: '' });
  });

  test('it shows and checks the schedules in the copy', async () => {
    await kv.put('run-once/schedule/invoices', { pattern: '0 6 * * *', timeZone: 'UTC', lastTick: 0 });
    await kv.put('later', 'write');
    const stdout = expect.stringMatching(/schedule of invoices: .* overdue since 1970-01-01T06:00:00Z/);
    expect(await jobsIn(folder, '--check')).toMatchObject({ code: exitCodes.failed, stdout });
  });

  test.each(['get', 'list'])('`kv %s` reads a copy only with --stale, and says so', async (command) => {
    await kv.put('colour', 'blue');
    await kv.close();
    const read = (...flags: string[]) => runMain('kv', command, 'colour', '--json', '--data', folder, ...flags);
    expect(await read()).toMatchObject({ code: exitCodes.unreachable, stderr: expect.stringContaining('add --stale') });
    const stderr = expect.stringContaining('a copy of its files');
    expect(await read('--stale')).toEqual({ code: exitCodes.done, stdout: expect.stringContaining('blue'), stderr });
  });

  test('`kv import` names the flag for TLS of the side that it cannot reach', async () => {
    await kv.put('colour', 'blue');
    const [closed] = await freeAddresses(1);
    const move = (from: string, to: string) =>
      runMain('kv', 'import', '--from', from, '--connect', to, '--timeout', '2');
    expect((await move(closed!, address)).stderr).toContain('give --from-ca');
    expect((await move(address, closed!)).stderr).toContain('give --ca');
  });

  test('a directory without a store is an error', async () => {
    const stderr = expect.stringContaining('there is no such directory');
    expect(await jobsIn(join(folder, 'typo'), '--check')).toMatchObject({ code: exitCodes.unreachable, stderr });
  });
});

test('an unknown name lists nothing, and fails a check', async () => {
  expect(await jobs('typo')).toEqual({ code: exitCodes.done, stdout: 'the store knows no run of typo\n', stderr: '' });
  expect(await jobs('typo', '--check')).toMatchObject({ code: exitCodes.failed });
});

test.each([
  [['retry', 'invoices', 'monday'], exitCodes.refused, 'does not know the run monday of the job invoices'],
  [['retry', 'invoices'], exitCodes.usage, 'retry NAME ID'],
  [['--max-age', 'yesterday'], exitCodes.usage, '26h'],
])('%j is refused', async (args, code, text) => {
  expect(await jobs(...args)).toMatchObject({ code, stderr: expect.stringContaining(text) });
});
