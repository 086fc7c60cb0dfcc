import { describe, expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { gate, startCluster } from '../../test/cluster.js';
import { observedClient, Traffic, type Interference } from '../../test/observed-client.js';
import { startStore } from '../../test/store.js';
import type { Entry } from '../protocol/api.js';
import { sleep } from '../common/clock.js';
import { EtcdError, notOffered } from '../protocol/errors.js';

const append = (item: string) => (entry: Entry | undefined) => (entry?.value ?? '') + item;
const times = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));
const outcomesOf = (calls: Promise<unknown>[]) =>
  Promise.all(calls.map((call) => call.catch((error: unknown) => error)));

async function setUp({ hasIncrement = false, ...interference }: Interference & { hasIncrement?: boolean } = {}) {
  const { a, clock } = await startCluster();
  const traffic = new Traffic();
  const kv = observedClient({ ...a.backend, hasIncrement: () => hasIncrement }, clock, traffic, interference);
  return { kv, other: a, clock, traffic };
}

/** The client's transactions wait for `release`. */
async function withHeldWrites() {
  const sent = gate();
  const released = gate();
  const around: Interference['around'] = (method, send) => {
    if (method !== 'txn') return send();
    sent.open();
    return released.then(send);
  };
  return { ...(await setUp({ around })), sent, release: released.open };
}

