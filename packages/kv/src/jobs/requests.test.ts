// The requests that a run takes, and the cases in which a saved round trip must be made after all.
import { expect, jest, test } from '@jest/globals';
import { gate } from '../../test/cluster.js';
import { startWorkers } from '../../test/workers.js';
import type { FullKv } from '../protocol/api.js';
import { KvClient, partsOf } from '../client/kv-client.js';
import { withJobs } from './client-jobs.js';
import { keysOf, rangeOf } from '../protocol/requests.js';
import { defineJob } from '../define-job.js';
import { EtcdError } from '../protocol/errors.js';
import { listRuns } from '../list-runs.js';
import type { Backend } from '../protocol/protocol.js';
import { runOnce } from '../run-once.js';
import { newRecord, withStart } from './attempts.js';

/** A store, and a worker whose backend the test changes. */
async function startWith(change: (backend: Backend) => Partial<Backend>) {
  const { store, observer } = await startWorkers();
  const { backend, clock } = partsOf(store.client()).context;
  const kv = withJobs(new KvClient({ ...backend, ...change(backend) }, undefined, clock));
  await store.advance(5_000);
  return { store, observer, kv };
}

test('a run of a busy job reads nothing, and its caller waits for five round trips', async () => {
  const { store, worker } = await startWorkers();
  const { kv, faults, requests } = worker();
  const job = defineJob(kv, 'mail', () => 'sent');
  await store.advance(5_000);
  for (const id of 'abc') await store.advanceUntil(job.run(id));
  await store.advance(10);
  requests.length = 0;
  faults.delay(10);
  const { clock } = partsOf(kv).context;
  const began = clock.now();
  const ended = await store.advanceUntil(job.run('d').then(() => clock.now()));
  await store.advance(100);
  expect(requests).toEqual(['txn', 'lockJoin', 'txn', 'leaseGrant', 'txn', 'lockLeave']);
  expect(Math.floor((ended - began) / 20)).toBe(5);
});

test('a worker with a backlog takes four round trips for each run, because it does not await its release', async () => {
  const { store, worker } = await startWorkers();
  const { kv, faults, requests } = worker();
  const { clock } = partsOf(kv).context;
  const starts: { time: number; requests: number }[] = [];
  const job = defineJob(kv, 'mail', () => void starts.push({ time: clock.now(), requests: requests.length }));
  await store.advance(5_000);
  faults.delay(10);
  await store.advanceUntil(Promise.all(Array.from({ length: 30 }, (_, id) => job.run(`${id}`))));
  const first = starts[9]!;
  const last = starts[29]!;
  const perRun = { roundTrips: (last.time - first.time) / 20 / 20, requests: (last.requests - first.requests) / 20 };
  expect(perRun).toEqual({ roundTrips: 4, requests: 5 });
});

test.each([0, 10_000])(
  'close with a grace period of %i ms waits for the release of the lock of a job',
  async (graceMs) => {
    const released = gate();
    const { store, observer, kv } = await startWith((backend) => ({
      async call(method, ...rest) {
        if (method === 'lockLeave') await released;
        return backend.call(method, ...rest);
      },
    }));
    await store.advanceUntil(defineJob(kv, 'mail', () => 'sent').run('monday'));
    await store.advance(100);
    let isClosed = false;
    const closed = kv.close({ graceMs }).then(() => (isClosed = true));
    await store.advance(500);
    expect(isClosed).toBe(false);
    released.open();
    await store.advanceUntil(closed);
    expect(await observer.list('run-once/job-lock/')).toEqual([]);
  },
);

test.each([
  [1, 'failed', ['lost']],
  [2, 'done', ['lost', 'done']],
])('an attempt that the watch has not shown yet counts towards %i attempts', async (attempts, state, outcomes) => {
  const { store, observer, kv } = await startWith((backend) => ({
    async *watch(...args) {
      for await (const events of backend.watch(...args)) yield events.filter(({ kv }) => kv!.version < 2n);
    },
  }));
  const task = jest.fn();
  defineJob(kv, 'mail', task, { attempts });
  await store.advance(100);
  const key = 'run-once/open/mail/monday';
  await observer.put(key, newRecord(0));
  await observer.put(key, withStart(newRecord(0), 1, { host: 'crashed', pid: 1 }, 0));
  await store.advance(60_000);
  expect(task).toHaveBeenCalledTimes(attempts - 1);
  const [run] = await listRuns(observer, 'mail');
  expect(run).toMatchObject({ state, attempts: outcomes.map((outcome) => ({ outcome })) });
});

const runners = {
  'a job': (kv: FullKv, task: () => string) => defineJob(kv, 'mail', task, { keep: 60 }).run('monday'),
  runOnce: (kv: FullKv, task: () => string) => runOnce(kv, 'mail', task, { keep: 60 }),
};

test.each(Object.entries(runners))('%s records its end although the first grant for it is refused', async (_, run) => {
  let refusesGrant = false;
  const { store, observer, kv } = await startWith((backend) => ({
    call(method, ...rest) {
      if (method !== 'leaseGrant' || !refusesGrant) return backend.call(method, ...rest);
      refusesGrant = false;
      return Promise.reject(new EtcdError('tooManyRequests'));
    },
  }));
  const task = jest.fn(() => {
    refusesGrant = true;
    return 'sent';
  });
  expect(await store.advanceUntil(run(kv, task))).toEqual({ ran: true, value: 'sent' });
  expect(refusesGrant).toBe(false);
  await store.advance(50_000);
  expect(await store.advanceUntil(run(observer, task))).toEqual({ ran: false });
  expect(task).toHaveBeenCalledTimes(1);
});

test('runOnce with timeoutMs: 0 records its end although later requests overtake a grant', async () => {
  const { store, observer, kv } = await startWith((backend) => ({
    async call(method, ...rest) {
      if (method === 'leaseGrant') await backend.call('range', rangeOf(keysOf('any')), {});
      return backend.call(method, ...rest);
    },
  }));
  await kv.get('connect');
  expect(await store.advanceUntil(runOnce(kv, 'mail', () => 'sent', { timeoutMs: 0 }))).toMatchObject({ ran: true });
  expect(await observer.get('run-once/done/mail')).toBeDefined();
});
