import { once } from 'node:events';
import { describe, expect, jest, test } from '@jest/globals';
import { gate } from '../../../test/cluster.js';
import { never, settled, startWorkers } from '../../../test/workers.js';
import type { FullKv } from '../../protocol/api.js';
import { defineJob } from '../../define-job.js';
import type { Job, JobContext } from '../api.js';
import { retryRun } from '../admin/commands.js';
import { jobNames } from '../admin/history.js';
import { openKv } from '../../open-kv.js';

const work = ({ id }: JobContext) => `sent ${id}`;
const failure = new Error('no such table\n    at query');
const fail = () => Promise.reject(failure);

/** For example `b running: lost running`. */
async function summary(job: Job<unknown>, limit?: number): Promise<string[]> {
  const runs = await job.runs({ limit });
  return runs.map(({ id, state, attempts }) => `${id} ${state}: ${attempts.map((each) => each.outcome).join(' ')}`);
}

/** A task that runs until its signal fires, or until `finish`. */
function slowTask() {
  const begun = gate<JobContext>();
  const done = gate<string>();
  const task = jest.fn((context: JobContext) => {
    begun.open(context);
    return Promise.race([done, once(context.signal, 'abort')]);
  });
  return { task, begun, finish: () => done.open('done') };
}

describe('a tick that fires on every worker', () => {
  test('runs once, and one caller gets its value', async () => {
    const { store, worker } = await startWorkers();
    const task = jest.fn(work);
    const workers = [worker(), worker(), worker()];
    const jobs = workers.map(({ kv }) => defineJob(kv, 'invoices', task));
    const results = await store.advanceUntil(Promise.all([...jobs, ...jobs].map((job) => job.run('monday'))));
    expect(results.filter(({ ran }) => ran)).toEqual([{ ran: true, value: 'sent monday' }]);
    expect(await jobs[1]!.run('monday')).toEqual({ ran: false });
    await store.advance(2_000);
    expect(task).toHaveBeenCalledTimes(1);
    expect(await summary(jobs[2]!)).toEqual(['monday done: done']);
    expect(workers.flatMap(({ warnings }) => warnings)).toEqual([]);
  });

  test('runs in the process of its caller, and needs no time to pass', async () => {
    const { worker } = await startWorkers();
    defineJob(worker().kv, 'invoices', () => 'elsewhere');
    const job = defineJob(worker().kv, 'invoices', work);
    for (const id of ['a', 'b', 'c']) expect(await job.run(id)).toEqual({ ran: true, value: `sent ${id}` });
  });

  test('gives the task its id, its attempt, and a guard that holds', async () => {
    const { worker } = await startWorkers();
    const { kv } = worker();
    const job = defineJob(kv, 'invoices', async ({ id, attempt, signal, token, guard }) => {
      const { succeeded } = await kv.transaction({ if: [guard], then: [{ put: 'sent', value: id }] });
      return [id, attempt, signal.aborted, token > 0, succeeded];
    });
    expect(await job.run('monday')).toEqual({ ran: true, value: ['monday', 1, false, true, true] });
  });
});

