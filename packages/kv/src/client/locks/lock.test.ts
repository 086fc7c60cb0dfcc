import { once } from 'node:events';
import { expect, jest, test } from '@jest/globals';
import { realTime } from '@synod/kernel/internal/real-time';
import { gate, startCluster } from '../../../test/cluster.js';
import type { Held, Kv } from '../../protocol/api.js';
import { KvClient } from '../kv-client.js';

const long = { ttl: 600 };

/** Resolves when the lock is held. The task ends when the test releases it. */
async function hold(kv: Kv, name: string, options = long) {
  const [held, release] = [gate<Held>(), gate()];
  const ended = kv.lock(
    name,
    (given) => {
      held.open(given);
      return release;
    },
    options,
  );
  ended.catch(() => {});
  return {
    ...(await held),
    ended,
    release: () => {
      release.open();
      return ended;
    },
  };
}

/** Resolves when the next contender has put its key. */
async function queued<T>(kv: Kv, contend: () => Promise<T>) {
  const watch = kv.watch('', { prefix: true });
  const result = contend();
  result.catch(() => {});
  for await (const { type } of watch) if (type === 'put') break;
  return { result };
}

test('waiters get a lock in the order of their arrival, with rising tokens, even if one of them leaves', async () => {
  const { clock, a, b, c } = await startCluster();
  const first = await hold(a, 'x');
  const [order, tokens, leave] = [[] as string[], [first.token], new AbortController()];
  const wait = (kv: Kv, name: string, signal?: AbortSignal) =>
    queued(kv, () =>
      kv.lock(
        'x',
        ({ token }) => {
          order.push(name);
          tokens.push(token);
        },
        { ...long, signal },
      ),
    );
  const waiters = [await wait(c, 'c'), await wait(b, 'gone', leave.signal), await wait(a, 'a'), await wait(b, 'b')];
  leave.abort();
  await expect(waiters.splice(1, 1)[0]!.result).rejects.toMatchObject({ code: 'cancelled' });
  await a.put('later', '');
  expect(order).toEqual([]);
  await first.release();
  expect(first.signal.reason).toMatchObject({ code: 'cancelled' });
  await clock.advanceUntil(Promise.all(waiters.map(({ result }) => result)));
  expect(order).toEqual(['c', 'a', 'b']);
  expect(tokens).toEqual([...new Set(tokens)].sort((x, y) => x - y));
  expect(await a.list('x/')).toEqual([]);
});

test.each(['a', 'c'] as const)(
  'a holder that is cut off learns of it before the next one begins, and its guard then fails (on %s)',
  async (server) => {
    const { clock, cluster, b, [server]: holder } = await startCluster();
    const [start, order] = [clock.now(), [] as string[]];
    const old = await hold(holder, 'x', { ttl: 2 });
    old.signal.addEventListener('abort', () => order.push(`lost after ${Math.round(clock.now() - start)} ms`));
    cluster.partition([holder.id]);
    const token = await clock.advanceUntil(
      b.lock(
        'x',
        ({ token }) => {
          order.push('next');
          return token;
        },
        long,
      ),
    );
    expect(order).toEqual(['lost after 1800 ms', 'next']);
    expect(clock.now() - start).toBeGreaterThanOrEqual(2_000);
    expect(token).toBeGreaterThan(old.token);
    cluster.heal();
    const guarded = holder.transaction({ if: [old.guard], then: [{ put: 'k', value: 'old' }] });
    expect((await clock.advanceUntil(guarded)).succeeded).toBe(false);
    await expect(clock.advanceUntil(old.release())).rejects.toMatchObject({ code: 'lock_lost', definite: false });
  },
);

test.each([
  ['the event loop was blocked', 'now'],
  ['the machine has slept', 'wall'],
] as const)('after %s, the signal says so before any timer runs', async (_, clock) => {
  await using kv = new KvClient((await startCluster()).a.backend, undefined); // on the process's own clocks
  const seen: unknown[] = [];
  const task = ({ signal }: Held) => {
    seen.push(signal.aborted);
    const now = jest.spyOn(realTime, clock).mockReturnValue(realTime[clock]() + 550_000);
    try {
      signal.throwIfAborted();
    } finally {
      now.mockRestore();
    }
    seen.push('went on');
  };
  await expect(kv.lock('x', task, long)).rejects.toMatchObject({ code: 'lock_lost', cause: { code: 'lock_lost' } });
  expect(seen).toEqual([false]);
});

