// What a user can find out about a job: its errors, its last outcome, and the commands in its warnings.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { once } from 'node:events';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { gate } from '../../test/cluster.js';
import { settled, startWorkers } from '../../test/workers.js';
import { jobsCommandOf, remoteReporter } from '../protocol/reporter.js';
import { defineJob } from '../define-job.js';
import { listRuns } from '../list-runs.js';
import { openKv } from '../open-kv.js';
import type { JobContext } from './api.js';
import { retryRun } from './admin/commands.js';
import { jobNames, lastOutcomeOf } from './admin/history.js';

afterEach(() => void jest.restoreAllMocks());

function chargeCustomers(): never {
  const refusals = new AggregateError([Object.assign(new Error('connect failed'), { code: 'ECONNREFUSED' })]);
  const cause = new Error('no route', { cause: new Error('proxy has failed', { cause: refusals }) });
  throw new TypeError('fetch failed', { cause });
}
const whole = expect.stringMatching(/fetch failed\n\s+at chargeCustomers[^]*no route[^]*ECONNREFUSED/);

function recordingLogger() {
  const warn = jest.fn<(message: string, fields: Record<string, string>) => void>();
  return { debug() {}, info() {}, error() {}, warn };
}

describe('the error of a task', () => {
  test('reaches the logger after each attempt, with its stack and all its causes', async () => {
    const logger = recordingLogger();
    await using kv = await openKv({ memory: true, logger });
    await settled(defineJob(kv, 'invoices', chargeCustomers, { pauseMs: 0 }).run('monday'));
    expect(logger.warn.mock.calls.map(([, fields]) => fields)).toEqual(
      Array(3).fill({ kind: 'job-failed', error: whole }),
    );
  });

  test('is the detail of the process warning, also if its causes form a circle', async () => {
    const emitWarning = jest.spyOn(process, 'emitWarning').mockReturnValue();
    await using kv = await openKv({ memory: true });
    const error = new Error('again');
    error.cause = error;
    await settled(defineJob(kv, 'invoices', () => Promise.reject(error), { attempts: 1 }).run('monday'));
    const detail = expect.stringMatching(/Error: again\n\s+at [^]*Circular/);
    expect(emitWarning.mock.calls).toEqual([[expect.stringContaining('again'), { code: 'SYNOD_JOB_FAILED', detail }]]);
  });

  test('is reported if the task throws it while the client closes', async () => {
    const logger = recordingLogger();
    const kv = await openKv({ memory: true, logger });
    const begun = gate();
    const task = ({ signal }: JobContext) => (begun.open(), once(signal, 'abort').then(chargeCustomers));
    void settled(defineJob(kv, 'invoices', task).run('monday'));
    await begun;
    await kv.close();
    expect(logger.warn.mock.calls).toEqual([[expect.any(String), { kind: 'job-interrupted', error: whole }]]);
  });

  test('is reported if the task throws it after the loss of its lock', async () => {
    const logger = recordingLogger();
    await using kv = await openKv({ memory: true, logger });
    const task = async ({ signal }: JobContext) => {
      await Promise.all([once(signal, 'abort'), kv.breakLock('run-once/job-lock/invoices')]);
      chargeCustomers();
    };
    await settled(defineJob(kv, 'invoices', task, { attempts: 1 }).run('monday'));
    expect(logger.warn).toHaveBeenCalledWith(expect.any(String), { kind: 'task-lost-lock', error: whole });
  });
});