describe('a run that has reached the store is finished without a further call', () => {
  test('after a crash', async () => {
    const { store, worker } = await startWorkers();
    const first = worker();
    const { task, begun } = slowTask();
    void defineJob(first.kv, 'invoices', task).run('monday');
    await begun;
    first.faults.crash();
    const successor = defineJob(worker().kv, 'invoices', work);
    await store.advance(15_000);
    expect(await summary(successor)).toEqual(['monday done: lost done']);
  });

  test('after more graceful stops than it has attempts, each of all workers', async () => {
    const { store, worker } = await startWorkers();
    for (let deploy = 0; deploy < 4; deploy++) {
      const { kv } = worker();
      const { task, begun } = slowTask();
      const job = defineJob(kv, 'invoices', task, { attempts: 1 });
      const call = deploy === 0 ? settled(job.run('monday')) : { code: 'cancelled' };
      expect(await store.advanceUntil(begun)).toMatchObject({ attempt: deploy + 1 });
      await store.advanceUntil(kv.close({ graceMs: deploy % 2 === 0 ? 1_000 : 0 }));
      expect(await call).toMatchObject({ code: 'cancelled' });
    }
    const successor = defineJob(worker().kv, 'invoices', work, { attempts: 1 });
    await store.advance(2_000);
    expect(await summary(successor)).toEqual([`monday done: ${'interrupted '.repeat(4)}done`]);
  });

  test('after a kill during the grace period, which uses up no attempt', async () => {
    const { store, worker } = await startWorkers();
    const { kv, faults } = worker();
    const begun = gate();
    void settled(defineJob(kv, 'invoices', () => (begun.open(), never()), { attempts: 1 }).run('monday'));
    await begun;
    void kv.close({ graceMs: 10_000 });
    await store.advance(1_600);
    faults.crash();
    const successor = defineJob(worker().kv, 'invoices', work, { attempts: 1 });
    await store.advance(15_000);
    expect(await summary(successor)).toEqual(['monday done: interrupted done']);
  });

  test('if its tick has fired while the only worker was stopping', async () => {
    const { store, worker } = await startWorkers();
    const { kv } = worker();
    const { task, begun, finish } = slowTask();
    const job = defineJob(kv, 'invoices', task);
    const running = job.run('monday');
    await begun;
    const closed = kv.close({ graceMs: Infinity });
    await expect(job.run('tuesday')).rejects.toThrow('the run stays queued');
    finish();
    expect(await store.advanceUntil(running)).toEqual({ ran: true, value: 'done' });
    await store.advanceUntil(closed);
    const successor = defineJob(worker().kv, 'invoices', work);
    await store.advance(2_000);
    expect(await summary(successor)).toEqual(['tuesday done: done', 'monday done: done']);
  });

  test('after its caller has given up', async () => {
    const { store, worker } = await startWorkers();
    const { task, begun, finish } = slowTask();
    const job = defineJob(worker().kv, 'invoices', task);
    const stop = new AbortController();
    const calls = [job.run('monday', { signal: stop.signal }), job.run('monday', { timeoutMs: 500 })].map(settled);
    const { signal } = await begun;
    stop.abort();
    expect(await store.advanceUntil(Promise.all(calls))).toMatchObject([{ code: 'cancelled' }, { code: 'deadline' }]);
    expect(signal.aborted).toBe(false);
    finish();
    await store.advance(100);
    expect(await summary(job)).toEqual(['monday done: done']);
  });

  test('after a pause that is longer than keep, which begins only at its end', async () => {
    const { store, observer, worker } = await startWorkers();
    const { kv, faults } = worker();
    const crashed = gate();
    void defineJob(kv, 'invoices', () => (faults.crash(), crashed.open(), never()), { keep: 5 }).run('monday');
    await crashed;
    await store.advance(60_000);
    const successor = defineJob(worker().kv, 'invoices', work, { keep: 5 });
    expect(await summary(successor)).toEqual(['monday waiting: lost']);
    await store.advance(5_000);
    expect(await summary(successor)).toEqual(['monday done: lost done']);
    await store.advance(5_000);
    const left = await observer.list('');
    expect([left.map(({ key }) => key), await observer.leases()]).toEqual([['run-once/last/invoices'], []]);
  });

  test('after an outage of the store before and after its task, which is not repeated', async () => {
    const { store, worker } = await startWorkers();
    const { kv, faults } = worker();
    const { task, begun, finish } = slowTask();
    store.crash('S1');
    const call = defineJob(kv, 'invoices', task).run('monday');
    await store.advance(25_000);
    await store.restart('S1');
    await store.advanceUntil(begun);
    faults.cut();
    finish();
    await store.advance(25_000);
    faults.heal();
    expect(await store.advanceUntil(call)).toEqual({ ran: true, value: 'done' });
    expect(task).toHaveBeenCalledTimes(1);
  });

  test('by a worker whose watch has fallen behind a compaction', async () => {
    const { store, observer, worker } = await startWorkers();
    const away = worker();
    const job = defineJob(away.kv, 'invoices', work);
    await store.advance(100);
    away.faults.cut();
    away.faults.reset();
    const { kv, faults } = worker();
    const crashed = gate();
    void defineJob(kv, 'invoices', () => (faults.crash(), crashed.open(), never())).run('monday');
    await crashed;
    await observer.compact(await observer.put('other', ''));
    away.faults.heal();
    await store.advance(20_000);
    expect(await summary(job)).toEqual(['monday done: lost done']);
  });
});

