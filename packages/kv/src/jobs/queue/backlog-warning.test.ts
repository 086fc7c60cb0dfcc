// The warning about a backlog advises `overlap: 'skip'` only if slow tasks are the cause.
import { expect, test } from '@jest/globals';
import { never, settled, startWorkers } from '../../../test/workers.js';
import { partsOf } from '../../client/kv-client.js';
import { sleep } from '../../common/clock.js';
import { defineJob } from '../../define-job.js';
import { pauseJob, queueRun, resumeJob } from '../admin/commands.js';
import type { JobOptions } from '../api.js';

const withAdvice = expect.stringMatching(/^job-backlog: .* give the job `overlap: 'skip'`$/);
const withoutAdvice = expect.stringMatching(/^job-backlog: .*\. See `synod kv jobs mail`$/);

async function setUp(options: JobOptions = {}) {
  const { store, observer, worker } = await startWorkers();
  const { clock } = partsOf(observer).context;
  const startWorker = (taskMs: number) => {
    const { kv, faults, warnings } = worker();
    const job = defineJob(kv, 'mail', () => (taskMs < Infinity ? sleep(clock, taskMs) : never()), options);
    const run = async (ids: string) => {
      for (const id of ids) void settled(job.run(id));
      await store.advance(100);
    };
    const backlogs = () => warnings.filter((warning) => warning.startsWith('job-backlog'));
    return { kv, faults, run, backlogs };
  };
  return { store, observer, startWorker };
}

test.each([
  ['one long task', 30_000],
  ['many short tasks', 900],
])('the advice is given for %s, even after a long time without work', async (_, taskMs) => {
  const { store, startWorker } = await setUp();
  const { run, backlogs } = startWorker(taskMs);
  await store.advance(20_000);
  await run('abcdefghijklmnop');
  await store.advance(12_000);
  expect(backlogs()).toEqual([withAdvice]);
});

test.each<[string, JobOptions]>([
  ['still has the lock', { ttl: 30 }],
  ['has lost the lock, and its run is tried again', { ttl: 8 }],
  ['has lost the lock, and its run has failed', { ttl: 8, attempts: 1 }],
])('the advice is left out if a dead worker %s', async (_, options) => {
  const { store, startWorker } = await setUp(options);
  const dying = startWorker(Infinity);
  await dying.run('a');
  const { run, backlogs } = startWorker(3_000);
  await run('bcd');
  dying.faults.crash();
  await store.advance(12_000);
  expect(backlogs()).toEqual([withoutAdvice]);
});

test('the advice is left out if a worker has died with the lock, but without an attempt', async () => {
  const { store, startWorker, observer } = await setUp();
  const dying = store.client();
  void settled(dying.lock('run-once/job-lock/mail', never, { ttl: 8 }));
  await store.advance(100);
  expect(await observer.holder('run-once/job-lock/mail')).toBeDefined();
  dying.faults.crash();
  const { run, backlogs } = startWorker(3_000);
  await run('abc');
  await store.advance(12_000);
  expect(backlogs()).toEqual([withoutAdvice]);
});

test('the advice is left out if the job already follows it', async () => {
  const { store, observer, startWorker } = await setUp({ overlap: 'skip' });
  const { run, backlogs } = startWorker(30_000);
  await run('a');
  await queueRun(observer, 'mail', 'b', () => 0);
  await store.advance(12_000);
  expect(backlogs()).toEqual([withoutAdvice]);
});

test('the time of a pause does not count against the advice', async () => {
  const { store, observer, startWorker } = await setUp();
  await observer.put('run-once/last/mail', '');
  await pauseJob(observer, 'mail', () => 0);
  const { run, backlogs } = startWorker(30_000);
  await run('ab');
  await store.advance(20_000);
  await resumeJob(observer, 'mail', () => 0);
  await store.advance(12_000);
  expect(backlogs()).toEqual([withAdvice]);
});
