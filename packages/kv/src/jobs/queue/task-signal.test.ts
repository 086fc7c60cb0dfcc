// The signal of a task that has ended. It must fire before the lock is gone, and must not fail a task that has succeeded.
import { once } from 'node:events';
import { describe, expect, test } from '@jest/globals';
import { gate } from '../../../test/cluster.js';
import { settled, startWith, startWorkers } from '../../../test/workers.js';
import { defineJob } from '../../define-job.js';
import { listRuns } from '../../list-runs.js';
import type { FullKv } from '../../protocol/api.js';
import { runOnce } from '../../run-once.js';
import { scheduleJob } from '../../schedule-job.js';
import { pauseJob } from '../admin/commands.js';
import type { Job, JobContext, JobOptions } from '../api.js';
import type { JobTask } from '../definition.js';

const lockPrefix = 'run-once/job-lock/mail/';

type Define = (kv: FullKv, task: JobTask<unknown>, options: JobOptions) => Job<unknown>;
const definers: [string, Define][] = [
  ['defineJob', (kv, task, options) => defineJob(kv, 'mail', task, options)],
  ['scheduleJob', (kv, task, options) => scheduleJob(kv, 'mail', '0 0 1 6 *', task, { ...options, timeZone: 'UTC' })],
];

/**
 * A worker that runs the task for `a`, while `b` waits. `endTask` lets the task go on to `finish`. From then on, the
 * worker's requests arrive, but it gets no answer and no event until `resumeLink`.
 */
async function startBacklog(define: Define, finish: JobTask<unknown>, options: JobOptions = {}) {
  const linkResumed = gate();
  let isLinkSlow = false;
  const { store, observer, kv } = await startWith((backend) => ({
    async call(...args) {
      const response = await backend.call(...args);
      if (isLinkSlow) await linkResumed;
      return response;
    },
    async *watch(...args) {
      for await (const events of backend.watch(...args)) {
        if (isLinkSlow) await linkResumed;
        yield events;
      }
    },
  }));
  const begun = gate<JobContext>();
  const mayEnd = gate();
  const task = async (context: JobContext) => {
    if (context.id !== 'a') return 'later';
    begun.open(context);
    await mayEnd;
    return finish(context);
  };
  const job = define(kv, task, { attempts: 1, ...options });
  await store.advance(100);
  const result = settled(job.run('a'));
  void settled(job.run('b'));
  const context = await store.advanceUntil(begun);
  await store.advance(500);
  const [holder] = await observer.list(lockPrefix);
  const endTask = async () => {
    isLinkSlow = true;
    mayEnd.open();
    await store.advance(1_000);
  };
  const isLockGone = async () => (await observer.get(holder!.key)) === undefined;
  return { store, observer, kv, context, result, endTask, isLockGone, resumeLink: () => linkResumed.open() };
}

const sent = { ran: true, value: 'sent' };
const failure = new Error('a bad item');

describe.each(definers)('with a backlog of %s, the signal has fired when the lock is gone', (_, define) => {
  test.each<[string, JobTask<unknown>, unknown]>([
    ['returns', ({ signal }) => (signal.aborted ? 'stopped' : 'sent'), sent],
    ['reads its signal only after its end', () => 'sent', sent],
    ['throws', () => Promise.reject(failure), failure],
  ])('for a task that %s', async (_, finish, expected) => {
    const { store, context, result, endTask, isLockGone, resumeLink } = await startBacklog(define, finish);
    await endTask();
    expect(await isLockGone()).toBe(true);
    expect(context.signal.reason).toMatchObject({ code: 'cancelled' });
    resumeLink();
    expect(await store.advanceUntil(result)).toEqual(expected);
  });

  test('for a task that exceeds limitMs, and it keeps the reason deadline', async () => {
    const finish = ({ signal }: JobContext) => once(signal, 'abort');
    const { store, context, result, endTask, isLockGone, resumeLink } = await startBacklog(define, finish, {
      limitMs: 1_000,
    });
    await endTask();
    expect(await isLockGone()).toBe(true);
    expect(context.signal.reason).toMatchObject({ code: 'deadline' });
    resumeLink();
    expect(await store.advanceUntil(result)).toMatchObject({ code: 'deadline' });
  });

  test('for a job that was paused during the task', async () => {
    const { observer, context, endTask, isLockGone } = await startBacklog(define, () => 'sent');
    await pauseJob(observer, 'mail', () => 0);
    await endTask();
    expect(await isLockGone()).toBe(true);
    expect(context.signal.reason).toMatchObject({ code: 'cancelled' });
  });
});

describe.each([0, 10_000])('a close with a grace period of %i ms', (graceMs) => {
  const [, define] = definers[0]!;

  test('does not fail a run of a backlog whose end is on its way', async () => {
    const { store, observer, kv, result, endTask, resumeLink } = await startBacklog(define, () => 'sent');
    await endTask();
    const closed = kv.close({ graceMs });
    resumeLink();
    await store.advanceUntil(closed);
    expect(await result).toEqual(sent);
    expect(await observer.list(lockPrefix)).toEqual([]);
  });

  test('does not fail a run of a backlog if the signal itself causes it', async () => {
    const { store, observer, kv, context, result, endTask, resumeLink } = await startBacklog(define, () => 'sent');
    const closed = gate();
    context.signal.addEventListener('abort', () => void kv.close({ graceMs }).then(closed.open));
    resumeLink();
    await endTask();
    await store.advanceUntil(closed);
    expect(await result).toEqual(sent);
    expect(await listRuns(observer, 'mail')).toContainEqual(expect.objectContaining({ id: 'a', state: 'done' }));
  });
});

test.each<[string, (kv: FullKv, task: JobTask<string>) => Promise<unknown>]>([
  ['runOnce', (kv, task) => runOnce(kv, 'mail', (held) => task({ ...held, id: 'a', attempt: 1 }))],
  [
    'a run of a backlog',
    (kv, task) => {
      const job = defineJob(kv, 'mail', task);
      const first = job.run('a');
      void settled(job.run('b'));
      return first;
    },
  ],
])('%s that finishes in the grace period of a close resolves, and its signal fires', async (_, run) => {
  const { store, worker } = await startWorkers();
  const { kv, faults } = worker();
  const begun = gate<AbortSignal>();
  const mayEnd = gate();
  const result = run(kv, async ({ signal }) => {
    begun.open(signal);
    await mayEnd;
    return 'sent';
  });
  const signal = await store.advanceUntil(begun);
  faults.delay(10);
  const closed = kv.close({ graceMs: 10_000 });
  await store.advance(1_000);
  mayEnd.open();
  expect(await store.advanceUntil(result)).toEqual(sent);
  await store.advanceUntil(closed);
  expect(signal.reason).toMatchObject({ code: 'cancelled' });
});
