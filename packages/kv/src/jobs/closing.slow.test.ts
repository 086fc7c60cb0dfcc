// What a task may still do while its client closes, and what its worker reports.
import { once } from 'node:events';
import { describe, expect, test } from '@jest/globals';
import { gate } from '../../test/cluster.js';
import { never, settled, startWorkers } from '../../test/workers.js';
import type { FullKv } from '../protocol/api.js';
import { KvClient, partsOf } from '../client/kv-client.js';
import { withJobs } from './client-jobs.js';
import { defineJob } from '../define-job.js';
import { listRuns } from '../list-runs.js';
import { runOnce } from '../run-once.js';
import { scheduleJob } from '../schedule-job.js';

const innerCalls: [string, (kv: FullKv) => Promise<unknown>][] = [
  ['lock', (kv) => kv.lock('invoice', () => 'sent')],
  ['elect', (kv) => kv.elect('invoice', () => 'sent')],
  ['runOnce', (kv) => runOnce(kv, 'invoice', () => 'sent')],
];

async function outcomesOf(kv: FullKv): Promise<string[]> {
  const [run] = await listRuns(kv, 'invoices');
  return run!.attempts.map(({ outcome }) => outcome);
}

/** Starts a job whose task never reads its signal. It makes one inner call when it is told to, and ignores a failure. */
async function startJob(call: (kv: FullKv) => Promise<unknown>) {
  const { store, observer, worker } = await startWorkers();
  const { kv } = worker();
  const begun = gate();
  const go = gate();
  const inner = gate<unknown>();
  const job = defineJob(kv, 'invoices', async () => {
    begun.open();
    await go;
    inner.open(await settled(call(kv)));
  });
  void settled(job.run('monday'));
  await begun;
  return { store, observer, kv, job, go, inner };
}

describe('in the grace period', () => {
  test.each(innerCalls)('a job can call %s, and is done', async (_, call) => {
    const { store, observer, kv, go, inner } = await startJob(call);
    const closed = kv.close({ graceMs: 20_000 });
    await store.advance(1_000);
    go.open();
    await store.advanceUntil(closed, 1_000);
    expect(await inner).not.toBeInstanceOf(Error);
    expect(await outcomesOf(observer)).toEqual(['done']);
  });

  test.each(innerCalls)('the task of runOnce can call %s', async (_, call) => {
    const { store, worker } = await startWorkers();
    const { kv } = worker();
    const outer = runOnce(kv, 'invoices', () => (void kv.close({ graceMs: 20_000 }), call(kv)));
    expect(await store.advanceUntil(outer)).toMatchObject({ ran: true });
  });

  test('a wait that began before goes on, and ends with the last attempt from before', async () => {
    const { store, observer, kv, go } = await startJob(async () => {});
    void settled(observer.lock('busy', never));
    await store.advance(100);
    let error: unknown;
    void kv.lock('busy', () => {}).catch((thrown: unknown) => (error = thrown));
    const closed = kv.close({ graceMs: Infinity });
    await store.advance(5_000);
    expect(error).toBeUndefined();
    go.open();
    await store.advanceUntil(closed, 1_000);
    expect(error).toMatchObject({ code: 'cancelled' });
    expect(await outcomesOf(observer)).toEqual(['done']);
  });

  test('an election from before the task ends at once', async () => {
    const { store, observer, worker } = await startWorkers();
    const { kv } = worker();
    void settled(observer.elect('leader', never));
    await store.advance(100);
    const election = settled(kv.elect('leader', never));
    const begun = gate();
    void settled(runOnce(kv, 'invoices', () => (begun.open(), never())));
    await store.advanceUntil(begun);
    void kv.close({ graceMs: 20_000 });
    expect(await store.advanceUntil(election, 100)).toMatchObject({ code: 'cancelled' });
  });

  test('the wait for a new run ends at once, and does not count against the attempt', async () => {
    const { store, observer, kv, job, go } = await startJob(async () => {});
    const closed = kv.close({ graceMs: Infinity });
    await expect(job.run('tuesday')).rejects.toThrow('the run stays queued');
    go.open();
    await store.advanceUntil(closed);
    const runs = await listRuns(observer, 'invoices');
    expect(runs.map(({ state }) => state)).toEqual(['waiting', 'done']);
  });

  test('an attempt that has begun in it does not keep locks available', async () => {
    const { store, kv, go } = await startJob(async () => {});
    void kv.close({ graceMs: Infinity });
    const begun = gate();
    const later = gate();
    const late = settled(runOnce(kv, 'late', () => (begun.open(), later.then(() => settled(kv.lock('l', () => {}))))));
    await store.advanceUntil(begun);
    go.open();
    await store.advance(100);
    later.open();
    expect(await store.advanceUntil(late)).toMatchObject({ code: 'cancelled', definite: false });
  });
});

