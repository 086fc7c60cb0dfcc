// Which errors of `Job.run` have `queued: true`.
import { readFileSync } from 'node:fs';
import { compileFunction } from 'node:vm';
import { expect, test } from '@jest/globals';
import { never, startWorkers } from '../../../test/workers.js';
import { defineJob, listRuns } from '../../index.js';
import type { Job } from '../api.js';

const errorOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);

test('a wait that a timeout, a signal or a close ends says that the run is queued', async () => {
  const { store, worker } = await startWorkers();
  const { kv } = worker();
  const job = defineJob(kv, 'job', never);
  const stop = new AbortController();
  const errors = [
    errorOf(job.run('at once', { timeoutMs: 0 })),
    errorOf(job.run('timed', { timeoutMs: 500 })),
    errorOf(job.run('aborted', { signal: stop.signal })),
    errorOf(job.run('closed')),
  ];
  await store.advance(1_000);
  stop.abort();
  void kv.close();
  expect(await store.advanceUntil(Promise.all(errors))).toMatchObject(
    ['deadline', 'deadline', 'cancelled', 'cancelled'].map((code) => ({ code, queued: true })),
  );
  expect(await listRuns(worker().kv, 'job')).toHaveLength(4);
});

test('a run that may not have reached the store is not called queued', async () => {
  const { store, worker } = await startWorkers();
  const { kv, faults } = worker();
  const job = defineJob(kv, 'job', never);
  const cancelled = await errorOf(job.run('cancelled', { signal: AbortSignal.abort() }));
  faults.cut();
  const timedOut = await store.advanceUntil(errorOf(job.run('cut off', { timeoutMs: 500 })));
  expect([cancelled, timedOut]).toMatchObject([{ code: 'cancelled' }, { definite: false }]);
  expect(cancelled).not.toHaveProperty('queued');
  expect(timedOut).not.toHaveProperty('queued');
});

test('a run that has failed is not called queued, even if its task has passed on such an error', async () => {
  const { store, worker } = await startWorkers();
  const { kv } = worker();
  const inner = defineJob(kv, 'inner', never);
  const outer = defineJob(kv, 'outer', () => inner.run('a', { timeoutMs: 0 }), { attempts: 1 });
  const errors = await store.advanceUntil(Promise.all([errorOf(outer.run('a')), errorOf(outer.run('a'))]));
  expect(errors).toMatchObject([{ code: 'deadline' }, { code: 'refused' }]);
  for (const error of errors) expect(error).not.toHaveProperty('queued');
});

test("the manual's code lets a task queue the next run of its own job", async () => {
  const page = readFileSync(new URL('../../../../../docs/reference/jobs.md', import.meta.url), 'utf8');
  const [, code] = /```js\nawait (pages\.run.*?)```/s.exec(page)!;
  const queue = compileFunction(`return ${code}`, ['pages', 'nextId']) as (job: Job<void>, id: string) => Promise<void>;
  const { store, worker } = await startWorkers();
  const pages: Job<void> = defineJob(worker().kv, 'pages', async ({ id }) => {
    if (id !== '3') await queue(pages, String(Number(id) + 1));
  });
  await store.advanceUntil(pages.run('1'));
  await store.advance(5_000);
  expect(await pages.runs()).toMatchObject(['3', '2', '1'].map((id) => ({ id, state: 'done' })));
});
