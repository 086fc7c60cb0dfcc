import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { defineJob, openKv, runOnce, scheduleJob, type Entry, type FullKv, type WatchEvent } from '@synod/kv';
import { freeAddresses } from '@synod/server/testing';
import { ForeignClient } from '../test/foreign-client.js';
import { places, type Place } from '../test/places.js';
import { Servers } from '../test/servers.js';

const long = { ttl: 600 };
const keysOf = (entries: readonly Entry[]) => entries.map(({ key }) => key).join(' ');

async function take(watch: AsyncIterable<WatchEvent>, count: number) {
  const events: WatchEvent[] = [];
  for await (const event of watch) if (events.push(event) === count) break;
  return events;
}

for (const { name, start, isAvailable } of places) {
  (isAvailable ? describe : describe.skip)(`the client ${name}`, () => {
    let place: Place;
    let kv: FullKv;
    beforeAll(async () => {
      place = await start(1);
      kv = await openKv(place.options[0]!);
    });
    afterAll(async () => {
      await kv?.close();
      await place?.close();
    });

    test('stores text, JSON and bytes, and reads past revisions', async () => {
      const [key, bytes] = [Uint8Array.of(0xff, 0xff, 0), Uint8Array.of(0, 0x80, 0xff)];
      const first = await kv.put('v', 'grüß');
      await kv.put('v', { a: [1] });
      await kv.put(key, bytes);
      expect(await kv.get('v', { revision: first })).toMatchObject({ value: 'grüß', version: 1, modRevision: first });
      expect((await kv.get('v'))?.json()).toEqual({ a: [1] });
      const [entry] = await kv.list(Uint8Array.of(0xff));
      expect([[...entry!.keyBytes], [...entry!.bytes]]).toEqual([[...key], [...bytes]]);
      expect([await kv.delete('v'), await kv.delete('v'), await kv.get('v')]).toEqual([1, 0, undefined]);
      expect(await kv.revision()).toBe(first + 3);
    });

    test('lets a process end that has not closed it, but not while it waits for an event', async () => {
      const program = `
        const kv = await (await import('@synod/kv')).openKv({ endpoints: '${place.endpoints.join()}' });
        const fromRevision = await kv.put('exit', 'waiting');
        for await (const { entry } of kv.watch('exit', { fromRevision })) if (entry.value === 'go') break;
        console.log((await kv.get('exit')).value);`;
      const waiting = take(kv.watch('exit', { initial: true }), 1);
      const ended = promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
      await waiting;
      await kv.put('exit', 'go');
      expect((await ended).stdout).toBe('go\n');
    });

    test('counts and updates beside another client, under the lease with which the key was created', async () => {
      await using other = await openKv({ endpoints: place.endpoints });
      const addOne = (client: FullKv, i: number) =>
        i % 4 > 0 ? client.increment('n', 1, long) : client.update('n', (entry) => Number(entry?.value ?? 0) + 1, long);
      const counts = await Promise.all(Array.from({ length: 60 }, (_, i) => addOne(i % 2 ? kv : other, i)));
      expect(new Set(counts).size).toBe(60);
      const { value, lease } = (await kv.get('n'))!;
      expect([value, await kv.timeToLive(lease!)]).toMatchObject(['60', long]);
      await expect(other.increment('n', Number.MAX_SAFE_INTEGER)).rejects.toThrow('would overflow');
      await kv.transaction({ then: [{ put: 'n', value: 'text', ...long }] });
      await expect(other.increment('n')).rejects.toMatchObject({ code: 'invalid_argument', definite: true });
      expect(await kv.get('n')).toMatchObject({ value: 'text', lease: expect.any(BigInt) });
      await kv.update('n', () => undefined);
      expect(await kv.get('n')).toBeUndefined();
    });

    test('lists a prefix in pages, in order and up to a limit', async () => {
      const keys = Array.from({ length: 100 }, (_, i) => `l/${String(i).padStart(2, '0')}`);
      await kv.transaction({ then: [...keys, 'l', 'l0'].map((key) => ({ put: key, value: key })) });
      await kv.put('l/50', 'newest');
      expect(keysOf(await kv.list('l/'))).toBe(keys.join(' '));
      expect(await kv.list('l/', { limit: 40 })).toHaveLength(40);
      expect(keysOf(await kv.list('l/', { reverse: true, limit: 2 }))).toBe('l/99 l/98');
      expect(keysOf(await kv.list('l/', { sortBy: 'modRevision', reverse: true, limit: 1 }))).toBe('l/50');
      expect(await kv.delete('l/', { prefix: true })).toBe(100);
    });

    test('compares with absence, a value or an entry', async () => {
      const created = await Promise.all([1, 2, 3].map(() => kv.compareAndSet('c', undefined, 'a')));
      expect(created.filter(Boolean)).toHaveLength(1);
      const entry = await kv.get('c');
      expect([await kv.compareAndSet('c', 'b', 'x'), await kv.compareAndSet('c', 'a', 'a')]).toEqual([false, true]);
      expect(await kv.compareAndSet('c', entry, 'x')).toBe(false);
      expect(await kv.compareAndSet('c', await kv.get('c'), undefined)).toBe(true);
      expect(await kv.get('c')).toBeUndefined();
    });

    test('runs one branch of a transaction, whose changes a watch gets as one revision', async () => {
      await kv.put('t/a', '1');
      const watch = kv.watch('t/', { prefix: true });
      const { succeeded, revision, results } = await kv.transaction({
        if: [{ key: 't/a', version: 1, op: '>' }],
        then: [{ put: 't/never', value: '' }],
        else: [{ delete: 't/a' }, { put: 't/b', value: '2' }, { get: 't/', prefix: true }],
      });
      expect([succeeded, results.map(keysOf)]).toEqual([false, ['t/a', '', 't/b']]);
      expect(await take(watch, 2)).toMatchObject([
        { type: 'delete', key: 't/a', revision, last: false },
        { type: 'put', key: 't/b', revision, last: true, entry: { value: '2' } },
      ]);
    });

    test('gives a key its lease or its TTL, and deletes it when the lease is revoked', async () => {
      const [lease, watch] = [await kv.lease(long), kv.watch('e/', { prefix: true })];
      await kv.put('e/leased', '', { lease });
      expect(await kv.leases()).toContain(lease.id);
      expect(await kv.timeToLive(lease)).toMatchObject({ ttl: 600 });
      await lease.revoke();
      await kv.put('e/timed', '', { ttl: 600 });
      expect(await kv.timeToLive((await kv.get('e/timed'))!.lease!)).toMatchObject({ ttl: 600 });
      const events = (await take(watch, 3)).map(({ type, key }) => `${type} ${key}`);
      expect(events).toEqual(['put e/leased', 'delete e/leased', 'put e/timed']);
      expect([lease.signal.aborted, await kv.timeToLive(lease)]).toEqual([true, undefined]);
      await expect(kv.put('e/late', '', { lease })).rejects.toMatchObject({ code: 'unknown_lease', definite: true });
    });

    test('does not keep a key beyond its TTL', async () => {
      const watch = kv.watch('brief');
      // The TTL counts from the grant of the key's lease, so on a stalled machine it can end before the key is written.
      const refusal = await kv.put('brief', '', { ttl: 1 }).then(
        () => undefined,
        (error: unknown) => error,
      );
      if (refusal) expect(refusal).toMatchObject({ code: 'unknown_lease', definite: true });
      else expect(await take(watch, 2)).toMatchObject([{ type: 'put' }, { type: 'delete' }]);
      expect(await kv.get('brief')).toBeUndefined();
    });

    test('lets one task at a time hold a lock, and signals a holder whose key is deleted', async () => {
      const increment = async () => kv.put('n', ((await kv.get('n'))?.json<number>() ?? 0) + 1);
      await Promise.all(Array.from({ length: 10 }, () => kv.lock('counter', increment, long)));
      expect((await kv.get('n'))?.value).toBe('10');
      const lost = kv.lock(
        'x',
        ({ signal, guard }) => Promise.all([once(signal, 'abort'), kv.delete(guard.key)]),
        long,
      );
      await expect(lost).rejects.toMatchObject({ code: 'lock_lost' });
    });

    test('shares a lock, shows its holder, and lets another client break it', async () => {
      const leaders = kv.observe('s');
      expect((await leaders.next()).value).toBeUndefined();
      const shared = { ...long, mode: 'shared', value: 'reader' } as const;
      const broken = kv.lock(
        's',
        async ({ signal, setValue }) => {
          await setValue('reading');
          expect(await kv.lock('s', () => 'both', { ...shared, timeoutMs: 0 })).toBe('both');
          await expect(kv.lock('s', () => {}, { ...long, timeoutMs: 0 })).rejects.toMatchObject({ busy: true });
          await Promise.all([once(signal, 'abort'), kv.breakLock('s')]);
        },
        shared,
      );
      await expect(broken).rejects.toMatchObject({ code: 'lock_lost', cause: undefined });
      const values: unknown[] = [];
      for await (const leader of leaders) if (values.push(leader?.value) === 3) break;
      expect(values).toEqual(['reader', 'reading', undefined]);
    });

    test('runs a job once, and keeps its record for a week', async () => {
      const results = await Promise.all([1, 2, 3].map(() => runOnce(kv, 'job', () => 'done', long)));
      expect(results.filter(({ ran }) => ran)).toEqual([{ ran: true, value: 'done' }]);
      const record = await kv.get('run-once/done/job');
      expect(await kv.timeToLive(record!.lease!)).toMatchObject({ ttl: 604_800 });
    });

    test('hands an interrupted run to another worker, retries it, and skips a run that would overlap', async () => {
      const options = { ...long, overlap: 'skip', attempts: 2, pauseMs: 0, keep: 3_600 } as const;
      const stopping = await openKv({ endpoints: place.endpoints });
      const job = defineJob(stopping, 'ticks', ({ signal }) => once(signal, 'abort'), options);
      const interrupted = job.run('a').catch((error: unknown) => error);
      await until(async () => (await job.runs())[0]?.state === 'running', 'the run has begun');
      expect(await job.run('b')).toEqual({ ran: false });
      await stopping.close();
      expect(await interrupted).toMatchObject({ code: 'cancelled' });

      await using worker = await openKv({ endpoints: place.endpoints });
      const failsOnce = ({ attempt }: { attempt: number }) =>
        attempt === 2 ? Promise.reject(new Error('no')) : attempt;
      const successor = defineJob(worker, 'ticks', failsOnce, options);
      expect(await successor.run('a')).toEqual({ ran: true, value: 3 });
      const attempts = [{ outcome: 'interrupted' }, { outcome: 'failed', error: 'no' }, { outcome: 'done' }];
      expect(await successor.runs()).toMatchObject([
        { id: 'b', state: 'skipped' },
        { id: 'a', state: 'done', attempts },
      ]);
      expect(await kv.timeToLive((await kv.get('run-once/ended/ticks/a'))!.lease!)).toMatchObject({ ttl: 3_600 });
    });

    test('gives up a run after a permanent error', async () => {
      const logger = { debug() {}, info() {}, warn() {}, error() {} };
      await using worker = await openKv({ endpoints: place.endpoints, logger });
      const hopeless = new Error('no such address');
      const job = defineJob(worker, 'hopeless', () => Promise.reject(hopeless), {
        ...long,
        keep: Infinity,
        isPermanentError: (error) => error === hopeless,
      });
      await expect(job.run('first')).rejects.toBe(hopeless);
      expect(await job.runs()).toMatchObject([{ state: 'failed', attempts: { length: 1 } }]);
    });

    test('catches up one missed tick of a schedule, and runs each later one once on two workers', async () => {
      const warnings: string[] = [];
      const logger = { debug() {}, info() {}, warn: (message: string) => void warnings.push(message), error() {} };
      const yearly = { pattern: '0 0 1 1 *', timeZone: 'UTC', lastTick: 0 };
      await kv.put('run-once/schedule/yearly', yearly);
      await using first = await openKv({ endpoints: place.endpoints, logger });
      await using second = await openKv({ endpoints: place.endpoints, logger });
      const years: string[] = [];
      const seconds: number[] = [];
      const options = { ...long, timeZone: 'UTC', keep: 3_600 };
      for (const worker of [first, second]) {
        scheduleJob(worker, 'yearly', yearly.pattern, ({ id }) => years.push(id), options);
        scheduleJob(worker, 'often', '* * * * * *', ({ id }) => seconds.push(Date.parse(id)), options);
      }
      await until(() => years.length > 0 && seconds.length >= 2, 'both jobs have run');
      expect(years).toEqual([`${new Date().getUTCFullYear()}-01-01T00:00:00.000Z`]);
      expect(seconds).toEqual(seconds.map((_, at) => seconds[0]! + at * 1_000));
      expect(warnings).toEqual([expect.stringContaining('dropped its missed ticks from 1971-01-01')]);
    });

    test('puts an update of a registered key under its lease, and deletes the last one at the end', async () => {
      const registration = await kv.register('updated', 'up', long);
      await kv.put('updated', 'draining');
      await until(async () => (await kv.get('updated'))?.lease !== undefined, 'the key has a lease');
      await kv.put('updated', 'stopping');
      await registration.close();
      await until(async () => (await kv.get('updated')) === undefined, 'the key is gone');
    });

    test('puts a registered key again, and leaves no lease of it', async () => {
      const before = new Set(await kv.leases());
      const watch = kv.watch('r');
      const registration = await kv.register('r', '', long);
      await kv.delete('r');
      expect(await take(watch, 3)).toMatchObject([{ type: 'put' }, { type: 'delete' }, { type: 'put' }]);
      await registration.close();
      await until(async () => (await kv.leases()).every((id) => before.has(id)), 'no new lease is left');
    });

    // The client ends that lease after a real minute, and does so in the same way in each place.
    if (name === "on Synod's servers") {
      test('(large) keeps the lease of a deleted TTL usable, and ends it long before its TTL', async () => {
        const before = new Set(await kv.leases());
        for (let i = 0; i < 3; i++) await kv.put('r', '', long);
        const { lease } = (await kv.get('r'))!;
        await kv.delete('r');
        await kv.put('r', 'again', { lease });
        await kv.delete('r');
        const noneIsLeft = async () => (await kv.leases()).every((id) => before.has(id));
        await until(noneIsLeft, 'no new lease is left', { timeoutMs: 180_000 });
      }, 200_000);
    }

    test('(large) reports a transaction that deletes more than 64 MiB as done', async () => {
      for (let i = 0; i < 70; i++) await kv.put(`big/${i}`, Buffer.alloc(1_000_000));
      const { results } = await kv.transaction({ then: [{ delete: 'big/', prefix: true }] });
      expect(results[0]).toHaveLength(70);
    });

    test('refuses compacted revisions and large values with their codes', async () => {
      const old = await kv.put('old', '');
      await kv.compact(await kv.put('old', ''));
      await expect(kv.get('old', { revision: old })).rejects.toMatchObject({ code: 'compacted' });
      await expect(take(kv.watch('old', { fromRevision: old }), 1)).rejects.toMatchObject({ code: 'compacted' });
      for (const size of [1_900_000, 3_000_000]) {
        await expect(kv.put('large', Buffer.alloc(size))).rejects.toMatchObject({
          code: 'invalid_argument',
          definite: true,
        });
      }
    });
  });
}

