// The requests that a run takes, and the cases in which a saved round trip must be made after all.
import { describe, expect, jest, test } from '@jest/globals';
import { seededRandom } from '@synod/simulator';
import { blocksOf } from '../../test/blocks.js';
import { gate, startCluster } from '../../test/cluster.js';
import { startWith, startWorkers } from '../../test/workers.js';
import type { FullKv } from '../protocol/api.js';
import { partsOf } from '../client/kv-client.js';
import { retireJob, retryRun } from './admin/commands.js';
import { keysOf, rangeOf } from '../protocol/requests.js';
import { defineJob } from '../define-job.js';
import { EtcdError } from '../protocol/errors.js';
import { listRuns } from '../list-runs.js';
import { isTtlLease } from '../protocol/protocol.js';
import { runOnce } from '../run-once.js';
import { ClientProcess } from '../testing/client-process.js';
import { memoryClient, MemoryPort } from '../testing/memory-channel.js';
import { newRecord, withStart } from './attempts.js';

test('a run of a busy job reads nothing, and its caller waits for four round trips', async () => {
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
  expect(Math.floor((ended - began) / 20)).toBe(4);
});

test('a worker with a backlog takes two round trips for each run', async () => {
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
  expect(perRun).toEqual({ roundTrips: 2, requests: 5 });
});

// A server syncs once for each block.
describe.each(['embedded', 'remote'])('with a client that is %s', (kind) => {
  /** Resolves to the blocks from the start of the tenth task to that of the eleventh. */
  async function blocksOfOneRun(makeCalls: (run: (id: string) => Promise<unknown>, ids: string[]) => Promise<unknown>) {
    const { clock, a: server } = await startCluster();
    await clock.advance(1_000);
    const port = new MemoryPort(server.node);
    const random = seededRandom(1, 'client');
    const kv = kind === 'remote' ? memoryClient(new ClientProcess(clock, random), [() => port], { random }) : server;
    const blocks = blocksOf(server.node);
    const beforeTask: string[][][] = [];
    const job = defineJob(kv, 'mail', () => void beforeTask.push(blocks.splice(0)));
    await clock.advance(100);
    const ids = Array.from({ length: 15 }, (_, id) => `${id}`);
    await makeCalls((id) => job.run(id), ids);
    return beforeTask[10];
  }

  test('a single run takes four syncs', async () => {
    const blocks = await blocksOfOneRun(async (run, ids) => {
      for (const id of ids) await run(id);
    });
    expect(blocks).toEqual([['bind', 'leaseGrant', 'txn'], ['lockLeave', 'txn'], ['lockJoin'], ['txn']]);
  });

  test('a run of a backlog takes two syncs', async () => {
    const blocks = await blocksOfOneRun((run, ids) => Promise.all(ids.map(run)));
    expect(blocks).toEqual([
      ['bind', 'leaseGrant', 'lockJoin', 'txn'],
      ['lockLeave', 'txn'],
    ]);
  });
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

test('the end of a run that overtakes its grant is sent again at once, under the same lease', async () => {
  const refused = gate();
  let holdsGrant = false;
  const { store, observer, kv } = await startWith((backend) => ({
    async call(method, ...rest) {
      if (method === 'leaseGrant' && holdsGrant) await refused;
      return backend.call(method, ...rest).catch((error) => {
        refused.open();
        throw error;
      });
    },
  }));
  const task = () => {
    holdsGrant = true;
  };
  const job = defineJob(kv, 'mail', task, { keep: 59.5 });
  await store.advance(100);
  await store.advanceUntil(job.run('monday'), 50);
  await refused;
  await store.advance(10_000);
  const { lease } = (await observer.get('run-once/ended/mail/monday'))!;
  expect(await observer.leases()).toEqual([lease]);
  await store.advance(51_000);
  expect(await observer.get('run-once/ended/mail/monday')).toBeUndefined();
});

test.each([
  ['Synod has an id of full length, because its write cannot check whose lease it gets', true],
  ['etcd is that of a ttl, and is granted before the write', false],
])("the lease of a run's record on %s", async (_, isSynod) => {
  const { store, observer, kv } = await startWith(() => ({ hasLockCalls: () => isSynod }));
  await store.advanceUntil(defineJob(kv, 'mail', () => 'sent').run('monday'));
  const { lease } = (await observer.get('run-once/ended/mail/monday'))!;
  expect(isTtlLease(lease!)).toBe(!isSynod);
});

test.each([
  ['retried', (kv: FullKv) => retryRun(kv, 'mail', 'monday')],
  ['retired with its job', (kv: FullKv) => retireJob(kv, 'mail')],
  ['deleted by its key', (kv: FullKv) => kv.delete('run-once/ended/mail/monday')],
])('the record of a run that is %s does not leave its lease behind', async (_, remove) => {
  const { store, observer, kv } = await startWith(() => ({}));
  await store.advanceUntil(defineJob(kv, 'mail', () => 'sent').run('monday'));
  await store.advanceUntil(kv.close());
  expect(await observer.leases()).toHaveLength(1);
  await store.advanceUntil<unknown>(remove(observer));
  await store.advance(180_000);
  expect(await observer.leases()).toEqual([]);
});

test("the lease of a run's end that is refused for a lost lock is revoked", async () => {
  const { store, observer, kv } = await startWith(() => ({}));
  const task = async () => {
    const [contender] = await observer.list('run-once/job-lock/');
    await observer.delete(contender!.key);
  };
  await store.advanceUntil(defineJob(kv, 'mail', task).run('monday'));
  await store.advanceUntil(kv.close());
  const { lease } = (await observer.get('run-once/ended/mail/monday'))!;
  expect(await observer.leases()).toEqual([lease]);
});

test('a client revokes the lease of a deleted record on a store that does not end it, as etcd after an import', async () => {
  const { store, observer, kv } = await startWith(() => ({ endsTtlLeases: () => false }));
  const { ID: lease } = await partsOf(observer).context.backend.call('leaseGrant', { ID: 0n, TTL: 86_400n }, {});
  // The server does not bind the lease of a put.
  await observer.put('run-once/ended/mail/monday', newRecord(0), { lease });
  await store.advanceUntil(retireJob(kv, 'mail'));
  await store.advanceUntil(kv.close());
  expect(await observer.leases()).toEqual([]);
});