describe('after the grace period', () => {
  const refusedCalls: typeof innerCalls = [
    ...innerCalls,
    ['lease', (kv) => kv.lease()],
    ['register', (kv) => kv.register('invoice', 'sending')],
    ['defineJob', async (kv) => defineJob(kv, 'mail', () => {})],
    ['scheduleJob', async (kv) => scheduleJob(kv, 'mail', '0 6 * * *', () => {})],
  ];

  test.each(refusedCalls)('a blind job whose call of %s is refused is interrupted', async (_, call) => {
    const { store, observer, kv, go, inner } = await startJob(call);
    const closed = kv.close({ graceMs: 1_000 });
    await store.advance(1_500);
    go.open();
    await store.advanceUntil(closed);
    expect(await inner).toMatchObject({ code: 'cancelled' });
    expect(await outcomesOf(observer)).toEqual(['interrupted']);
  });

  test('a blind job whose run of another job is refused is interrupted', async () => {
    const { store, observer, kv, go, inner } = await startJob(() => mail.run('monday'));
    const mail = defineJob(kv, 'mail', () => {});
    const closed = kv.close({ graceMs: 1_000 });
    await store.advance(1_500);
    go.open();
    await store.advanceUntil(closed);
    expect(await inner).toMatchObject({ code: 'cancelled' });
    expect(await outcomesOf(observer)).toEqual(['interrupted']);
  });

  test('a blind job whose backup is refused is interrupted', async () => {
    const { store, observer } = await startWorkers();
    const { backend, clock } = partsOf(store.client()).context;
    const kv = withJobs(new KvClient({ ...backend, writeBackup: never }, undefined, clock));
    const job = defineJob(kv, 'invoices', () => (void kv.close(), settled(kv.backup('refused.backup'))));
    await store.advanceUntil(settled(job.run('monday')));
    await store.advance(1_000);
    expect(await outcomesOf(observer)).toEqual(['interrupted']);
  });

  test('an election and a watch from before a blind job do not count against it', async () => {
    const { store, observer, worker } = await startWorkers();
    const { kv } = worker();
    const leading = settled(kv.elect('leader', ({ signal }) => once(signal, 'abort')));
    const watching = kv.watch('settings').next();
    void settled(defineJob(kv, 'invoices', () => Promise.all([leading, watching])).run('monday'));
    await store.advance(1_000);
    await store.advanceUntil(kv.close());
    expect(await outcomesOf(observer)).toEqual(['done']);
  });

  test.each<(typeof innerCalls)[number]>([
    ['lock', (kv) => kv.lock('invoice', ({ signal }) => once(signal, 'abort'))],
    ['elect', (kv) => kv.elect('invoice', ({ signal }) => once(signal, 'abort'))],
    ['watch', (kv) => kv.watch('invoice').next()],
    [
      'observe',
      async (kv) => {
        for await (const leader of kv.observe('invoice')) if (leader) return;
      },
    ],
  ])('a blind job whose %s the close has cut short is interrupted', async (_, call) => {
    const { store, observer, kv, go } = await startJob(call);
    go.open();
    await store.advance(100);
    await store.advanceUntil(kv.close({ graceMs: 1_000 }));
    expect(await outcomesOf(observer)).toEqual(['interrupted']);
  });

  test.each<(typeof innerCalls)[number]>([
    ['get', (kv) => kv.get('invoice')],
    ['list', (kv) => kv.list('invoice')],
    ['put', (kv) => kv.put('invoice', 'sent')],
    ['put with a ttl', (kv) => kv.put('invoice', 'sent', { ttl: 60 })],
    ['delete', (kv) => kv.delete('invoice')],
    ['compareAndSet', (kv) => kv.compareAndSet('invoice', undefined, 'sent')],
    ['update', (kv) => kv.update('invoice', () => 'sent')],
    ['increment', (kv) => kv.increment('invoices', 1, { ttl: 60 })],
    ['transaction', (kv) => kv.transaction({ then: [{ put: 'invoice', value: 'sent' }] })],
    ['revision', (kv) => kv.revision()],
    ['compact', (kv) => kv.compact(2)],
    ['leases', (kv) => kv.leases()],
    ['timeToLive', (kv) => kv.timeToLive(1n)],
    ['revoke', (kv) => kv.revoke(1n)],
    ['holder', (kv) => kv.holder('invoice')],
    ['breakLock', (kv) => kv.breakLock('invoice')],
    ['listRuns', (kv) => listRuns(kv, 'invoices')],
  ])('a blind job can still call %s, and is done', async (_, call) => {
    const { store, observer, kv, go, inner } = await startJob(call);
    const closed = kv.close({ graceMs: 1_000 });
    await store.advance(1_500);
    go.open();
    await store.advanceUntil(closed);
    expect(await inner).not.toBeInstanceOf(Error);
    expect(await outcomesOf(observer)).toEqual(['done']);
  });
});

test.each(['closes', 'is killed while it closes'])(
  'a run is reported from its second interruption, if each worker %s',
  async (end) => {
    const { store, worker } = await startWorkers();
    const workers: ReturnType<typeof worker>[] = [];
    const counts: number[] = [];
    for (let start = 0; start < 4; start++) {
      const own = worker();
      workers.push(own);
      const begun = gate();
      const job = defineJob(own.kv, 'report', ({ signal }) => (begun.open(), once(signal, 'abort')));
      void settled(job.run('monday'));
      await store.advanceUntil(begun);
      counts.push(workers.flatMap(({ warnings }) => warnings).filter((each) => each.startsWith('job-')).length);
      const closed = own.kv.close({ graceMs: 1_000 });
      await (end === 'closes' ? store.advanceUntil(closed) : store.advance(500));
      own.faults.crash();
    }
    expect(counts).toEqual([0, 0, 1, 2]);
    expect(workers.flatMap(({ warnings }) => warnings)).toContainEqual(
      expect.stringMatching(/^job-interrupted: the run monday of the job report was interrupted in 2 of its last 2/),
    );
  },
);