describe('a command in a warning', () => {
  async function lastWarningOf(options: { shared?: true; client?: string }) {
    const directory = await mkdtemp(join(tmpdir(), 'synod jobs '));
    const logger = recordingLogger();
    const kv = await openKv({ dataDirectory: directory, logger, ...options });
    await settled(defineJob(kv, 'send mail', chargeCustomers, { attempts: 1 }).run('monday'));
    await kv.close();
    await rm(directory, { recursive: true });
    return logger.warn.mock.calls.findLast(([, { kind }]) => kind === 'job-failed')![0];
  }

  test('names the directory of a shared store, quoted for a shell', async () => {
    expect(await lastWarningOf({ shared: true })).toMatch(
      /`synod kv jobs retry 'send mail' monday --data '\/.*synod jobs \w+'` queues it again$/,
    );
  });

  test('names the client port of an embedded store, and is left out without one', async () => {
    expect(await lastWarningOf({ client: '127.0.0.1:0' })).toMatch(/monday --connect http:\/\/127\.0\.0\.1:[1-9]\d*`/);
    expect(await lastWarningOf({})).toMatch(/no attempt left\. A call of `run` with a new id starts the task again$/);
  });

  test('names the endpoints and the user of a remote store, also before an id that looks like a flag', () => {
    const reporter = remoteReporter({ endpoints: ['a:1', 'b:2'], user: 'app' });
    expect(jobsCommandOf(reporter, ['retry', 'mail', '-1'])).toBe(
      '`synod kv jobs --connect a:1,b:2 --user app -- retry mail -1`',
    );
  });
});

describe('the last outcome of a job', () => {
  const failOnce = ({ id, attempt }: JobContext) =>
    id.startsWith('bad') && attempt === 1 ? chargeCustomers() : 'sent';
  const options = { keep: 5, attempts: 1 };

  test('outlasts `keep`, after which the run is forgotten as before', async () => {
    const { store, observer, worker } = await startWorkers();
    const job = defineJob(worker().kv, 'invoices', failOnce, options);
    await job.run('monday');
    await store.advance(10_000);
    expect(await job.runs()).toEqual([]);
    expect(await jobNames(observer)).toEqual(['invoices']);
    expect(await lastOutcomeOf(observer, 'invoices')).toMatchObject({ id: 'monday', state: 'done' });
    expect(await job.run('monday')).toMatchObject({ ran: true });
  });

  test('can be retried after `keep`, which an earlier run cannot', async () => {
    const { store, observer, worker } = await startWorkers();
    const job = defineJob(worker().kv, 'invoices', failOnce, options);
    for (const id of ['bad-1', 'bad-2']) await settled(job.run(id));
    await store.advance(10_000);
    await expect(retryRun(observer, 'invoices', 'bad-1')).rejects.toMatchObject({ code: 'unknown_key' });
    await retryRun(observer, 'invoices', 'bad-2');
    await store.advance(2_000);
    const done = { id: 'bad-2', state: 'done', attempts: [{ outcome: 'failed' }, { outcome: 'done' }] };
    expect([await lastOutcomeOf(observer, 'invoices'), ...(await job.runs())]).toMatchObject([done, done]);
  });

  test('stays that of the newest run when an earlier one is retried', async () => {
    const { store, observer, worker } = await startWorkers();
    const job = defineJob(worker().kv, 'invoices', failOnce, options);
    for (const id of ['bad-1', 'bad-2']) await settled(job.run(id));
    await retryRun(observer, 'invoices', 'bad-1');
    await store.advance(2_000);
    expect(await job.runs()).toMatchObject([{ state: 'failed' }, { id: 'bad-1', state: 'done' }]);
    expect(await lastOutcomeOf(observer, 'invoices')).toMatchObject({ id: 'bad-2', state: 'failed' });
  });

  test('becomes done with a failed run that proves to be done', async () => {
    const { store, observer, worker, block } = await startWorkers();
    const own = worker();
    const begun = gate();
    const unblocked = gate();
    defineJob(worker().kv, 'migration', () => {}, { ttl: 2, attempts: 1 });
    const call = defineJob(own.kv, 'migration', () => (begun.open(), unblocked), { ttl: 2, attempts: 1 }).run('7');
    await begun;
    await block(own, 6_000);
    await store.advance(100);
    expect(await lastOutcomeOf(observer, 'migration')).toMatchObject({ state: 'failed' });
    unblocked.open();
    await store.advanceUntil(call);
    expect(await lastOutcomeOf(observer, 'migration')).toMatchObject({ state: 'done' });
  });

  test('can be deleted or overwritten without harm', async () => {
    const { observer, worker } = await startWorkers();
    const job = defineJob(worker().kv, 'invoices', failOnce);
    await job.run('monday');
    await observer.put('run-once/last/invoices', 'nonsense');
    expect(await lastOutcomeOf(observer, 'invoices')).toBeUndefined();
    await observer.delete('run-once/last/invoices');
    await job.run('tuesday');
    expect(await lastOutcomeOf(observer, 'invoices')).toMatchObject({ id: 'tuesday' });
  });
});

test('listRuns shows a queued run, and leaves it to the workers', async () => {
  const { store, observer, worker } = await startWorkers();
  const { kv } = worker();
  const job = defineJob(kv, 'invoices', () => {});
  const call = settled(job.run('monday'));
  await store.advanceUntil(Promise.all([kv.close(), call]));
  await listRuns(observer, 'invoices');
  await store.advance(5_000);
  expect(await listRuns(observer, 'invoices')).toMatchObject([{ id: 'monday', state: 'waiting', attempts: [] }]);
  expect(await listRuns(observer, 'unknown')).toEqual([]);
  await expect(listRuns(observer, '')).rejects.toMatchObject({ code: 'invalid_argument' });
});

test('a job that is defined twice on one client causes a warning', async () => {
  const { worker } = await startWorkers();
  const { kv, warnings } = worker();
  for (const name of ['invoices', 'mail', 'invoices']) defineJob(kv, name, () => {});
  expect(warnings).toEqual([expect.stringMatching(/^job-defined-twice: the job invoices .*listRuns/)]);
});
