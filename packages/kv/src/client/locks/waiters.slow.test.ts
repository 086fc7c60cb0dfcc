// What a waiter may conclude from events, and what it does when answers and events are late or missing.
import { expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { gate, startCluster } from '../../../test/cluster.js';
import { observedClient, Traffic, type Interference } from '../../../test/observed-client.js';
import { contend } from '../../../test/store.js';
import type { FullKv, LockOptions } from '../../protocol/api.js';
import { EtcdError } from '../../protocol/errors.js';

async function setUp(interference?: Interference) {
  const { clock, a } = await startCluster();
  const kv = observedClient(a.backend, clock, new Traffic(), interference);
  const enqueue = async (client: FullKv, options?: LockOptions) => {
    const contender = contend(client, 'x', options);
    await clock.advance(0);
    return contender;
  };
  const keyOf = async (value: string) => (await a.list('x/')).find((entry) => entry.value === value)!.key;
  return { clock, a, kv, enqueue, keyOf };
}

test.each([1, 12, 40])('a waiter stays out when all %d waiters before it give up', async (count) => {
  const { clock, a, kv, enqueue } = await setUp();
  const leave = new AbortController();
  const holder = await enqueue(a);
  for (let i = 0; i < count; i++) await enqueue(a, { signal: leave.signal });
  const waiter = await enqueue(kv);
  leave.abort();
  await clock.advance(50);
  expect(waiter.isHolding).toBe(false);
  await holder.release();
  await clock.advanceUntil(waiter.begun, 1);
});

test.each(['deleted', 'written without its lease', 'put again by a late request'])(
  'a waiter whose key was %s does not hold the lock with that key',
  async (what) => {
    const events = gate();
    const { clock, a, kv, enqueue, keyOf } = await setUp({ beforeEvents: () => events });
    const holder = await enqueue(a);
    const waiter = await enqueue(kv, { value: 'waiter' });
    const { key, lease } = (await a.get(await keyOf('waiter')))!;
    await Promise.all([
      what === 'written without its lease' ? a.put(key, '') : a.delete(key),
      what === 'put again by a late request' && a.put(key, '', { lease }),
      holder.release(),
    ]);
    events.open();
    expect((await clock.advanceUntil(waiter.begun)).guard.key).not.toBe(key);
  },
);

test('a waiter whose request is sent twice stays behind the holder', async () => {
  const around: Interference['around'] = (method, send) => (method === 'txn' ? send().then(send) : send());
  const { a, kv, enqueue } = await setUp({ around });
  await enqueue(a);
  expect((await enqueue(kv)).isHolding).toBe(false);
});

test('a waiter reads the queue again after a gap in its events', async () => {
  let gaps = 0;
  const beforeEvents = () => {
    if (gaps-- > 0) throw new EtcdError('compacted');
  };
  const { clock, a, kv, enqueue } = await setUp({ beforeEvents });
  const first = await enqueue(a);
  const second = await enqueue(a);
  const waiter = await enqueue(kv);
  gaps = 1;
  await first.release();
  await clock.advance(0);
  expect(waiter.isHolding).toBe(false);
  await second.release();
  await clock.advanceUntil(waiter.begun, 1);
});

test('a waiter whose answer is overtaken gets the lock, although a later one of its client sleeps', async () => {
  const answer = gate();
  let joins = 0;
  const around: Interference['around'] = async (method, send) => {
    const response = await send();
    if (method === 'txn' && ++joins === 1) await answer;
    return response;
  };
  const { clock, a, kv, enqueue } = await setUp({ around });
  const holder = await enqueue(a);
  const early = await enqueue(kv);
  for (let i = 0; i < 12; i++) await enqueue(a);
  await enqueue(kv);
  answer.open();
  await holder.release();
  await clock.advanceUntil(early.begun, 1);
});

test.each([2, 12])('a reader joins %d others when the writer before it, of its own client, gives up', async (count) => {
  const { clock, a, kv, enqueue } = await setUp();
  const leave = new AbortController();
  for (let i = 0; i < count; i++) await enqueue(a, { mode: 'shared' });
  await enqueue(kv, { signal: leave.signal });
  const reader = await enqueue(kv, { mode: 'shared' });
  expect(reader.isHolding).toBe(false);
  leave.abort();
  await clock.advanceUntil(reader.begun, 1);
});

test('a reader does not pass the waiting writer of another client', async () => {
  const { a, kv, enqueue } = await setUp();
  await enqueue(a, { mode: 'shared' });
  await enqueue(a);
  expect((await enqueue(kv, { mode: 'shared' })).isHolding).toBe(false);
});

test('a holder behind more data than one read returns keeps others out', async () => {
  const { clock, a, kv, enqueue } = await setUp();
  await Promise.all(Array.from({ length: 1_100 }, (_, i) => a.put(`x/data ${i}`, '')));
  const holder = await enqueue(a);
  await holder.begun;
  await expect(kv.lock('x', () => {}, { timeoutMs: 0 })).rejects.toMatchObject({ busy: true });
  const waiter = await enqueue(kv);
  expect(waiter.isHolding).toBe(false);
  await holder.release();
  await clock.advanceUntil(waiter.begun, 1);
});

test('every waiter of a long queue fails as busy at its time limit', async () => {
  const { clock, a, kv, enqueue } = await setUp();
  for (let i = 0; i < 40; i++) await enqueue(a);
  const waits = [300, 100, 200, 200].map((timeoutMs) => kv.lock('x', () => {}, { timeoutMs }));
  const results = await clock.advanceUntil(Promise.allSettled(waits));
  expect(results).toMatchObject(waits.map(() => ({ reason: { code: 'deadline', busy: true } })));
});

test('a waiter keeps its place while its client cannot read the queue again (large)', async () => {
  let failures = 0;
  const around: Interference['around'] = async (method, send) => {
    if (method === 'range' && failures-- > 0) throw new SynodError('unavailable', 'no leader');
    return send();
  };
  const { clock, a, kv, enqueue, keyOf } = await setUp({ around });
  const holder = await enqueue(a);
  const waiter = await enqueue(kv, { value: 'waiter' });
  const key = await keyOf('waiter');
  failures = 3;
  await clock.advance(60_001);
  expect(failures).toBe(2);
  await holder.release();
  expect((await clock.advanceUntil(waiter.begun)).guard.key).toBe(key);
});

test('a release removes a key that is written between its delete and its revocation', async () => {
  const revocation = gate();
  const around: Interference['around'] = (method, send) => (method === 'leaseRevoke' ? revocation.then(send) : send());
  const { clock, a, kv, enqueue } = await setUp({ around });
  const holder = await enqueue(kv);
  const released = holder.release();
  await clock.advance(0);
  await a.put((await holder.begun).guard.key, '');
  revocation.open();
  await released;
  expect(await a.list('x/')).toEqual([]);
});

test('a signal that is first read after the release has fired', async () => {
  const { kv } = await setUp();
  const held = await kv.lock('x', (given) => given);
  expect({ ...held }.signal).toMatchObject({ aborted: true, reason: { code: 'cancelled' } });
});