describe('a run that fails', () => {
  test('keeps its error through an outage that costs the lock', async () => {
    const { store, worker } = await startWorkers();
    const { kv, faults } = worker();
    const failed = gate();
    const job = defineJob(kv, 'invoices', ({ attempt }) => {
      if (attempt > 1) return 'sent';
      faults.cut();
      failed.open();
      throw failure;
    });
    const call = job.run('monday');
    await store.advanceUntil(failed);
    await store.advance(25_000);
    faults.heal();
    expect(await store.advanceUntil(call)).toEqual({ ran: true, value: 'sent' });
    const [run] = await job.runs();
    expect(run!.attempts).toMatchObject([{ outcome: 'failed', error: 'no such table' }, { outcome: 'done' }]);
  });

  test('gets three attempts among all workers, with growing pauses, and all callers hear of its last failure', async () => {
    const { store, worker } = await startWorkers();
    const workers = [worker(), worker(), worker(), worker()];
    const jobs = workers.map(({ kv }) => defineJob(kv, 'invoices', fail));
    const errors = (await store.advanceUntil(Promise.all(jobs.map((job) => settled(job.run('monday')))))) as Error[];
    expect(errors.filter((error) => error === failure)).toHaveLength(1);
    const refusal = { code: 'refused', message: expect.stringMatching(/attempt 3 .* has failed: no such table$/) };
    expect(errors.filter((error) => error !== failure)).toMatchObject([refusal, refusal, refusal]);
    await expect(jobs[0]!.run('monday')).rejects.toMatchObject(refusal);
    const { state, attempts } = (await jobs[0]!.runs())[0]!;
    const pauses = attempts.slice(1).map(({ startedAt }, i) => startedAt - attempts[i]!.endedAt!);
    expect([state, pauses]).toEqual(['failed', [1_000, 2_000]]);
    const warnings = workers.flatMap((each) => each.warnings);
    expect(warnings.filter((warning) => warning.endsWith('It will be tried again'))).toHaveLength(2);
    expect(warnings.filter((warning) => warning.includes('synod kv jobs retry invoices monday'))).toHaveLength(1);
  });

  test('by ending its process costs at most its attempts, and does not hold up the next run', async () => {
    const { store, worker } = await startWorkers();
    let crashes = 0;
    const jobs = Array.from({ length: 5 }, () => {
      const { kv, faults } = worker();
      return defineJob(kv, 'invoices', ({ id }) => (id === 'bad' ? (crashes++, faults.crash(), never()) : 'sent'));
    });
    const error = await store.advanceUntil(Promise.race(jobs.map((job) => settled(job.run('bad')))));
    expect([crashes, (error as Error).message]).toEqual([3, expect.stringMatching(/attempt 3 .* was lost/)]);
    const successor = defineJob(worker().kv, 'invoices', work);
    await store.advanceUntil(successor.run('good'));
    expect(await summary(successor)).toEqual(['good done: done', 'bad failed: lost lost lost']);
  });

  test('runs again after a retry, and keeps its place among the runs', async () => {
    const { store, observer, worker } = await startWorkers();
    const task = ({ id, attempt }: JobContext) => (id === 'a' && attempt < 4 ? fail() : 'sent');
    const job = defineJob(worker().kv, 'invoices', task, { attempts: 2 });
    for (const id of ['a', 'b', 'c', 'd']) await store.advanceUntil(settled(job.run(id)));
    await retryRun(observer, 'invoices', 'a');
    await expect(retryRun(observer, 'invoices', 'a')).rejects.toMatchObject({ code: 'refused' });
    await expect(retryRun(observer, 'invoices', 'e')).rejects.toMatchObject({ code: 'unknown_key' });
    await store.advance(5_000);
    expect((await summary(job)).at(-1)).toBe('a done: failed failed failed done');
    expect(await summary(job, 1)).toEqual(['d done: done']);
  });

  test('does not delay a graceful stop by its pause', async () => {
    const { store, worker } = await startWorkers();
    const { kv } = worker();
    const call = settled(defineJob(kv, 'invoices', fail, { pauseMs: 60_000 }).run('monday'));
    await store.advance(100);
    await store.advanceUntil(kv.close({ graceMs: Infinity }), 1_000);
    expect(await call).toMatchObject({ code: 'cancelled' });
  });
});

