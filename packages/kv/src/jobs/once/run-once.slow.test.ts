import { once } from 'node:events';
import { expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { gate, startCluster } from '../../../test/cluster.js';
import { contend, startStore } from '../../../test/store.js';
import type { FullKv, Holding, RunOnceOptions } from '../../protocol/api.js';
import { KvClient, partsOf } from '../../client/kv-client.js';
import { withJobs } from '../client-jobs.js';
import type { Backend } from '../../protocol/protocol.js';
import { runOnce } from '../../run-once.js';

const ran = { ran: true, value: 'done' };
const skipped = { ran: false };
const work = () => 'done';

/** Calls `runOnce` with a task that runs until `finish`. */
function begin(kv: FullKv, options: RunOnceOptions = {}) {
  const begun = gate<Holding>();
  const done = gate<string>();
  const task = jest.fn((held: Holding) => {
    begun.open(held);
    return done;
  });
  const result = runOnce(kv, 'job', task, { ttl: 2, ...options }).catch((error: unknown) => error);
  return { begun, task, result, finish: () => done.open('done') };
}

test('one caller runs the task, the others wait for it, and a later one writes nothing', async () => {
  const { store, kv, other } = await startStore(1);
  const first = begin(kv);
  await first.begun;
  const task = jest.fn(work);
  const second = runOnce(other, 'job', task);
  await expect(runOnce(other, 'job', task, { timeoutMs: 0 })).rejects.toMatchObject({ code: 'deadline', busy: true });
  first.finish();
  expect([await first.result, await store.advanceUntil(second)]).toEqual([ran, skipped]);
  const revision = await kv.revision();
  expect([await runOnce(kv, 'job', task), await kv.revision()]).toEqual([skipped, revision]);
  expect(task).not.toHaveBeenCalled();
});

test('the next caller runs a task whose runner has thrown or died', async () => {
  const { store, kv, other } = await startStore(1);
  const error = new SynodError('unavailable', "the task's own");
  await expect(runOnce(kv, 'job', () => Promise.reject(error))).rejects.toBe(error);
  await begin(kv).begun;
  kv.faults.crash();
  expect(await store.advanceUntil(runOnce(other, 'job', work))).toEqual(ran);
});

test('a name is independent of its prefixes, and of the lock of that name', async () => {
  const { kv } = await startStore(1);
  await contend(kv, 'a').begun;
  expect(await runOnce(kv, 'a/b', () => runOnce(kv, 'a', work))).toEqual({ ran: true, value: ran });
});

test('a record lasts for keep seconds, or for ever', async () => {
  const { store, kv } = await startStore(1);
  await runOnce(kv, 'short', work, { keep: 2 });
  await runOnce(kv, 'migration', work, { keep: Infinity });
  await store.advance(1_900);
  expect(await runOnce(kv, 'short', work)).toEqual(skipped);
  const { lease } = (await kv.get('run-once/done/short'))!;
  await store.advance(300);
  expect(await kv.timeToLive(lease!)).toBeUndefined();
  await store.advance(3_000); // for the lease that was granted ahead for the next lock
  expect(await kv.leases()).toEqual([]);
  expect([await runOnce(kv, 'short', work), await runOnce(kv, 'migration', work)]).toEqual([ran, skipped]);
});

test('a record that arrives after the lock has moved on is refused', async () => {
  const { store, kv, other } = await startStore(1);
  const first = begin(kv);
  await first.begun;
  kv.faults.cut();
  first.finish();
  const second = begin(other);
  await store.advanceUntil(second.begun);
  kv.faults.heal();
  await store.advance(2_000);
  second.finish();
  expect(await store.advanceUntil(Promise.all([first.result, second.result]))).toEqual([skipped, ran]);
});

test('a call outlasts outages before and after its task, and does not repeat the task', async () => {
  const { store, kv } = await startStore(1);
  store.crash('S1');
  const call = begin(kv);
  await store.advance(25_000);
  await store.restart('S1');
  await store.advanceUntil(call.begun);
  kv.faults.cut();
  call.finish();
  await store.advance(15_000);
  kv.faults.heal();
  expect(await store.advanceUntil(call.result)).toEqual(ran);
  expect(call.task).toHaveBeenCalledTimes(1);
});

test('a runner finds its own record after it has lost the answer and the lock', async () => {
  const { a, clock } = await startCluster();
  let losesAnswer = false;
  const call: Backend['call'] = async (method, request, options) => {
    const response = await a.backend.call(method, request, options);
    if (method !== 'txn' || !losesAnswer) return response;
    losesAnswer = false;
    await a.breakLock('run-once/lock/job');
    throw new SynodError('unavailable', 'the connection was lost', { definite: false });
  };
  const job = begin(withJobs(new KvClient({ ...a.backend, call }, undefined, clock)));
  await job.begun;
  losesAnswer = true;
  job.finish();
  expect(await clock.advanceUntil(job.result)).toEqual(ran);
  expect(await a.leases()).toEqual([(await a.get('run-once/done/job'))!.lease]);
});

test('an outage beyond timeoutMs says whether the task has run', async () => {
  const { store, kv } = await startStore(1);
  const options = { timeoutMs: 2_000 };
  const after = runOnce(kv, 'job', () => store.crash('S1'), options);
  await expect(store.advanceUntil(after, 5_000)).rejects.toThrow('the task job has run, but');
  const before = runOnce(kv, 'job', work, options);
  await expect(store.advanceUntil(before, 5_000)).rejects.toMatchObject({ definite: true });
});

test('a task that loses every lock starts only twice', async () => {
  const { store, kv, other } = await startStore(1);
  const task = jest.fn(({ signal }: Holding) =>
    Promise.all([once(signal, 'abort'), other.breakLock('run-once/lock/job')]),
  );
  await expect(store.advanceUntil(runOnce(kv, 'job', task))).rejects.toMatchObject({ code: 'lock_lost' });
  expect(task).toHaveBeenCalledTimes(2);
});

test('a task that returns after its signal has fired is not recorded', async () => {
  const { kv, other } = await startStore(1);
  const call = begin(kv);
  (await call.begun).signal.addEventListener('abort', call.finish);
  await kv.close();
  expect(await call.result).toMatchObject({ code: 'cancelled', message: expect.stringContaining('told to stop') });
  expect(await runOnce(other, 'job', work)).toEqual(ran);
});

test('a close with a grace period renews the lock, cancels waiters when the task ends, and lets the task be recorded', async () => {
  const { a, b, clock } = await startCluster();
  const runner = begin(a);
  await runner.begun;
  const waiter = begin(a);
  await clock.advance(0);
  const closed = Promise.all([a.close({ graceMs: Infinity }), a.close()]);
  await clock.advance(6_000);
  runner.finish();
  expect(await waiter.result).toMatchObject({ code: 'cancelled' });
  await expect(a.lock('new', work)).rejects.toMatchObject({ code: 'cancelled' });
  await closed;
  expect([await runner.result, await clock.advanceUntil(runOnce(b, 'job', work))]).toEqual([ran, skipped]);
});

test.each(['runOnce', 'lock'])('the caller of %s has its result before a graceful close resolves', async (method) => {
  const { store, kv: remote } = await startStore(1);
  const { backend, clock } = partsOf(remote).context;
  // A real connection closes without a turn of the event loop.
  const closesAtOnce: Backend = {
    call: (...args) => backend.call(...args),
    watch: (...args) => backend.watch(...args),
    close: async () => {},
  };
  const kv = withJobs(new KvClient(closesAtOnce, undefined, clock));
  const begun = gate();
  const done = gate<string>();
  const task = () => {
    begun.open();
    return done;
  };
  const order: string[] = [];
  async function caller() {
    await (method === 'lock' ? kv.lock('job', task) : runOnce(kv, 'job', task));
    // A program's own layers of async functions.
    for (let layer = 0; layer < 100; layer++) await Promise.resolve();
    order.push('result');
  }
  const called = caller();
  await store.advanceUntil(begun);
  const closed = kv.close({ graceMs: Infinity }).then(() => order.push('closed'));
  done.open('done');
  await store.advanceUntil(Promise.all([called, closed]));
  expect(order).toEqual(['result', 'closed']);
});

test('an endless grace period does not wait for ever for a store that is gone', async () => {
  const { store, kv } = await startStore(1);
  const call = begin(kv);
  await call.begun;
  store.crash('S1');
  call.finish();
  await kv.close({ graceMs: Infinity });
  expect(await store.advanceUntil(call.result)).toMatchObject({ code: 'cancelled', definite: false });
});

test('a request that times out after the close ends the call with `cancelled`', async () => {
  const timedOut = gate<SynodError>();
  const backend: Backend = {
    call: async () => Promise.reject(await timedOut),
    watch: jest.fn<Backend['watch']>(),
    close: async () => {},
  };
  const kv = withJobs(new KvClient(backend, undefined));
  const call = begin(kv);
  await kv.close();
  timedOut.open(new SynodError('deadline', 'no answer in time'));
  expect(await call.result).toMatchObject({ code: 'cancelled' });
});

test('a signal fires at the end of the grace period, and at once if close is given something else', async () => {
  const { a, b, clock } = await startCluster();
  const first = await contend(a, 'x').begun;
  const second = await clock.advanceUntil(contend(b, 'y').begun);
  await expect(a.close({ graceMs: NaN })).rejects.toMatchObject({ code: 'invalid_argument' });
  void a.close({ graceMs: 500 });
  void b.close('SIGTERM' as never);
  await clock.advance(499);
  expect([first.signal.aborted, second.signal.aborted]).toEqual([false, true]);
  await clock.advance(2);
  expect(first.signal.aborted).toBe(true);
});

test('bad arguments are refused, also for a job that is done', async () => {
  const { kv } = await startStore(1);
  await runOnce(kv, 'job', work);
  const options = [null, { keep: 0 }, { keep: '7' }, { keep: 1e10 }, { ttl: NaN }, { timeoutMs: -1 }, { signal: 1 }];
  const results = await Promise.allSettled([
    ...options.map((each) => runOnce(kv, 'job', work, each as never)),
    runOnce(kv, '', work),
    runOnce(kv, 'job', 'work' as never),
    runOnce(Promise.resolve(kv) as never, 'job', work),
  ]);
  expect(results).toMatchObject(results.map(() => ({ reason: { code: 'invalid_argument' } })));
});
