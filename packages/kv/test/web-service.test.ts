// What a web service needs of the store: each request's own context, and watches that end with their streams.
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { describe, expect, test } from '@jest/globals';
import { defineJob, runOnce, type FullKv } from '../src/index.js';
import { startStore } from './store.js';

const users = ['ann', 'bob', 'cid', 'dee'];
const currentUser = new AsyncLocalStorage<string>();

describe('concurrent calls run their functions in the context of their own request', () => {
  const calls: Record<string, (kv: FullKv, task: () => string, user: string) => Promise<unknown>> = {
    update: (kv, task) => kv.update('key', task),
    lock: (kv, task) => kv.lock('name', task),
    'a semaphore': (kv, task) => kv.lock('name', task, { permits: 2 }),
    'a shared lock': (kv, task) => kv.lock('name', task, { mode: 'shared' }),
    elect: (kv, task) => kv.elect('name', task),
    runOnce: async (kv, task, user) => {
      const result = await runOnce(kv, user, task);
      return result.ran && result.value;
    },
  };

  test.each(Object.keys(calls))('%s', async (name) => {
    const { store, kv } = await startStore(1);
    const task = () => currentUser.getStore() ?? 'nobody';
    const requests = users.map((user) => currentUser.run(user, () => calls[name]!(kv, task, user)));
    expect(await store.advanceUntil(Promise.all(requests))).toEqual(users);
  });

  test('callers of runOnce with one name, each of whose tasks fails', async () => {
    const { store, kv } = await startStore(1);
    const fail = () => Promise.reject(new Error(currentUser.getStore()));
    const requests = users.map((user) => currentUser.run(user, () => runOnce(kv, 'name', fail)));
    const results = await store.advanceUntil(Promise.allSettled(requests));
    expect(results).toMatchObject(users.map((message) => ({ reason: { message } })));
  });
});

test("a job's task has the context of its defineJob, whoever asks for the run", async () => {
  const { store, kv } = await startStore(1);
  const job = currentUser.run('start-up', () => defineJob(kv, 'job', () => currentUser.getStore()));
  const requests = users.map((user) => currentUser.run(user, () => job.run(user)));
  expect(await store.advanceUntil(Promise.all(requests))).toEqual(users.map(() => ({ ran: true, value: 'start-up' })));
});

describe.each<[string, (kv: FullKv) => AsyncIterableIterator<unknown>]>([
  ['watch', (kv) => kv.watch('quiet')],
  ['a watch with initial', (kv) => kv.watch('quiet', { initial: true })],
  ['observe', (kv) => kv.observe('quiet')],
])('%s', (_, open) => {
  const disconnect = new Error('the browser has left');

  test('ends at `throw` while it waits for an event, and rethrows that error', async () => {
    const { store, kv } = await startStore(1);
    const watch = open(kv);
    const reading = (async () => {
      for await (const event of watch) expect(event).toBeUndefined();
    })();
    await store.advance(100);
    await expect(watch.throw!(disconnect)).rejects.toBe(disconnect);
    await reading;
  });

  test('lets a failed stream close', async () => {
    const { store, kv } = await startStore(1);
    const watch = open(kv);
    const stream = Readable.from(watch).resume();
    await store.advance(100);
    stream.destroy(disconnect);
    expect(await once(stream, 'error')).toEqual([disconnect]);
    expect(await watch.next()).toEqual({ done: true, value: undefined });
  });
});