describe('a slow attempt', () => {
  test('gets its signal after limitMs, and has failed', async () => {
    const { store, worker } = await startWorkers();
    const job = defineJob(worker().kv, 'invoices', slowTask().task, { limitMs: 500, attempts: 2 });
    expect(await store.advanceUntil(settled(job.run('monday')))).toMatchObject({ code: 'deadline' });
    const failed = { outcome: 'failed', error: 'the attempt has exceeded its limitMs of 500' };
    expect(await job.runs()).toMatchObject([{ state: 'failed', attempts: [failed, failed] }]);
  });

  test.each([
    ['soon after limitMs', 500, 6_000],
    ['after an hour without a limit (large)', undefined, 3_601_000],
  ])(
    'that ignores its signal is reported as stuck %s, and is done if it returns',
    async (_, limitMs, waitMs) => {
      const { store, worker } = await startWorkers();
      const { kv, warnings } = worker();
      const done = gate();
      const other = jest.fn(work);
      const job = defineJob(kv, 'invoices', () => done, { limitMs, ttl: 600 });
      defineJob(worker().kv, 'invoices', other, { ttl: 600 });
      const call = job.run('monday');
      await store.advance(waitMs);
      expect(await summary(job)).toEqual(['monday stuck: stuck']);
      expect(warnings).toEqual([expect.stringMatching(/^task-stuck: the run monday of the job invoices .*restart/)]);
      done.open();
      expect(await store.advanceUntil(call)).toMatchObject({ ran: true });
      expect(other).not.toHaveBeenCalled();
    },
    60_000,
  );

  test('that blocks its process beyond the TTL is recorded without a second start', async () => {
    const { store, worker, block } = await startWorkers();
    const own = worker();
    const begun = gate();
    const unblocked = gate();
    const task = jest.fn(({ id }: JobContext) => (begun.open(), unblocked.then(() => id)));
    const call = defineJob(own.kv, 'migration', task, { ttl: 2, attempts: 1 }).run('7');
    await begun;
    await block(own, 3_000);
    unblocked.open();
    expect([await store.advanceUntil(call), task.mock.calls.length]).toEqual([{ ran: true, value: '7' }, 1]);
    expect(own.warnings).toEqual([expect.stringMatching(/^task-lost-lock: .*`ttl`/)]);
  });

  test('that blocks whichever worker takes it is done after two starts at most', async () => {
    const { store, blockingWorkers } = await startWorkers();
    const define = (kv: FullKv, task: () => Promise<void>) => defineJob(kv, 'migration', task, { ttl: 2, pauseMs: 0 });
    const { started: jobs, count } = blockingWorkers(define);
    const results = await store.advanceUntil(Promise.all(jobs.map((job) => job.run('7'))));
    expect([count.starts, results.filter(({ ran }) => ran).length]).toEqual([2, 1]);
  });

  test('that blocks is done although another worker has given up its only attempt', async () => {
    const { store, worker, block } = await startWorkers();
    const own = worker();
    const begun = gate();
    const unblocked = gate();
    const options = { ttl: 2, attempts: 1 };
    const other = defineJob(worker().kv, 'migration', work, options);
    const call = defineJob(own.kv, 'migration', () => (begun.open(), unblocked), options).run('7');
    await begun;
    await block(own, 6_000);
    await store.advance(100);
    expect(await summary(other)).toEqual(['7 failed: lost']);
    unblocked.open();
    expect(await store.advanceUntil(call)).toMatchObject({ ran: true });
    expect(await summary(other)).toEqual(['7 done: done']);
  });

  test('that hangs beyond limitMs uses up its attempt, although its process then stops gracefully', async () => {
    const { store, worker } = await startWorkers();
    const { kv, faults } = worker();
    const options = { limitMs: 500, attempts: 1 };
    void settled(defineJob(kv, 'invoices', never, options).run('monday'));
    await store.advance(1_000);
    await store.advanceUntil(kv.close({ graceMs: 1_000 }));
    faults.crash();
    const successor = defineJob(worker().kv, 'invoices', never, options);
    await store.advance(15_000);
    expect(await summary(successor)).toEqual(['monday failed: lost']);
  });

  test('gets its signal if somebody deletes the run, and the next run goes on', async () => {
    const { store, observer, worker } = await startWorkers();
    const { task, begun } = slowTask();
    const { kv, warnings } = worker();
    const job = defineJob(kv, 'invoices', (context) => (context.id === 'a' ? task(context) : 'sent'));
    const calls = ['a', 'b'].map((id) => settled(job.run(id)));
    await begun;
    await observer.delete('run-once/open/invoices/a');
    expect(await store.advanceUntil(Promise.all(calls))).toMatchObject([{ code: 'unknown_key' }, { ran: true }]);
    expect(await summary(job)).toEqual(['b done: done']);
    expect(warnings.filter((warning) => warning.startsWith('job-failed'))).toEqual([]);
  });
});