test('a watch and a lock go on while the servers are killed in turn (large)', async () => {
  const servers = await Servers.start(3);
  const kv = await openKv({ endpoints: servers.endpoints, timeoutMs: 60_000 });
  try {
    const events = take(kv.watch('k'), 6);
    const task = async () => {
      for (const id of servers.ids) {
        await kv.put('k', `before ${id}`);
        await servers.kill(id);
        await servers.leader();
        await kv.revision(); // a write on the dead connection would have an unknown outcome
        await kv.put('k', `after ${id}`);
        await servers.start(id);
      }
    };
    await kv.lock('x', task, long);
    const expected = servers.ids.flatMap((id) => [`before ${id}`, `after ${id}`]);
    expect((await events).map(({ entry }) => entry?.value)).toEqual(expected);
  } finally {
    await kv.close();
    await servers.close();
  }
});

test('a client that knows one endpoint learns the others, and goes on without the first', async () => {
  const servers = await Servers.start(3);
  const kv = await openKv({ endpoints: servers.endpoints.slice(0, 1), learnEndpoints: true, timeoutMs: 60_000 });
  const member = new ForeignClient(servers.endpoints[0]!);
  try {
    const listed = async () => JSON.stringify(await member.call('Cluster.MemberList'));
    await until(
      async () => await listed().then((text) => servers.endpoints.every((each) => text.includes(each))),
      'all are listed',
    );
    await kv.put('k', 'v');
    await kv.revision(); // the member list was asked for before it
    await servers.kill(servers.ids[0]!);
    expect((await kv.get('k'))?.value).toBe('v');
  } finally {
    member.close();
    await kv.close();
    await servers.close();
  }
});

test('without a server, a write fails and says that nothing was done', async () => {
  const kv = await openKv({ endpoints: await freeAddresses(2), timeoutMs: 200 });
  await expect(kv.put('k', 'v')).rejects.toMatchObject({ code: 'unavailable', definite: true });
  await kv.close();
  await expect(kv.get('k')).rejects.toMatchObject({ code: 'cancelled' });
});
