// Jobs and `runOnce` while the store is down or out of reach.
import { once } from 'node:events';
import { describe, expect, jest, test } from '@jest/globals';
import { gate } from '../../test/cluster.js';
import { never, settled, startWorkers } from '../../test/workers.js';
import type { FullKv, Holding } from '../protocol/api.js';
import { defineJob } from '../define-job.js';
import { runOnce } from '../run-once.js';

type Start = (kv: FullKv, task: (held: Holding) => unknown) => Promise<unknown>;
const starts: [string, Start][] = [
  ['a job', (kv, task) => defineJob(kv, 'mail', task).run('monday')],
  ['runOnce', (kv, task) => runOnce(kv, 'mail', task)],
];

/** One worker runs a task, another wants to, and the store is down for longer than the TTL. */
async function afterOutage(start: Start, task: (held: Holding) => unknown) {
  const { store, worker } = await startWorkers();
  const own = worker();
  const begun = gate();
  const call = settled(start(own.kv, (held) => (begun.open(), task(held))));
  await begun;
  const rival = jest.fn();
  void settled(start(worker().kv, rival));
  await store.advance(1_000);
  store.crash('S1');
  await store.advance(13_000);
  await store.restart('S1');
  await store.advance(60_000);
  return { store, own, call, rival };
}

describe.each(starts)('a running attempt of %s', (_, start) => {
  test('keeps its lock through an outage, and is done without a warning if it is blind', async () => {
    const done = gate<string>();
    const { store, own, call, rival } = await afterOutage(start, () => done);
    done.open('sent');
    expect(await store.advanceUntil(call)).toEqual({ ran: true, value: 'sent' });
    expect(rival).not.toHaveBeenCalled();
    expect(own.warnings.filter((warning) => warning.startsWith('task-'))).toEqual([]);
  });

  test('gets its signal at the deadline all the same, and gives way when its task ends', async () => {
    const signals: AbortSignal[] = [];
    const done = gate();
    const task = ({ signal }: Holding) => (signals.push(signal) === 1 ? done : undefined);
    const { store, own, rival } = await afterOutage(start, task);
    expect(signals[0]!.reason).toMatchObject({ code: 'lock_lost' });
    expect(own.warnings).toContainEqual(expect.stringMatching(/^task-stuck: /));
    expect(rival).not.toHaveBeenCalled();
    done.open();
    await store.advance(5_000);
    expect(rival.mock.calls.length + signals.length).toBe(2);
  });

  test('is recorded if it ends within a grace period after the outage', async () => {
    const done = gate<string>();
    const { store, own, call, rival } = await afterOutage(start, () => done);
    const closed = own.kv.close({ graceMs: 10_000 });
    await store.advance(1_000);
    done.open('sent');
    await store.advanceUntil(closed);
    await store.advance(15_000);
    expect([await call, rival.mock.calls.length]).toEqual([{ ran: true, value: 'sent' }, 0]);
  });

  test('stops renewing when its client has closed', async () => {
    const { store, own, rival } = await afterOutage(start, never);
    await store.advanceUntil(own.kv.close());
    await store.advance(15_000);
    expect(rival).toHaveBeenCalledTimes(1);
  });

  test('stops renewing when its lease is gone, and is then reported as stuck', async () => {
    const { store, observer, worker } = await startWorkers();
    const { kv, faults, warnings, requests } = worker();
    const begun = gate();
    void settled(start(kv, () => (begun.open(), never())));
    await begun;
    faults.cut();
    await store.advance(20_000);
    expect(await observer.list('run-once/', { keysOnly: true })).toHaveLength(1);
    faults.heal();
    await store.advance(20_000);
    expect(warnings).toContainEqual(expect.stringMatching(/^task-stuck: .*Its lock is lost/));
    requests.length = 0;
    await store.advance(20_000);
    expect(requests).not.toContain('leaseKeepAlive');
  });
});

test('an attempt that gets stuck during an outage is shown as stuck after it', async () => {
  const { store, worker } = await startWorkers();
  const begun = gate<AbortSignal>();
  const job = defineJob(worker().kv, 'mail', ({ signal }) => (begun.open(signal), never()), { limitMs: Infinity });
  void settled(job.run('monday'));
  await begun;
  store.crash('S1');
  await store.advance(40_000);
  await store.restart('S1');
  await store.advance(20_000);
  expect(await job.runs()).toMatchObject([{ state: 'stuck' }]);
});

test('the error of runOnce is reported if its lock is lost while it is being recorded', async () => {
  const { store, worker } = await startWorkers();
  const { kv, faults, warnings } = worker();
  const begun = gate();
  const fail = gate();
  void settled(runOnce(kv, 'mail', () => (begun.open(), fail.then(() => Promise.reject(new Error('no route'))))));
  await begun;
  faults.cut();
  await store.advance(8_000);
  fail.open();
  await store.advance(3_000);
  expect(warnings).toContainEqual(expect.stringMatching(/^task-lost-lock: .*This attempt had failed before/));
});

test.each(['lock', 'elect'] as const)('a hung task of %s gives way after an outage', async (method) => {
  const start: Start = (kv, task) => kv[method]('mail', task, { ...(method === 'lock' && { timeoutMs: Infinity }) });
  const { rival } = await afterOutage(start, never);
  expect(rival).toHaveBeenCalledTimes(1);
});

describe('the ticks of one process', () => {
  test.each(['is down', 'is out of reach'])('run in their order after the store %s', async (outage) => {
    const { store, worker } = await startWorkers();
    const { kv, faults } = worker();
    const started: number[] = [];
    const job = defineJob(kv, 'prices', ({ id }) => void started.push(Number(id)));
    await job.run('0');
    if (outage === 'is down') store.crash('S1');
    else faults.cut();
    const calls: Promise<unknown>[] = [];
    for (let tick = 1; tick <= 25; tick++) {
      calls.push(job.run(String(tick)));
      await store.advance(930);
    }
    if (outage === 'is down') await store.restart('S1');
    else faults.heal();
    await store.advanceUntil(Promise.all(calls));
    expect(started).toEqual(Array.from({ length: 26 }, (_, tick) => tick));
  });

  test('keep their own deadlines and signals behind a tick that waits', async () => {
    const { store, worker } = await startWorkers();
    const started: string[] = [];
    const job = defineJob(worker().kv, 'prices', ({ id }) => void started.push(id));
    store.crash('S1');
    const first = job.run('first');
    const cancel = new AbortController();
    const hasty = [job.run('late', { timeoutMs: 2_000 }), job.run('cancelled', { signal: cancel.signal })].map(settled);
    const last = job.run('last');
    await store.advance(100);
    cancel.abort();
    const errors = await store.advanceUntil(Promise.all(hasty), 2_500);
    expect(errors).toMatchObject([{ definite: false }, { code: 'cancelled' }]);
    await store.restart('S1');
    await store.advanceUntil(Promise.all([first, last]));
    expect(started).toEqual(['first', 'last']);
  });

  test('do not wait for each other on a healthy store', async () => {
    const { store, observer, worker } = await startWorkers();
    const { kv, faults } = worker();
    const job = defineJob(kv, 'prices', ({ signal }) => once(signal, 'abort'));
    faults.delay(50, 50);
    for (let tick = 0; tick < 200; tick++) void settled(job.run(String(tick)));
    await store.advance(1_000);
    expect(await observer.list('run-once/open/')).toHaveLength(200);
  });
});