describe('runs of one job', () => {
  test('wait in the order of their arrival, and only a lasting backlog causes one warning', async () => {
    const { store, worker } = await startWorkers();
    const events: string[] = [];
    const first = gate();
    const task = async ({ id }: JobContext) => {
      events.push(`+${id}`);
      await first;
      events.push(`-${id}`);
    };
    const workers = [worker(), worker()];
    const jobs = workers.map(({ kv }) => defineJob(kv, 'invoices', task));
    const calls: Promise<unknown>[] = [];
    for (const [i, id] of ['c', 'a', 'd', 'b'].entries()) {
      calls.push(jobs[i % 2]!.run(id));
      await store.advance(1_000);
    }
    expect(await summary(jobs[0]!)).toEqual(['b waiting: ', 'd waiting: ', 'a waiting: ', 'c running: running']);
    expect(workers[0]!.warnings).toEqual([]);
    await store.advance(10_000);
    first.open();
    await store.advanceUntil(Promise.all(calls));
    expect(events.join('')).toBe('+c-c+a-a+d-d+b-b');
    expect(workers[0]!.warnings).toEqual([expect.stringMatching(/^job-backlog: the job invoices .* the run c\./)]);
  });

  test("are recorded as skipped with overlap: 'skip', and stay so for a late caller", async () => {
    const { store, worker } = await startWorkers();
    const { task, begun, finish } = slowTask();
    const job = defineJob(worker().kv, 'invoices', task, { overlap: 'skip' });
    const calls = [job.run('a')];
    await begun;
    calls.push(job.run('a'));
    for (const id of ['b', 'c', 'd']) expect(await job.run(id)).toEqual({ ran: false });
    finish();
    expect(await store.advanceUntil(Promise.all(calls))).toEqual([{ ran: true, value: 'done' }, { ran: false }]);
    expect(await job.run('b')).toEqual({ ran: false });
    expect(await summary(job, 1)).toEqual(['d skipped: ']);
    expect(await job.run('e')).toMatchObject({ ran: true });
    expect(await summary(job)).toEqual(['e done: done', 'd skipped: ', 'c skipped: ', 'b skipped: ', 'a done: done']);
  });

  test('are apart from those of a job whose name begins alike', async () => {
    const { observer, worker } = await startWorkers();
    const { kv } = worker();
    const names = ['a', 'a/b', 'a%2Fb'];
    const jobs = names.map((name) => defineJob(kv, name, () => name));
    const results = await Promise.all([jobs[0]!.run('b/c'), jobs[1]!.run('c'), jobs[2]!.run('c')]);
    expect(results).toEqual(names.map((value) => ({ ran: true, value })));
    expect([await summary(jobs[0]!), await jobNames(observer)]).toEqual([['b/c done: done'], names.toSorted()]);
  });
});