describe('update', () => {
  test('calls for one key share one write, and each sees the result before it without revisions', async () => {
    const { kv, other, traffic } = await setUp();
    const revision = await other.put('k', []);
    const seen = (entry: Entry | undefined) => [...entry!.json<number[]>(), entry!.modRevision];
    const results = await Promise.all([kv.update('k', seen), kv.update('k', seen)]);
    expect(results).toEqual([[revision], [revision, 0]]);
    expect(traffic.calls).toEqual(['range', 'txn']);
  });

  test('after a conflict the functions run again, and an error on the outdated entry does not count', async () => {
    const { kv, other, sent, release } = await withHeldWrites();
    const updated = kv.update('k', (entry) => `${entry!.value}b`);
    await sent;
    await other.put('k', 'a');
    release();
    expect(await updated).toBe('ab');
  });

  test.each<[string, (entry?: Entry) => object | string, object]>([
    ['throws', () => JSON.parse('{') as object, { name: 'SyntaxError' }],
    ['is async', () => Promise.reject(new Error('late')), { message: expect.stringContaining('synchronous') }],
    ['returns its entry', (entry) => entry!, { message: expect.stringContaining('not the entry') }],
    ['returns a Map', () => new Map(), { code: 'invalid_argument' }],
    ['returns too much', () => 'x'.repeat(2 << 20), { code: 'invalid_argument', definite: true }],
  ])('a function that %s fails alone', async (_, change, error) => {
    const { kv } = await setUp();
    const calls = [kv.update('k', append('a')), kv.update('k', change), kv.update('k', append('b'))];
    expect(await outcomesOf(calls)).toMatchObject(['a', error, 'ab']);
    expect((await kv.get('k'))?.value).toBe('ab');
  });

  test('a delete ends a shared write, so the next call creates a key without the old lease', async () => {
    const { kv } = await setUp();
    await kv.put('k', 'a', { ttl: 60 });
    const calls = [kv.update('k', append('b')), kv.update('k', () => undefined), kv.update('k', append('c'))];
    expect(await Promise.all(calls)).toEqual(['ab', undefined, 'c']);
    expect(await kv.get('k')).toMatchObject({ value: 'c', version: 1, lease: undefined });
  });

  test('a call that times out or is cancelled fails alone, with an unknown outcome only during its write', async () => {
    const { kv, clock, sent, release } = await withHeldWrites();
    const cancel = new AbortController();
    const limited = (item: string) =>
      outcomesOf([{ timeoutMs: 50 }, { signal: cancel.signal }].map((each) => kv.update('k', append(item), each)));
    const writing = limited('a');
    const patient = kv.update('k', append('b'));
    await sent;
    const waiting = limited('c');
    cancel.abort();
    await clock.advance(60);
    const errors = (definite: boolean) => ['deadline', 'cancelled'].map((code) => ({ code, definite }));
    expect(await writing).toMatchObject(errors(false));
    expect(await waiting).toMatchObject(errors(true));
    release();
    expect(await patient).toBe('aab');
    expect(await kv.update('k', append('d'))).toBe('aabd');
  });

  test('a call that always loses ends at its time limit, and says why', async () => {
    const around: Interference['around'] = async (_, send) => {
      await sleep(clock, 10);
      await other.put('k', 'other');
      return send();
    };
    const { kv, other, clock } = await setUp({ around });
    const error = { code: 'deadline', definite: true, message: expect.stringContaining('conflicts') };
    await expect(clock.advanceUntil(kv.update('k', append('a'), { timeoutMs: 100 }))).rejects.toMatchObject(error);
  });

  test('an unknown outcome rejects all calls of its write, and is not repeated', async () => {
    const lost = new SynodError('unavailable', 'the connection was lost', { definite: false });
    const errors = [lost];
    const { kv } = await setUp({
      async around(method, send) {
        const response = await send();
        if (method === 'txn' && errors.length > 0) throw errors.pop()!;
        return response;
      },
    });
    expect(await outcomesOf([kv.increment('k'), kv.update('k', append('0'))])).toEqual([lost, lost]);
    expect((await kv.get('k'))?.value).toBe('10');
  });

  test('a write to another key does not wait for it', async () => {
    const { kv, sent, release } = await withHeldWrites();
    const updated = kv.update('k', append('a'));
    await sent;
    await kv.put('other', '');
    expect(await kv.get('k')).toBeUndefined();
    release();
    await updated;
  });

  test('a call that loses the race to create its key leaves no lease, and holds up no later write', async () => {
    const { kv, other, sent, release } = await withHeldWrites();
    const calls = [kv.update('k', append('b'), { ttl: 60 }), kv.delete('k')];
    await sent;
    await other.put('k', 'a');
    release();
    expect(await Promise.all(calls)).toEqual(['ab', 1]);
    await kv.put('after the revocation', '');
    expect(await kv.leases()).toEqual([]);
  });

  test('a new lease that has ended before its write is replaced', async () => {
    const errors = [new EtcdError('leaseNotFound')];
    const { kv } = await setUp({
      around: (method, send) => (method === 'txn' && errors.length > 0 ? Promise.reject(errors.pop()!) : send()),
    });
    expect(await kv.increment('k', 1, { ttl: 2 })).toBe(1);
  });
});

