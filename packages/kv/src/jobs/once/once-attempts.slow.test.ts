import { once } from 'node:events';
import { hostname } from 'node:os';
import { describe, expect, jest, test } from '@jest/globals';
import { gate } from '../../../test/cluster.js';
import { never, settled, startWorkers } from '../../../test/workers.js';
import type { Holding, Kv } from '../../protocol/api.js';
import { runOnce } from '../../run-once.js';
import { onceRunsOf } from '../admin/history.js';

const attemptsOf = async (kv: Kv) => (await onceRunsOf(kv, 'job', 1))[0]?.attempts ?? [];
const outcomesOf = async (kv: Kv) => (await attemptsOf(kv)).map(({ outcome }) => outcome);
const fail = () => Promise.reject(new Error('no such table\n    at query'));

describe('the record of attempts', () => {
  test('names the process before the task starts, and each end with the first line of its error', async () => {
    const { store, observer, worker } = await startWorkers();
    const { kv } = worker();
    await settled(runOnce(kv, 'job', fail));
    await store.advance(100);
    const { value: during } = (await runOnce(kv, 'job', () => attemptsOf(observer))) as { value: unknown };
    const runner = { host: hostname(), pid: process.pid, startedAt: expect.any(Number) };
    const failed = { number: 1, ...runner, endedAt: expect.any(Number), outcome: 'failed', error: 'no such table' };
    expect(during).toEqual([failed, { number: 2, ...runner, outcome: 'running' }]);
    expect(await outcomesOf(observer)).toEqual(['failed', 'done']);
    expect((await observer.get('run-once/done/job'))!.json()).toEqual({ token: expect.any(Number) });
    expect(await observer.timeToLive((await observer.get('run-once/attempts/job'))!.lease!)).toMatchObject({
      ttl: 604_800,
    });
  });

  test('shows an attempt as lost once the lock of its process has expired', async () => {
    const { store, observer, worker } = await startWorkers();
    const { kv, faults } = worker();
    const begun = gate();
    void runOnce(kv, 'job', () => (begun.open(), never()), { ttl: 2 });
    await begun;
    faults.crash();
    await store.advance(3_000);
    expect(await onceRunsOf(observer, '', 10)).toMatchObject([
      { id: 'job', state: 'failed', attempts: [{ outcome: 'lost' }] },
    ]);
  });

  test('shows a name as failed while a longer name below it runs', async () => {
    const { observer, worker } = await startWorkers();
    const { kv } = worker();
    await settled(runOnce(kv, 'job', fail));
    expect(await runOnce(kv, 'job/step', () => onceRunsOf(observer, '', 10))).toMatchObject({
      value: [
        { id: 'job/step', state: 'running' },
        { id: 'job', state: 'failed' },
      ],
    });
  });

  test('shows a task that a close has cut short as interrupted, and the process warns', async () => {
    const { store, observer, worker } = await startWorkers();
    const { kv, warnings } = worker();
    const begun = gate();
    const call = settled(runOnce(kv, 'job', ({ signal }) => (begun.open(), once(signal, 'abort'))));
    await begun;
    await store.advanceUntil(kv.close({ graceMs: 1_000 }));
    expect(await call).toMatchObject({ code: 'cancelled' });
    expect(await outcomesOf(observer)).toEqual(['interrupted']);
    expect(warnings).toEqual([expect.stringMatching(/^job-interrupted: the task job was interrupted.*defineJob/)]);
  });

  test.each([
    ['a long message', new Error('x'.repeat(100_000)), `${'x'.repeat(300)}…`],
    ['text', 'plain\nmore', 'plain'],
    [
      'a value with a getter that throws',
      Object.defineProperty({}, 'message', { get: () => BigInt('x') }),
      'a value that throws when it is read',
    ],
    ['nothing', undefined, 'undefined'],
    ['an object without a prototype', Object.create(null), '[Object: null prototype] {}'],
  ])('keeps ten attempts, and one short line for a task that throws %s', async (_, thrown, error) => {
    const { observer, worker } = await startWorkers();
    const { kv } = worker();
    for (let i = 0; i < 12; i++)
      expect(await settled(runOnce(kv, 'job', () => Promise.reject(thrown as Error)))).toBe(thrown);
    const attempts = await attemptsOf(observer);
    expect(attempts.map(({ number }) => number)).toEqual([3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
    expect(attempts.at(-1)!.error).toBe(error);
  });

  test('outlasts a task that runs for longer than keep, and expires after a failure with all its leases', async () => {
    const { store, observer, worker } = await startWorkers();
    const done = gate();
    const call = settled(runOnce(worker().kv, 'job', () => done.then(fail), { keep: 2, ttl: 2 }));
    await store.advance(20_000);
    expect(await outcomesOf(observer)).toEqual(['running']);
    done.open();
    await call;
    await store.advance(2_500);
    expect([await observer.list('run-once/'), await observer.leases()]).toEqual([[], []]);
  });

  test('does not stop a task if somebody has overwritten it', async () => {
    const { observer, worker } = await startWorkers();
    await observer.put('run-once/attempts/job', '{"attempts":[null]}');
    expect(await runOnce(worker().kv, 'job', () => 1, { attempts: 1 })).toEqual({ ran: true, value: 1 });
  });

  test('is not needed for a name that release 0.4.0 has completed', async () => {
    const { observer, worker } = await startWorkers();
    await observer.put('run-once/done/job', { token: 9 });
    expect(await runOnce(worker().kv, 'job', fail)).toEqual({ ran: false });
    expect(await onceRunsOf(observer, '', 10)).toMatchObject([{ id: 'job', state: 'done', attempts: [] }]);
  });
});

describe('attempts', () => {
  test('bounds the starts of callers that wait together, and a later call begins again', async () => {
    const { store, worker } = await startWorkers();
    const task = jest.fn(fail);
    const calls = Array.from({ length: 4 }, () => settled(runOnce(worker().kv, 'job', task, { attempts: 2 })));
    const errors = (await store.advanceUntil(Promise.all(calls))) as Error[];
    expect(task).toHaveBeenCalledTimes(2);
    const refusal = { code: 'refused', message: expect.stringMatching(/attempt 2 .* has failed: no such table$/) };
    expect(errors.slice(2)).toMatchObject([refusal, refusal]);
    expect(await runOnce(worker().kv, 'job', () => 1, { attempts: 2 })).toEqual({ ran: true, value: 1 });
  });

  test('counts starts that end their process, also if keep is shorter than the TTL', async () => {
    const { store, worker } = await startWorkers();
    let starts = 0;
    const calls = Array.from({ length: 3 }, () => {
      const { kv, faults } = worker();
      const crash = () => (starts++, faults.crash(), never());
      return settled(runOnce(kv, 'job', crash, { attempts: 2, ttl: 5, keep: 2 }));
    });
    const error = await store.advanceUntil(Promise.race(calls));
    expect([starts, (error as Error).message]).toEqual([2, expect.stringMatching(/attempt 2 .* was lost/)]);
  });

  test('counts the earlier starts for a caller that arrives during the last one', async () => {
    const { store, worker } = await startWorkers();
    const begun = gate();
    const done = gate();
    const call = (task: () => unknown) => settled(runOnce(worker().kv, 'job', task, { attempts: 2 }));
    const early = [call(fail), call(() => (begun.open(), done.then(fail)))];
    await store.advanceUntil(begun);
    const late = call(() => 1);
    await store.advance(100);
    done.open();
    await store.advanceUntil(Promise.all(early));
    expect(await store.advanceUntil(late)).toMatchObject({ code: 'refused' });
  });

  test('lets a mended deployment begin while the lock of the last crash has yet to expire', async () => {
    const { store, worker } = await startWorkers();
    const crashes = [gate(), gate()];
    for (const crashed of crashes) {
      const { kv, faults } = worker();
      void runOnce(kv, 'job', () => (faults.crash(), crashed.open(), never()), { attempts: 2 });
    }
    await store.advanceUntil(Promise.all(crashes));
    const mended = runOnce(worker().kv, 'job', () => 1, { attempts: 2 });
    expect(await store.advanceUntil(mended)).toEqual({ ran: true, value: 1 });
  });

  test.each([0, 1.5, '2', null])('is refused as %p', async (attempts) => {
    const { worker } = await startWorkers();
    const call = runOnce(worker().kv, 'job', fail, { attempts } as never);
    await expect(call).rejects.toMatchObject({ code: 'invalid_argument' });
  });
});

describe('a task that blocks its process for longer than the TTL', () => {
  async function blockWith(read: (held: Holding) => unknown) {
    const { store, observer, worker, block } = await startWorkers();
    const own = worker();
    const begun = gate();
    const unblocked = gate();
    const task = jest.fn((held: Holding) => (read(held), begun.open(), unblocked.then(() => 'migrated')));
    const call = runOnce(own.kv, 'job', task, { ttl: 2 });
    await begun;
    await block(own, 3_000);
    unblocked.open();
    expect(await store.advanceUntil(call)).toEqual({ ran: true, value: 'migrated' });
    expect(own.warnings).toEqual([expect.stringMatching(/^task-lost-lock: the task job has lost its lock.*`ttl`/)]);
    return { starts: task.mock.calls.length, outcomes: await outcomesOf(observer) };
  }

  test('is recorded without a second start if it has read neither signal, guard nor token', async () => {
    expect(await blockWith(() => {})).toEqual({ starts: 1, outcomes: ['done'] });
  });

  test('starts only twice, however many callers wait, and can be run again by deleting its record', async () => {
    const { store, observer, blockingWorkers } = await startWorkers();
    const { started, count } = blockingWorkers((kv, task) => runOnce(kv, 'job', task, { ttl: 2 }));
    const results = await store.advanceUntil(Promise.all(started));
    expect([count.starts, results.map(({ ran }) => ran)]).toEqual([2, [true, false, false, false]]);
    await observer.delete('run-once/done/job');
    expect(await store.advanceUntil(runOnce(observer, 'job', () => 1))).toEqual({ ran: true, value: 1 });
  });

  test.each(['signal', 'guard', 'token'] as const)('is repeated if it has read %s', async (name) => {
    expect(await blockWith((held) => held[name])).toEqual({ starts: 2, outcomes: ['lost', 'done'] });
  });

  test('under a plain lock causes a warning that names ttl', async () => {
    const { store, worker, block } = await startWorkers();
    const own = worker();
    const begun = gate();
    const unblocked = gate();
    const call = settled(own.kv.lock('report', () => (begun.open(), unblocked), { ttl: 2 }));
    await begun;
    await block(own, 3_000);
    unblocked.open();
    expect(await store.advanceUntil(call)).toMatchObject({ code: 'lock_lost' });
    expect(own.warnings).toEqual([expect.stringMatching(/^task-lost-lock: the task of the lock report .*`ttl`/)]);
  });
});

test('a complete task is not repeated if its record arrives just after its lock has gone to the next caller', async () => {
  const { store, observer, worker } = await startWorkers();
  const { kv, faults } = worker();
  const begun = gate();
  const done = gate();
  const first = runOnce(kv, 'job', ({ token }) => (begun.open(), done.then(() => token)), { ttl: 2 });
  await begun;
  const task = jest.fn();
  const second = runOnce(worker().kv, 'job', task);
  await store.advance(0);
  faults.cut();
  done.open();
  const lock = await observer.holder('run-once/lock/job');
  while ((await observer.holder('run-once/lock/job'))?.key === lock!.key) await store.advance(100);
  await store.advance(100);
  faults.heal();
  expect(await store.advanceUntil(Promise.all([first, second]))).toMatchObject([{ ran: true }, { ran: false }]);
  expect(task).not.toHaveBeenCalled();
});

describe('a task that goes on after its signal', () => {
  test.each(['runOnce', 'lock', 'elect'] as const)('of %s causes one warning, and keeps its lock', async (method) => {
    const { store, observer, worker } = await startWorkers();
    const { kv, warnings } = worker();
    const begun = gate();
    const stop = new AbortController();
    const args = ['job', () => (begun.open(), never()), { signal: stop.signal }] as const;
    void (method === 'runOnce' ? runOnce(kv, ...args) : kv[method](...args));
    await begun;
    await store.advance(30_000);
    expect(warnings).toEqual([]);
    stop.abort();
    await store.advance(30_000);
    expect(warnings).toEqual([
      expect.stringMatching(/^task-stuck: .* job is stuck.*keeps its lock.*restart the process/),
    ]);
    expect(await observer.holder(method === 'runOnce' ? 'run-once/lock/job' : 'job')).toBeDefined();
    expect(await outcomesOf(observer)).toEqual(method === 'runOnce' ? ['stuck'] : []);
  });

  test('causes none if it ends soon', async () => {
    const { store, worker } = await startWorkers();
    const { kv, warnings } = worker();
    const stop = new AbortController();
    await kv.lock('job', () => stop.abort(), { signal: stop.signal });
    await store.advance(30_000);
    expect(warnings).toEqual([]);
  });
});
