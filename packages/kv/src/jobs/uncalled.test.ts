// Attempts whose start is recorded, and whose task is never called.
import { expect, jest, test } from '@jest/globals';
import { settled, startWorkers } from '../../test/workers.js';
import type { FullKv } from '../protocol/api.js';
import { defineJob } from '../define-job.js';
import { listRuns } from '../list-runs.js';
import { runOnce } from '../run-once.js';

const uncalled = { outcome: 'interrupted', error: 'its task was never called' };

/** Resolves when the store has the start of a worker's attempt, and the answer is still on its way. */
async function untilStartIsRecorded(start: (kv: FullKv) => Promise<unknown>) {
  const workers = await startWorkers();
  const { store, observer, worker } = workers;
  const own = worker();
  own.faults.delay(50);
  const call = settled(start(own.kv));
  const isRecorded = async () => (await observer.list('run-once/')).some(({ value }) => value.includes('"running"'));
  while (!(await isRecorded())) await store.advance(10);
  return { ...workers, own, call };
}

test.each([
  ['is alone', 1, 0],
  ['finds that another has given the run up', 1, 1],
  ['finds that another has counted the attempt', 2, 1],
])('a job keeps all its attempts if a worker stalls before the task, and then %s', async (_, attempts, rivals) => {
  const task = jest.fn(() => Promise.reject(new Error('no')));
  const define = (kv: FullKv) => defineJob(kv, 'mail', task, { attempts, pauseMs: 20_000 });
  const { store, observer, worker, block, own } = await untilStartIsRecorded((kv) => define(kv).run('monday'));
  if (rivals > 0) define(worker().kv);
  await block(own, 15_000);
  expect(task).not.toHaveBeenCalled();
  await store.advance(45_000);
  expect(task).toHaveBeenCalledTimes(attempts);
  const failures = Array.from({ length: attempts }, () => ({ outcome: 'failed' }));
  expect(await listRuns(observer, 'mail')).toMatchObject([{ state: 'failed', attempts: [uncalled, ...failures] }]);
});

test('runOnce keeps its only attempt if its process stalls before the task', async () => {
  const start = (kv: FullKv) => runOnce(kv, 'mail', () => 'sent', { attempts: 1 });
  const { store, block, own, call } = await untilStartIsRecorded(start);
  await block(own, 15_000);
  expect(await store.advanceUntil(call)).toEqual({ ran: true, value: 'sent' });
  expect(own.warnings).toEqual([]);
});

test('a caller of runOnce that is cancelled before its task leaves the only attempt to the next', async () => {
  const cancel = new AbortController();
  const start = (kv: FullKv) => runOnce(kv, 'mail', () => 'first', { attempts: 1, signal: cancel.signal });
  const { store, worker, call } = await untilStartIsRecorded(start);
  const next = runOnce(worker().kv, 'mail', () => 'second', { attempts: 1 });
  cancel.abort();
  expect(await store.advanceUntil(next)).toEqual({ ran: true, value: 'second' });
  expect(await call).toMatchObject({ code: 'cancelled' });
});