describe.each([
  ['the server', true],
  ['the client', false],
])('an increment in %s', (_, hasIncrement) => {
  test('adds to decimal text, from zero for a missing key', async () => {
    const { kv, traffic } = await setUp({ hasIncrement });
    expect(await Promise.all([kv.increment('k'), kv.increment('k', -8), kv.increment('k', 0)])).toEqual([1, -7, -7]);
    expect(traffic.calls.includes('increment')).toBe(hasIncrement);
    expect(await kv.get('k')).toMatchObject({ value: '-7', version: 1 });
  });

  test('refuses any other value and an overflow, names the key, and changes nothing', async () => {
    const { kv } = await setUp({ hasIncrement });
    for (const value of ['', 'a', '1.5', '1e3', ' 1', '1\n', '007', '-0', '0x1', `${2 ** 53 - 1}`, `${-(2 ** 53)}`]) {
      const modRevision = await kv.put('k', value);
      await expect(kv.increment('k')).rejects.toMatchObject({ code: 'invalid_argument', definite: true });
      await expect(kv.increment('k')).rejects.toThrow('; the key is "k", and ');
      expect(await kv.get('k')).toMatchObject({ value, modRevision });
    }
  });

  test('gives a fixed window, because only the call that creates the key sets its ttl', async () => {
    const { kv, clock } = await setUp({ hasIncrement });
    await kv.put('permanent', 1);
    await kv.increment('permanent', 1, { ttl: 2 });
    await Promise.all([kv.increment('k', 1, { ttl: 10 }), kv.increment('k', 1, { ttl: 600 })]);
    await clock.advance(8_000);
    expect(await kv.increment('k', 1, { ttl: 10 })).toBe(3);
    await clock.advance(4_000);
    expect(await kv.increment('k', 1, { ttl: 10 })).toBe(1);
    expect(await kv.get('permanent')).toMatchObject({ value: '2', lease: undefined });
  });

  test('keeps its place among the writes to its key that are not awaited', async () => {
    const { kv } = await setUp({ hasIncrement });
    await kv.put('k', 'no number');
    const writes = [
      () => kv.put('k', 10),
      () => kv.put('k', 20, { ttl: 60 }),
      () => kv.update('k', append('0')),
      () => kv.compareAndSet('k', 211, 30),
      () => kv.delete('', { prefix: true }),
    ];
    const counts = writes.map(async (write) => (await Promise.all([write(), kv.increment('k')]))[1]);
    expect(await Promise.all(counts)).toEqual([11, 21, 211, 31, 1]);
  });

  test('gives a registration its new value', async () => {
    const { kv, other, clock } = await setUp({ hasIncrement });
    await kv.register('k', 1);
    await kv.increment('k');
    await other.delete('k');
    await clock.advance(2_000);
    expect((await kv.get('k'))?.value).toBe('2');
  });
});

test('increments that a server declines are made by the client, in their order', async () => {
  const around: Interference['around'] = (method, send) =>
    method === 'increment' ? Promise.reject(notOffered) : send();
  const { kv } = await setUp({ hasIncrement: true, around });
  expect(await Promise.all(times(3, () => kv.increment('k')))).toEqual([1, 2, 3]);
});

test('a server shares writes among its clients', async () => {
  const { store, kv } = await startStore(1);
  const clients = times(20, () => store.client());
  const counts = await Promise.all(clients.flatMap((client) => times(20, () => client.increment('k'))));
  expect(counts.sort((a, b) => a - b)).toEqual(times(400, (i) => i + 1));
  expect((await kv.get('k'))?.version).toBeLessThan(clients.length / 2);
});

test('a server that counts without a pause does not starve slower ones', async () => {
  const { a, b, c, clock } = await startCluster();
  for (const [i, { node }] of [a, b, c].entries()) {
    const submit = node.replica.submit.bind(node.replica);
    node.replica.submit = (...given) => sleep(clock, 4 + i).then(() => submit(...given));
  }
  let isDone = false;
  const busy = [a, b].map(async (kv) => {
    while (!isDone) await kv.increment('k');
  });
  for (let i = 0; i < 5; i++) {
    expect(await clock.advanceUntil(c.increment('k', 1, { timeoutMs: 200 }))).toBeGreaterThan(i);
  }
  isDone = true;
  await clock.advanceUntil(Promise.all(busy));
});

test('each put of a transaction expires by its own ttl, and the branch that is not taken leaves no lease', async () => {
  const { kv, store } = await startStore(1);
  const put = (key: string, ttl?: number) => ({ put: key, value: '', ttl });
  await kv.transaction({ then: [put('a', 2), put('b', 60), put('c')], else: [put('d', 60)] });
  await kv.transaction({ if: [{ key: 'a', version: 0 }], then: [put('e', 60)], else: [put('f', 2)] });
  await expect(kv.transaction({ then: [put('g', 60), put('h', 1e12)] })).rejects.toThrow('too large lease TTL');
  await expect(kv.transaction({ then: [{ ...put('i', 60), lease: 1n }] })).rejects.toThrow('combined with lease');
  expect(await kv.leases()).toHaveLength(3);
  await store.advance(4_000);
  expect((await kv.list('')).map(({ key }) => key)).toEqual(['b', 'c']);
});
