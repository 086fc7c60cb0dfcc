// The lock that a worker with a backlog asks for together with the end of the previous run.
import { expect, jest, test } from '@jest/globals';
import { gate } from '../../../test/cluster.js';
import { settled, startWith, startWorkers } from '../../../test/workers.js';
import { defineJob } from '../../define-job.js';
import type { FullKv } from '../../protocol/api.js';
import { EtcdError } from '../../protocol/errors.js';
import type { Backend } from '../../protocol/protocol.js';
import { pauseJob, resumeJob } from '../admin/commands.js';
import type { JobContext } from '../api.js';

const lock = 'run-once/job-lock/mail';

/**
 * A worker that has ended the run `a`, and holds the lock ahead for `b`. Its watch shows that end only after
 * `resumeWatch`, and no other deletion either.
 */
async function holdingAhead(duringTask: (observer: FullKv) => unknown = () => {}) {
  const watchResumed = gate();
  const { store, observer, kv } = await startWith((backend) => ({
    async *watch(...args) {
      for await (const events of backend.watch(...args)) {
        const isEnd = events.some(({ kv }) => kv!.version === 0n);
        if (isEnd) await watchResumed;
        yield events;
      }
    },
  }));
  const stop = new AbortController();
  const task = jest.fn(async ({ token }: JobContext) => {
    await duringTask(observer);
    return token;
  });
  const job = defineJob(kv, 'mail', task, { signal: stop.signal });
  await store.advance(100);
  const first = job.run('a');
  const second = settled(job.run('b'));
  await store.advanceUntil(first);
  await store.advance(10);
  const ahead = await observer.holder(lock);
  expect(task).toHaveBeenCalledTimes(1);
  expect(ahead!.createRevision).toBeGreaterThan(task.mock.calls[0]![0].token);
  return { store, observer, kv, stop, task, second, ahead: ahead!, resumeWatch: () => watchResumed.open() };
}

type Held = Awaited<ReturnType<typeof holdingAhead>>;

test('the next run takes the lock that is held ahead, with its token', async () => {
  const { store, second, ahead, resumeWatch } = await holdingAhead();
  resumeWatch();
  expect(await store.advanceUntil(second)).toEqual({ ran: true, value: ahead.createRevision });
});

test.each([
  ['its client closes', async ({ kv }: Held) => void kv.close()],
  ["its job's signal fires", async ({ stop }: Held) => stop.abort()],
  [
    'the next run is deleted',
    async ({ observer, resumeWatch }: Held) => {
      await observer.delete('run-once/open/mail/b');
      resumeWatch();
    },
  ],
  [
    'its job is paused',
    async ({ observer, resumeWatch }: Held) => {
      await pauseJob(observer, 'mail', () => 0);
      resumeWatch();
    },
  ],
])('a lock that is held ahead is released at once when %s', async (_, happen) => {
  const held = await holdingAhead();
  await happen(held);
  await held.store.advance(20);
  expect(await held.observer.list(`${lock}/`)).not.toContainEqual(expect.objectContaining({ key: held.ahead.key }));
});

test('a lock that is held ahead is released at once when the queue is empty', async () => {
  const { store, observer, resumeWatch } = await holdingAhead((kv) => kv.delete('run-once/open/mail/b'));
  resumeWatch();
  await store.advance(20);
  expect(await observer.list('run-once/job-lock/')).toEqual([]);
});

test('a run that was paused under a lock that is held ahead starts only after the pause', async () => {
  const { store, observer, task, second, resumeWatch } = await holdingAhead();
  await pauseJob(observer, 'mail', () => 0);
  resumeWatch();
  await store.advance(5_000);
  expect([task.mock.calls.length, await observer.list(`${lock}/`)]).toEqual([1, []]);
  await resumeJob(observer, 'mail', () => 0);
  expect(await store.advanceUntil(second)).toMatchObject({ ran: true });
});

test('a worker whose watch stalls does not keep the lock from the others', async () => {
  const { store, observer } = await holdingAhead();
  const job = defineJob(observer, 'mail', () => 'sent');
  expect(await store.advanceUntil(job.run('b'), 500)).toEqual({ ran: true, value: 'sent' });
});

test('a lock that is asked for ahead is released at once when the end of the previous run is refused', async () => {
  let refusesWrites = false;
  const refuse = (backend: Backend): Partial<Backend> => ({
    call(method, ...rest) {
      if (method === 'txn' && refusesWrites) return Promise.reject(new EtcdError('noSpace'));
      return backend.call(method, ...rest);
    },
  });
  const { store, observer, kv } = await startWith(refuse);
  const job = defineJob(kv, 'mail', () => {
    refusesWrites = true;
  });
  await store.advance(100);
  const calls = Promise.all([job.run('a'), job.run('b')]);
  await store.advance(100);
  expect([refusesWrites, await observer.list(`${lock}/`)]).toEqual([true, []]);
  await store.advanceUntil(Promise.all([kv.close({ graceMs: 0 }), settled(calls)]));
});

test('a lock that was lost while it was held ahead starts no task', async () => {
  const { store, observer, second, ahead, resumeWatch } = await holdingAhead();
  await observer.revoke(ahead.lease!);
  resumeWatch();
  const { value: token } = (await store.advanceUntil(second)) as { value: number };
  expect(token).toBeGreaterThan(ahead.createRevision);
});

test('another waiter for the lock keeps its place before the next run of a backlog', async () => {
  const { store, observer, worker } = await startWorkers();
  const order: string[] = [];
  const returns = gate();
  const job = defineJob(worker().kv, 'mail', ({ id }) => {
    order.push(id);
    return returns;
  });
  await store.advance(100);
  const calls = Promise.all([job.run('a'), job.run('b')]);
  await store.advance(100);
  const waited = observer.lock(lock, () => order.push('waiter'));
  await store.advance(100);
  returns.open();
  await store.advanceUntil(Promise.all([calls, waited]));
  expect(order).toEqual(['a', 'waiter', 'b']);
});

test('after a long task of a backlog, its signal has the reason cancelled, and not lock_lost', async () => {
  const answered = gate();
  let holdsAnswers = false;
  const { store, kv } = await startWith((backend) => ({
    async call(method, ...rest) {
      const response = await backend.call(method, ...rest);
      if (method === 'txn' && holdsAnswers) await answered;
      return response;
    },
  }));
  const signals: AbortSignal[] = [];
  const returns = gate();
  const job = defineJob(kv, 'mail', ({ signal }) => {
    signals.push(signal);
    return returns;
  });
  await store.advance(100);
  const calls = Promise.all([job.run('a'), job.run('b')]);
  await store.advance(1_000);
  // The watch of the lock's key shows its deletion before the end has its answer.
  holdsAnswers = true;
  returns.open();
  await store.advance(100);
  answered.open();
  await store.advanceUntil(calls);
  expect(signals[0]!.reason).toMatchObject({ code: 'cancelled' });
});