test('an idle job costs one watch, and a tick the same requests after any number of runs (large)', async () => {
  const { store, worker } = await startWorkers();
  const { kv, requests } = worker();
  const job = defineJob(kv, 'invoices', work);
  await store.advance(60_000);
  expect(requests).toEqual(['range', 'watch']);
  const requestsFor = async (id: string) => {
    await store.advance(10_000);
    requests.length = 0;
    await job.run(id);
    return requests.toSorted();
  };
  const first = await requestsFor('first');
  for (let i = 0; i < 100; i++) await job.run(String(i));
  expect(await requestsFor('last')).toEqual(first);
});

test('a job whose store is full warns, and goes on once there is room', async () => {
  const warned = gate<string>();
  const logger = {
    debug() {},
    info() {},
    warn: (message: string) => message.includes('invoices') && warned.open(message),
    error() {},
  };
  await using kv = await openKv({ memory: true, quotaBytes: 1 << 20, keepRevisions: Infinity, logger });
  const task = jest.fn(async () => {
    for (let i = 0; ; i++) if ((await settled(kv.put(`ballast/${i}`, 'x'.repeat(20_000)))) instanceof Error) break;
    for (let i = 0; ; i++) if ((await settled(kv.put(`ballast/small/${i}`, 'x'))) instanceof Error) break;
  });
  const call = defineJob(kv, 'invoices', task).run('monday');
  expect(await warned).toMatch(/the store refuses the work of the job invoices.*quota/);
  await kv.delete('ballast/', { prefix: true });
  await kv.compact(await kv.revision());
  expect([await call, task.mock.calls.length]).toEqual([{ ran: true, value: undefined }, 1]);
}, 30_000);

test('bad arguments and a closed client are refused', async () => {
  const { store, worker } = await startWorkers();
  const { kv } = worker();
  const invalid = expect.objectContaining({ code: 'invalid_argument' });
  const options = [
    null,
    { attempts: 0 },
    { keep: 0 },
    { ttl: NaN },
    { ttl: 1e12 },
    { limitMs: 0 },
    { pauseMs: -1 },
    { overlap: true },
  ];
  for (const each of options) expect(() => defineJob(kv, 'job', work, each as never)).toThrow(invalid);
  expect(() => defineJob(kv, '', work)).toThrow(invalid);
  expect(() => defineJob(kv, 'job', 'work' as never)).toThrow(invalid);
  expect(() => defineJob(Promise.resolve(kv) as never, 'job', work)).toThrow(invalid);
  const job = defineJob(kv, 'job', work);
  for (const id of ['', new Date(), 7, undefined]) await expect(job.run(id as never)).rejects.toEqual(invalid);
  await expect(job.runs({ limit: 0 })).rejects.toEqual(invalid);
  await store.advanceUntil(kv.close());
  await expect(job.run('late')).rejects.toMatchObject({ code: 'cancelled', definite: true });
  expect(() => defineJob(kv, 'job', work)).toThrow('the client is closed');
});
