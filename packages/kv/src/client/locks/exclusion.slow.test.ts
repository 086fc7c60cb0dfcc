// The rules that keep two holders of a lease or a lock apart.
import { describe, expect, jest, test } from '@jest/globals';
import { gate, startCluster } from '../../../test/cluster.js';
import { sleep } from '../../common/clock.js';
import { LeaseClock } from '../../node/lease-clock.js';
import type { Backend, Method } from '../../protocol/protocol.js';
import { KvClient } from '../kv-client.js';

const long = { ttl: 600 };
type Around = (method: Method, send: () => Promise<unknown>) => Promise<unknown>;

/** A cluster, and a client `kv` whose requests go through `around`. */
async function setUp(around: Around = (_, send) => send()) {
  const started = await startCluster();
  const { backend } = started.a;
  const call = ((method, ...rest) => around(method, () => backend.call(method, ...rest))) as Backend['call'];
  return { ...started, kv: new KvClient({ ...backend, call }, undefined, started.clock) };
}

describe('a server', () => {
  test('counts a TTL from the last renewal', async () => {
    const { clock, a } = await startCluster();
    await a.put('earlier', '', { ttl: 2 }); // another lease ends meanwhile
    await clock.advance(500);
    const { ID } = await a.node.call('leaseGrant', { ID: 0n, TTL: 2n }, {});
    await clock.advance(900);
    expect(await a.node.call('leaseTimeToLive', { ID, keys: false }, {})).toMatchObject({ TTL: 1n });
    await clock.advance(1_099);
    await a.node.call('leaseKeepAlive', { ID }, {});
    await clock.advance(1_999);
    expect(await a.leases()).toEqual([ID]);
  });

  test('gives each lease its whole TTL when it starts', async () => {
    const { clock } = await startCluster();
    await clock.advance(500);
    const leaseClock = new LeaseClock(clock, () => []);
    expect(leaseClock.remainingMs({ id: 1n, ttl: 2, renewal: 1, keys: new Set() })).toBeCloseTo(2_000);
  });

  test('gives each lease its whole TTL when it installs a snapshot', async () => {
    const { clock, a } = await startCluster();
    await a.put('k', '', { ttl: 2 });
    await clock.advance(1_000);
    await a.node.restore(a.node.snapshot());
    await clock.advance(1_999);
    expect(await a.get('k')).toBeDefined();
  });

  test('does not count the time without a majority', async () => {
    const { clock, cluster, a, b } = await startCluster();
    await a.put('k', '', { ttl: 2 });
    cluster.partition([a.id], [b.id]);
    await clock.advance(3_000);
    cluster.heal();
    await clock.advance(1_200);
    expect(await clock.advanceUntil(a.get('k'))).toBeDefined();
  });
});

describe('a holder', () => {
  test.each([
    ['grant', 'leaseGrant', 0],
    ['renewal', 'leaseKeepAlive', 1_000],
  ])('counts its TTL from when it sent the last %s that succeeded', async (_, slow, sentAt) => {
    let isCutOff = false;
    const { clock, kv } = await setUp(async (method, send) => {
      if (isCutOff && method === 'leaseKeepAlive') throw new Error('cut off');
      const response = await send();
      if (method === slow) {
        await sleep(clock, 500);
        isCutOff = true;
      }
      return response;
    });
    const start = clock.now();
    const { signal } = await clock.advanceUntil(kv.lease({ ttl: 3 }));
    await clock.advanceUntil(new Promise((lost) => signal.addEventListener('abort', lost)), 5_000);
    expect(clock.now() - start).toBeCloseTo(sentAt + 2_700);
  });

  test('learns at its next renewal that its lease was revoked', async () => {
    const { clock, a } = await startCluster();
    const { id, signal } = await a.lease({ ttl: 3 });
    await a.node.call('leaseRevoke', { ID: id }, {});
    await clock.advance(1_001);
    expect(signal.aborted).toBe(true);
  });

  test('keeps its lock until its task has ended, and is the one that `holder` names', async () => {
    const { clock, a, b } = await startCluster();
    const [done, leave, next] = [gate(), new AbortController(), jest.fn()];
    const first = a.lock('x', () => done, { ...long, value: 'first', signal: leave.signal });
    await clock.advance(0);
    const second = b.lock('x', next, { ...long, value: 'second' });
    leave.abort();
    await clock.advance(200);
    expect([(await b.holder('x'))?.value, next.mock.calls]).toEqual(['first', []]);
    done.open();
    await clock.advanceUntil(Promise.all([first, second]));
  });

  test('has a guard that holds until its key is deleted, and a signal that then fires', async () => {
    const { clock, a, b } = await startCluster();
    const seen: boolean[] = [];
    const held = a.lock(
      'x',
      async ({ guard, signal }) => {
        const look = async () => seen.push((await a.transaction({ if: [guard] })).succeeded, signal.aborted);
        await look();
        await b.delete('x/', { prefix: true });
        await sleep(clock, 200);
        await look();
      },
      long,
    );
    await expect(clock.advanceUntil(held)).rejects.toMatchObject({ code: 'lock_lost' });
    expect(seen).toEqual([true, false, false, true]);
  });
});

describe('a waiter', () => {
  /** `a` holds the lock until `release` is called. */
  async function taken(around?: Around) {
    const started = await setUp(around);
    const done = gate();
    const held = started.a.lock('x', () => done, long);
    await started.clock.advance(0);
    return {
      ...started,
      release: () => {
        done.open();
        return held;
      },
    };
  }

  test('whose key is deleted does not take the lock beside the next one', async () => {
    const { clock, a, b, c, release } = await taken();
    const order: string[] = [];
    const task = (name: string) => async () => {
      order.push(name);
      await sleep(clock, 10);
      order.push(name);
    };
    const dropped = b.lock('x', task('b'), { ...long, value: 'b' });
    await clock.advance(0);
    await a.delete((await a.list('x/')).find(({ value }) => value === 'b')!.key);
    const next = c.lock('x', task('c'), long);
    await clock.advance(0);
    await release();
    await clock.advanceUntil(Promise.all([dropped, next]));
    expect(order).toEqual(['c', 'c', 'b', 'b']);
  });

  test('that loses its lease before it hears that it is first queues again', async () => {
    let attempts = 0;
    const { clock, a, kv } = await setUp(async (method, send) => {
      const response = await send();
      if (method !== 'txn' || ++attempts > 1) return response;
      await a.node.call('leaseRevoke', { ID: (await a.leases())[0]! }, {});
      return sleep(clock, 2_000).then(() => response);
    });
    expect(await clock.advanceUntil(kv.lock('x', ({ token }) => token, { ttl: 3 }))).toBe(4);
  });

  test('finds the holder behind other keys below the name', async () => {
    const { a, b, release } = await taken();
    await a.put('x/data', '');
    await expect(b.lock('x', () => {}, { ...long, timeoutMs: 0 })).rejects.toMatchObject({ code: 'deadline' });
    await release();
  });

  test('whose request is sent twice has the create revision of its one key as its token', async () => {
    const { clock, a, kv } = await setUp(async (method, send) => {
      if (method === 'txn') await send().then(() => a.put('other', ''));
      return send();
    });
    const held = kv.lock('x', async ({ token }) => [token, (await a.holder('x'))?.createRevision], long);
    expect(await clock.advanceUntil(held, 1_000)).toEqual([2, 2]);
  });
});
