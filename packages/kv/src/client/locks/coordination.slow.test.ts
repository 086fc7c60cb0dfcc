// Shared locks, semaphores, observers and registrations.
import { expect, test } from '@jest/globals';
import { contend, startStore } from '../../../test/store.js';
import type { LockOptions } from '../../protocol/api.js';

/** Queues contenders one after another. `holding` names them by their place. */
async function queue(...all: LockOptions[]) {
  const { store, kv, other } = await startStore();
  const contenders: ReturnType<typeof contend>[] = [];
  for (const options of all) {
    contenders.push(contend(kv, 'x', options));
    await store.advance(0);
  }
  const holding = async () => {
    await store.advance(0);
    return contenders.flatMap(({ isHolding }, i) => (isHolding ? i : []));
  };
  const release = async (place: number) => {
    await contenders[place]!.release();
    return holding();
  };
  return { store, other, contenders, holding, release };
}

const shared = { mode: 'shared' } as const;

test('shared holders run together, and those that come after an exclusive waiter wait for it', async () => {
  const { holding, release } = await queue(shared, shared, {}, shared, shared);
  expect(await holding()).toEqual([0, 1]);
  expect([await release(0), await release(1), await release(2)]).toEqual([[1], [2], [3, 4]]);
});

test('a semaphore admits so many, in order, whichever holder leaves', async () => {
  const { holding, release } = await queue(...Array<LockOptions>(5).fill({ permits: 2 }));
  expect([await holding(), await release(1), await release(0)]).toEqual([
    [0, 1],
    [0, 2],
    [2, 3],
  ]);
});

test('where contenders differ, the smallest number of permits holds', async () => {
  const { holding, release } = await queue({ permits: 2 }, { permits: 5 }, shared, { permits: 5 });
  expect([await holding(), await release(0)]).toEqual([
    [0, 1],
    [1, 2, 3],
  ]);
});

test('the mode is in no value that a program sees, and no value can pass for it', async () => {
  const { other, holding, release } = await queue({ ...shared, value: 'a' }, { value: '\0permits=9\0b' }, shared);
  expect((await other.holder('x'))?.value).toBe('a');
  expect([await holding(), await release(0), (await other.holder('x'))?.value]).toEqual([[0], [1], '\0permits=9\0b']);
});

test('breaking a lock ends the guards of all its holders, and lets the next one in', async () => {
  const { store, other, contenders } = await queue({ ...shared, value: 'a' }, { ...shared, value: 'b' }, {});
  const { guard, signal, setValue } = await contenders[1]!.begun;
  expect((await other.breakLock('x')).map(({ value }) => value)).toEqual(['a', 'b']);
  expect((await other.transaction({ if: [guard] })).succeeded).toBe(false);
  await expect(setValue('late')).rejects.toMatchObject({ code: 'lock_lost' });
  await store.advanceUntil(contenders[2]!.begun, 1);
  expect([signal.aborted, await other.breakLock('free')]).toEqual([true, []]);
});

test('a lease is revoked by its id, from any client and more than once', async () => {
  const { kv, other } = await startStore();
  const lease = await kv.lease();
  await kv.put('k', '', { lease });
  await other.revoke(lease.id);
  await kv.revoke(lease);
  expect([await kv.get('k'), lease.signal.aborted]).toEqual([undefined, true]);
});

test('an observer gets each leader and each of its values, and nothing for waiters or data', async () => {
  const { store, kv, other } = await startStore();
  const seen: unknown[] = [];
  const observed = (async () => {
    for await (const leader of other.observe('x')) seen.push(leader?.value);
  })();
  await store.advance(0);
  const first = contend(kv, 'x', { value: 'a' });
  const { setValue, guard } = await first.begun;
  const second = contend(kv, 'x', { value: 'b' });
  await kv.put('x/data', '');
  await setValue('a2');
  expect((await kv.transaction({ if: [guard] })).succeeded).toBe(true);
  await first.release();
  await second.begun;
  expect((await kv.observe('x').next()).value).toMatchObject({ value: 'b' });
  await second.release();
  await store.advance(0);
  await other.close();
  await observed;
  expect(seen).toEqual([undefined, 'a', 'a2', 'b', undefined]);
});

test('a registered key comes back after an outage and after a delete, and goes when it is closed', async () => {
  const { store, kv, other } = await startStore();
  const isThere = async (afterMs: number) => {
    await store.advance(afterMs);
    return (await other.get('web/1')) !== undefined;
  };
  const registration = await kv.register('web/1', 'host:80', { ttl: 2 });
  expect(await isThere(5_000)).toBe(true);
  kv.faults.cut();
  expect(await isThere(15_000)).toBe(false);
  kv.faults.heal();
  expect(await isThere(2_000)).toBe(true);
  await other.delete('web/1');
  expect(await isThere(500)).toBe(true);
  await registration.close();
  expect([await isThere(2_500), await other.leases()]).toEqual([false, []]);
});

test('an update of a registered key goes under its lease, and is the value that returns after an outage', async () => {
  const { store, kv, other } = await startStore(1);
  await kv.register('web/1', 'up', { ttl: 2 });
  const { lease } = (await other.get('web/1'))!;
  await other.put('web/1', 'draining');
  await store.advance(0);
  expect(await other.get('web/1')).toMatchObject({ value: 'draining', lease });
  kv.faults.cut();
  await store.advance(3_000);
  expect(await other.get('web/1')).toBeUndefined();
  kv.faults.heal();
  await store.advance(2_000);
  expect((await other.get('web/1'))?.value).toBe('draining');
});

test('a registration does not undo an update that it has not seen yet', async () => {
  const { store, kv, other } = await startStore(1);
  await kv.register('web/1', 'up');
  await store.advance(0);
  kv.faults.delay(100);
  await other.put('web/1', 'first');
  await store.advance(150);
  await other.put('web/1', 'second');
  await store.advance(1_000);
  expect(await other.get('web/1')).toMatchObject({ value: 'second', lease: expect.any(BigInt) });
});

test('a registration that closes deletes an update that it has not seen yet', async () => {
  const { store, kv, other } = await startStore(1);
  await kv.register('web/1', 'up');
  await store.advance(0);
  kv.faults.delay(100);
  await other.put('web/1', 'draining');
  await kv.close();
  expect(await other.get('web/1')).toBeUndefined();
});

test("a registration leaves a successor's key alone: at an update, after an outage, and when it closes", async () => {
  const { store, kv, other } = await startStore(1);
  const old = await kv.register('web/1', 'old', { ttl: 2 });
  await other.register('web/1', 'new');
  const { lease } = (await other.get('web/1'))!;
  await other.put('web/1', 'newer');
  await store.advance(0);
  kv.faults.cut();
  await store.advance(3_000);
  kv.faults.heal();
  await store.advance(2_000);
  await old.close();
  expect(await other.get('web/1')).toMatchObject({ value: 'newer', lease, version: 4 });
});

test.each([{ mode: 'read' }, { permits: 0 }, { permits: 1.5 }, { mode: 'exclusive', permits: 2 }])(
  'a lock with %j is refused',
  async (options) => {
    const { kv } = await startStore(1);
    await expect(kv.lock('x', () => {}, options as never)).rejects.toMatchObject({ code: 'invalid_argument' });
  },
);
