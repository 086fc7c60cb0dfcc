// Locks whose keys are written by others, and whose requests are late, slow or lost.
import { describe, expect, test } from '@jest/globals';
import { contend, startStore } from '../../test/store.js';
import type { Kv } from '../protocol/api.js';

const isFree = (kv: Kv, name: string) => kv.lock(name, () => true, { timeoutMs: 0 }).catch(() => false);
const failureOf = (call: Promise<unknown>) => call.catch((error: unknown) => error);

describe("a write to a contender's key", () => {
  test.each([{}, { ttl: 600 }])('with %j ends the guard at once, and the lock when its holder notices', async (how) => {
    const { store, kv, other } = await startStore();
    const holder = contend(kv, 'x');
    const { guard, signal } = await holder.begun;
    const waiter = contend(other, 'x');
    await other.put(guard.key, 'ready', how);
    expect((await kv.transaction({ if: [guard] })).succeeded).toBe(false);
    await store.advance(50);
    expect([signal.aborted, waiter.isHolding]).toEqual([false, false]);
    await store.advance(500);
    expect([signal.aborted, waiter.isHolding]).toEqual([true, false]);
    await expect(holder.release()).rejects.toMatchObject({ code: 'lock_lost' });
    await store.advanceUntil(waiter.begun);
    expect(await kv.get(guard.key)).toBeUndefined();
  });

  test('of a holder that has crashed keeps others out until its lease ends', async () => {
    const { store, kv, other } = await startStore();
    const { guard } = await contend(kv, 'x', { ttl: 2 }).begun;
    kv.faults.crash();
    await other.put(guard.key, '');
    const waiter = contend(other, 'x');
    await store.advance(1_900);
    expect(waiter.isHolding).toBe(false);
    await store.advanceUntil(waiter.begun, 500);
  });

  test('that keeps the lease keeps the lock', async () => {
    const { store, kv, other } = await startStore();
    const { guard, signal } = await contend(kv, 'x').begun;
    await other.put(guard.key, 'ready', { lease: (await other.get(guard.key))!.lease });
    await store.advance(500);
    expect([signal.aborted, (await kv.transaction({ if: [guard] })).succeeded]).toEqual([false, true]);
  });

  test('that is then refused the lock does not keep it in the queue after the refusal', async () => {
    const { store, kv, other } = await startStore();
    const { guard } = await contend(other, 'x').begun;
    const waiting = async () => (await other.list('x/')).filter(({ key }) => key !== guard.key);
    kv.faults.delay(50);
    const refusal = failureOf(kv.lock('x', () => {}, { timeoutMs: 0 }));
    while ((await waiting()).length === 0) await store.advance(10);
    const { key } = (await waiting())[0]!;
    // It reads the queue a round trip later. The write comes after that, so that it does not notice and queue again.
    await store.advance(120);
    expect(await waiting()).toMatchObject([{ key }]);
    // Without its lease, the key outlasts the revocation.
    await other.put(key, '');
    expect(await store.advanceUntil(refusal)).toMatchObject({ code: 'deadline', busy: true });
    expect(await waiting()).toEqual([]);
  });

  test('of a waiter sends it to the end of the queue', async () => {
    const { store, kv, other } = await startStore();
    const holder = contend(kv, 'x');
    await holder.begun;
    const waiter = contend(other, 'x', { value: 'waiter' });
    await store.advance(0);
    const { key } = (await kv.list('x/')).find(({ value }) => value === 'waiter')!;
    await kv.put(key, '');
    await holder.release();
    expect((await store.advanceUntil(waiter.begun)).guard.key).not.toBe(key);
    expect(await kv.get(key)).toBeUndefined();
  });
});

describe('letting go', () => {
  test('late copies of its requests do not bring a released lock back', async () => {
    const { store, kv, other } = await startStore();
    kv.faults.repeat(1_000);
    await kv.lock('x', () => {}, { ttl: 600 });
    await store.advance(1_100);
    expect(await other.list('x/')).toEqual([]);
  });

  test('a lease that is granted to a repeat, or after its caller has given up, is revoked', async () => {
    const { store, kv, other } = await startStore();
    kv.faults.delay(1_000);
    const [slow, late] = [kv.lease({ ttl: 600 }), failureOf(kv.lease({ ttl: 600, timeoutMs: 100 }))];
    const { id } = await store.advanceUntil(slow);
    await store.advance(10_000);
    expect([await late, await other.leases()]).toMatchObject([{ code: 'deadline' }, [id]]);
  });

  test.each([0, 500])('a wait that is refused after %d ms has left the queue when it rejects', async (timeoutMs) => {
    const { store, kv, other } = await startStore();
    await contend(other, 'x').begun;
    kv.faults.delay(20);
    const refused = kv
      .lock('x', () => {}, { timeoutMs })
      .catch((error: unknown) => {
        kv.faults.crash();
        return error;
      });
    expect(await store.advanceUntil(refused)).toMatchObject({ code: 'deadline', busy: true });
    expect([(await other.list('x/')).length, (await other.leases()).length]).toEqual([1, 1]);
  });

  test('a release waits for a second, and is finished when the store returns', async () => {
    const { store, kv, other } = await startStore(1);
    const holder = contend(kv, 'x');
    await holder.begun;
    store.crash('S1');
    await store.advanceUntil(holder.release(), 1_001);
    await store.advance(25_000);
    await store.restart('S1');
    await store.advance(1_000);
    expect([await isFree(other, 'x'), await other.leases()]).toEqual([true, []]);
  });
});

describe('a slow link', () => {
  test.each([
    [3, 600],
    [3, 1_500],
    [10, 5_000],
  ])('keeps a lock with a TTL of %d s when each answer takes %d ms', async (ttl, ms) => {
    const { store, kv } = await startStore(1);
    const { signal } = await contend(kv, 'x', { ttl }).begun;
    kv.faults.delay(ms / 2);
    await store.advance(ttl * 4_000);
    expect(signal.aborted).toBe(false);
  });

  test('delivers a read and a watch whose answers take longer than any pause between attempts', async () => {
    const { store, kv, other } = await startStore();
    const watch = kv.watch('k', { fromRevision: await other.put('k', 'v') });
    kv.faults.delay(4_000);
    const both = Promise.all([kv.get('k'), watch.next()]);
    expect(await store.advanceUntil(both, 8_001)).toMatchObject([{ value: 'v' }, { value: { key: 'k' } }]);
  });
});

describe('an outage', () => {
  test.each(['before', 'during'])('that begins %s a wait is not reported as a busy lock', async (when) => {
    const { store, kv, other } = await startStore();
    await contend(other, 'x').begun;
    if (when === 'before') kv.faults.cut();
    const failure = failureOf(kv.lock('x', () => {}, { timeoutMs: 3_000 }));
    await store.advance(1_000);
    kv.faults.cut();
    expect(await store.advanceUntil(failure)).toMatchObject({ code: 'deadline', cause: { code: 'unavailable' } });
    expect(await failure).not.toHaveProperty('busy');
  });

  test("does not end a wait before the caller's time limit", async () => {
    const { store, kv } = await startStore(1);
    store.crash('S1');
    const [patient, impatient] = [
      kv.lock('x', () => 'taken', { timeoutMs: 60_000 }),
      failureOf(kv.lock('x', () => {})),
    ];
    await store.advance(25_000);
    await store.restart('S1');
    expect([await store.advanceUntil(patient), await impatient]).toMatchObject(['taken', { code: 'unavailable' }]);
  });
});