test.each([
  [599_000, true],
  [601_000, false],
])('a guard that is used right after its embedded server was blocked for %d ms holds: %s', async (ms, holds) => {
  const { a, clock } = await startCluster();
  const { guard, release } = await hold(a, 'x', long);
  const later = clock.now() + ms;
  const now = jest.spyOn(clock, 'now').mockReturnValue(later);
  const read = a.transaction({ if: [guard] });
  const written = a.transaction({ if: [guard], then: [{ put: 'late', value: '' }] });
  now.mockRestore();
  expect([(await read).succeeded, (await written).succeeded]).toEqual([holds, holds]);
  await release().catch(() => {});
});

test('a lease is renewed for as long as the task runs', async () => {
  const { clock, a, b } = await startCluster();
  const { signal, release } = await hold(a, 'x', { ttl: 2 });
  await b.put('timer', '', { ttl: 3 });
  await clock.advance(3_101);
  expect(await b.get('timer')).toBeUndefined();
  expect([signal.aborted, (await b.list('x/')).length]).toEqual([false, 1]);
  await release();
});

test('a leader whose key is deleted gets the signal and campaigns again, behind the others', async () => {
  const { clock, a, b, c } = await startCluster();
  const [leads, terms] = [gate(), [] as string[]];
  const first = a.elect(
    'e',
    async ({ signal }) => {
      if (terms.push('a') > 1) return 'done';
      leads.open();
      await once(signal, 'abort');
      throw signal.reason;
    },
    { ...long, value: 'a' },
  );
  await leads;
  const second = await queued(b, () => b.elect('e', () => terms.push('b'), long));
  const leader = await c.holder('e');
  expect(leader?.value).toBe('a');
  await c.delete(leader!.key);
  expect(await clock.advanceUntil(first)).toBe('done');
  await second.result;
  expect([terms, await c.holder('e')]).toEqual([['a', 'b', 'a'], undefined]);
});

test('a task that throws releases the lock, and its error is the result', async () => {
  const { a } = await startCluster();
  const failure = new Error('mine');
  await expect(a.elect('x', () => Promise.reject(failure), long)).rejects.toBe(failure);
  expect(await a.lock('x', () => 'free', { ...long, timeoutMs: 0 })).toBe('free');
});

test.each([0, 20])('with timeoutMs %d, a wait for a taken lock fails, and the task does not run', async (timeoutMs) => {
  const { clock, a, b } = await startCluster();
  const [held, task] = [await hold(a, 'x'), jest.fn()];
  const start = clock.now();
  const wait = b.lock('x', task, { ...long, timeoutMs });
  await expect(clock.advanceUntil(wait)).rejects.toMatchObject({ code: 'deadline', definite: true });
  expect(clock.now() - start).toBeCloseTo(timeoutMs);
  await held.release();
  await b.lock('x', () => {}, long);
  expect(task).not.toHaveBeenCalled();
});

test('data and other locks below its name do not block a lock', async () => {
  const { a, b } = await startCluster();
  const inner = await hold(a, 'users/1');
  for (const key of ['users/2', 'users/3']) await a.put(key, 'data');
  expect(await b.lock('users', async () => (await b.holder('users'))?.value, { ...long, value: 'b' })).toBe('b');
  await inner.release();
});

test('closing a client signals its holders, lets them finish, and ends its waits and leases', async () => {
  const { a, b } = await startCluster();
  await a.put('member', '', { lease: await a.lease(long) });
  const begun = gate();
  const task = async ({ signal, guard }: Held) => {
    begun.open();
    await once(signal, 'abort');
    return (await a.transaction({ if: [guard], then: [{ put: 'last words', value: '' }] })).succeeded;
  };
  const holder = a.lock('x', task, long);
  await begun;
  const waiter = await queued(a, () => a.elect('x', () => {}, long));
  await a.close();
  expect(await holder).toBe(true);
  await expect(waiter.result).rejects.toMatchObject({ code: 'cancelled' });
  await b.lock('x', () => {}, long);
  expect((await b.list('')).map(({ key }) => key)).toEqual(['last words']);
});
