import { cp, mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { NodeConnection } from '@synod/rpc/client';
import { cleanup, TestCa } from '@synod/rpc/testing';
import { WordCluster, type Words } from './words.js';
import type { GivenInstanceOptions } from '../src/options.js';

type Options = Partial<GivenInstanceOptions<string, number>>;

jest.setTimeout(120_000);
const keep = cleanup(afterEach);

/** Instance n has the n-th address and directory. By default, `discover` returns the first three addresses. */
async function service(common: Options = {}) {
  const cluster = keep(await WordCluster.make(7));
  const address = (n: number): string => cluster.servers[n - 1]!.address;
  const data = (n: number): string => cluster.dataOf(`S${n}`);
  const start = (n: number, options: Options = {}): Promise<Words> => {
    const own = { servers: undefined, id: undefined, address: address(n), discover: [1, 2, 3].map(address) };
    return cluster.start(`S${n}`, { ...own, ...common, ...options } as object);
  };
  const three = (options?: (n: number) => Options) =>
    Promise.all([start(1, options?.(1)), start(2, options?.(2)), start(3, options?.(3))]);
  return {
    ...{ cluster, address, data, start, three },
    async found(options?: (n: number) => Options) {
      const all = await three(options);
      await all[0].submit('one');
      await settled(all, ['one']);
      return all;
    },
    wipe: (n: number) => rm(data(n), { recursive: true }),
    aside: async (n: number) => (await readdir(data(n))).filter((name) => name.startsWith('store.removed-')),
    logged: (n: number, line: RegExp) =>
      until(async () => line.test(await readFile(join(data(n), 'server.log'), 'utf8')), `${n} logs ${line}`),
  };
}

/** Waits until exactly these instances are members, and expects each to hold these words. */
async function settled(all: readonly Words[], words: string[], voters = Math.min(3, all.length)): Promise<void> {
  const ids = (some: readonly { id: string }[]): string => String(some.map(({ id }) => id).sort());
  const isSettled = (one: Words): boolean => {
    const { ready = true, members } = one.status();
    return ready && ids(members) === ids(all) && members.filter(({ role }) => role === 'voter').length === voters;
  };
  await until(() => all.every(isSettled)).catch(() => {
    throw new Error(`not settled: ${JSON.stringify(all.map((one) => one.status()))}`);
  });
  await Promise.all(all.map((one) => one.sync()));
  expect(all.map((one) => one.words)).toEqual(all.map(() => words));
}

const hasProblem = (one: Words, problem: RegExp) =>
  until(() => problem.test(one.status().problem ?? ''), String(problem));

test('three instances with one configuration found a cluster', async () => {
  const all = await (await service()).found();
  expect(new Set(all.map(({ id }) => id)).size).toBe(3);
});

describe('instances', () => {
  test('found nothing while `discover` fails or an address is silent, and one cluster from partial lists', async () => {
    const s = await service();
    let list: (n: number) => string[] = () => {
      throw new Error('the registry is down');
    };
    const all = await s.three((n) => ({ discover: () => list(n) }));
    await hasProblem(all[0], /discover has failed: the registry is down/);
    list = () => ['nonsense'];
    await hasProblem(all[0], /expected a list of host:port, got \[ 'nonsense' \]/);
    list = () => [1, 2, 3, 4].map(s.address);
    await s.logged(1, /it sees 3.*no Synod server answers there/);
    expect(all.flatMap((one) => one.status().members)).toEqual([]);
    list = (n) => [s.address(Math.min(n + 1, 3))];
    await settled(all, []);
  });

  test('with `found: false` only join', async () => {
    const s = await service({ voters: 1 });
    const a = await s.start(1, { found: false, discover: [s.address(1)] });
    await s.logged(1, /`found` is false/);
    await settled([a, await s.start(2, { discover: [s.address(1)] })], [], 1);
  });

  test.each<[string, (n: number) => Options]>([
    ['at the same address', () => ({})],
    ['under the same id', (n) => ({ id: `S${n}` })],
  ])('keep the data when each in turn returns with an empty disk %s', async (_, options) => {
    const s = await service({ removeAfterMs: Infinity });
    const all = await s.found(options);
    for (const n of [1, 2, 3]) {
      await all[n - 1]!.stop();
      await s.wipe(n);
      all[n - 1] = await s.start(n, options(n));
      await until(() => all[n - 1]!.status().ready);
    }
    await settled(all, ['one']);
  });

  test('refuse a second process under a live id', async () => {
    const s = await service();
    const all = await s.found();
    const second = s.start(4, { id: all[0].id }).then(({ ended }) => ended);
    expect(await second.catch((error: unknown) => error)).toMatchObject({ code: 'replaced' });
    await all[0].submit('two');
    await settled(all, ['one', 'two']);
    expect(await s.aside(1)).toEqual([]);
  });

  test('keep a member whose id a newcomer has first met on an empty disk', async () => {
    const s = await service();
    const all = await s.found();
    let listed = [s.address(4)];
    const second = await s.start(4, { id: all[0].id, discover: () => listed });
    const newcomer = await s.start(5, { discover: () => listed });
    await s.logged(5, /link-up/);
    listed = [s.address(2)];
    expect(await second.ended).toMatchObject({ code: 'replaced' });
    await settled([...all, newcomer], ['one']);
  });

  test.each(['running', 'down'])('join afresh after a removal while %s, and apply no command twice', async (state) => {
    const s = await service();
    const all = await s.found();
    await expect(all[2].submit('no')).rejects.toThrow('not that word');
    await all[2].submit('two', { id: 'second' });
    if (state === 'down') await all[2].stop();
    await all[0].removeServer(all[2].id);
    await all[0].submit('three');
    if (state === 'down') all[2] = await s.start(3);
    await s.logged(3, /store-set-aside/);
    await all[0].submit('two', { id: 'second' });
    await settled(all, ['one', 'two', 'three']);
    await expect(all[2].submit('no')).rejects.toThrow('not that word');
    await all[2].stop();
    all[2] = await s.start(3);
    expect(await all[2].submit('four')).toBe(4);
    await settled(all, ['one', 'two', 'three', 'four']);
    expect(await s.aside(3)).toHaveLength(1);
    expect(await readFile(join(s.data(3), 'server.log'), 'utf8')).not.toContain('fatal');
  });

  test('take back a learner that was away while every member that it knew was replaced', async () => {
    const s = await service({ voters: 1, removeAfterMs: 1_000 });
    const discover = [s.address(1)];
    const a = await s.start(1, { discover });
    await a.submit('one');
    const b = await s.start(2, { discover });
    await settled([a, b], ['one'], 1);
    await b.stop();
    const c = await s.start(3, { discover });
    await c.submit('two');
    await a.stop();
    await settled([c], ['one', 'two']);
    await settled([c, await s.start(2)], ['one', 'two'], 1);
  });

  test('found no second cluster after a crash in the middle of setting a store aside', async () => {
    const s = await service();
    const [a, b, c] = await s.found();
    await c.leave();
    await Promise.all([a.stop(), b.stop()]);
    const alone = { voters: 1, discover: [s.address(3)] };
    await (await s.start(3, alone)).stop();
    await mkdir(join(s.data(3), 'rejoining'));
    await rename(join(s.data(3), 'store'), join(s.data(3), 'rejoining', 'store'));
    expect((await s.start(3, alone)).id).toBe(c.id);
    await s.logged(3, /instance-not-ready/);
  });

  test('hand over their vote on `leave`, or else shrink the voters, and the last one stays', async () => {
    const s = await service();
    let all = [...(await s.found()), await s.start(4)];
    await settled(all, ['one']);
    for (const leads of [true, false, true]) {
      const leaving = await until(() => all.find((one) => (one.status().leader === one.id) === leads));
      await leaving.leave();
      expect(await leaving.ended).toBeUndefined();
      all = all.filter((one) => one !== leaving);
      await settled(all, ['one']);
    }
    await expect(all[0]!.leave()).rejects.toMatchObject({ code: 'invalid_argument' });
    expect(await all[0]!.submit('two')).toBe(2);
  });

  test('report how to recover from a lost majority, and do not repair it or create a second cluster', async () => {
    const s = await service({ removeAfterMs: 1_000 });
    const [a, b, c] = await s.found();
    await Promise.all([b.stop(), c.stop()]);
    await Promise.all([2, 3].map(s.wipe));
    const all = [a, ...(await Promise.all([2, 3, 4].map((n) => s.start(n))))];
    for (const n of [1, 2, 3, 4]) await s.logged(n, /instance-not-ready.*`synod recover`/);
    for (const one of all) {
      expect(one.status()).toMatchObject({ ready: false, problem: expect.stringContaining('`synod recover`') });
    }
    expect(all.map((one) => one.status().members.length)).toEqual([3, 0, 0, 0]);
  });

  test('join the cluster that their own `discover` leads to, although one with the same ids dials them first', async () => {
    const s = await service();
    const staging = await s.found((n) => ({ id: `S${n}` }));
    // Production has as many voters as staging has left, because a larger cluster would stop the new instance.
    const discover = [4, 5].map(s.address);
    const production = await Promise.all([4, 5].map((n) => s.start(n, { id: `S${n - 3}`, voters: 2, discover })));
    await production[0]!.submit('order');
    await settled(production, ['order']);
    await staging[2].stop();
    await s.wipe(3);
    let listed: string[] = [];
    const added = await s.start(3, { id: 'S3', discover: () => listed });
    await hasProblem(added, /dials it as a member of a cluster of this name, but discover leads to no member/);
    listed = discover;
    await settled([...production, added], ['order'], 2);
    await s.logged(1, /link-other-history/);
    const connection = keep(new NodeConnection(s.address(1)));
    await until(async () =>
      (await connection.status()).warning?.includes('another history of this cluster runs on S3'),
    );
  });

  test('let one copy of a sole voter serve, and the others never again', async () => {
    const s = await service({ voters: 1 });
    const original = await s.start(1, { discover: [s.address(1)] });
    await original.submit('one');
    await original.stop();
    for (const n of [2, 3]) await cp(s.data(1), s.data(n), { recursive: true });
    const ends = new Map<number, unknown>();
    const starts = [1, 2, 3].map((n) => s.start(n));
    for (const [i, start] of starts.entries()) {
      const note = (error: unknown) => ends.set(i + 1, error);
      void start.then(({ ended }) => ended).then(note, note);
    }
    await until(() => ends.size === 2);
    const yielded = [...ends.keys()];
    const refusal = { code: 'replaced', message: expect.stringContaining('on a copy of this data directory') };
    expect([...ends.values()]).toMatchObject([refusal, refusal]);
    const serving = await starts.find((_, i) => !yielded.includes(i + 1))!;
    expect(await serving.submit('two')).toBe(2);
    await Promise.allSettled(starts.map(async (start) => (await start).stop()));
    await expect(s.start(yielded[0]!)).rejects.toMatchObject(refusal);
  });

  test.each<[string, Options, Options, RegExp]>([
    ['another version', { version: 1 }, { version: 2 }, /has refused it: the application's `version` differs/],
    ['another CA', { tls: new TestCa().server('app') }, { tls: new TestCa().server('app') }, /has refused it: .*CA/],
  ])('found nothing after a member with %s has refused them and gone', async (_, before, after, reason) => {
    const s = await service({ voters: 1 });
    const old = await s.start(1, { ...before, discover: [s.address(1)] });
    await old.submit('one');
    const discover = jest.fn(() => [1, 2].map(s.address));
    const next = await s.start(2, { ...after, discover });
    await hasProblem(next, reason);
    await old.stop();
    discover.mockClear().mockReturnValue([s.address(2)]);
    await until(() => discover.mock.calls.length >= 4);
    expect(next.status()).toMatchObject({ members: [], problem: expect.stringMatching(reason) });
    await expect(next.sync({ timeoutMs: 1 })).rejects.toThrow(reason);
  });

  test('join a server that describes no instance, as those of release 0.3.0 do', async () => {
    const s = await service();
    const fixed = await s.cluster.start('S1', { servers: s.cluster.servers.slice(0, 1) });
    await fixed.submit('one');
    await settled([fixed, await s.start(2)], ['one']);
  });

  test('take over a fixed cluster one server at a time, and then heal it', async () => {
    const s = await service();
    const servers = s.cluster.servers.slice(0, 3);
    const all = await Promise.all(servers.map(({ id }) => s.cluster.start(id, { servers })));
    await settled(all, []);
    for (const n of [1, 2, 3]) {
      await all[n - 1]!.stop();
      all[n - 1] = await s.start(n);
      await all[n - 1]!.submit(all[n - 1]!.id);
    }
    await all[0]!.stop();
    await s.wipe(1);
    all[0] = await s.start(1, { id: 'S1' });
    await settled(all, ['S1', 'S2', 'S3']);
  });

  test.each([undefined, { admins: ['root'] }])(
    'admit only the certificate of their service, with access %j',
    async (access) => {
      const ca = new TestCa();
      const s = await service({ tls: ca.server('app'), access });
      const all = [...(await s.found()), await s.start(4)];
      // It trusts the instances, so the refusal is theirs.
      const other = await s.start(5, { id: 'other', tls: ca.server('other'), access: undefined });
      const foreign = await s.start(6, { tls: { ...new TestCa().server('app'), ca: ca.ca } });
      await expect(s.start(7, { tls: ca.client('app') })).rejects.toThrow('lacks the serverAuth usage');
      await s.logged(5, /does not name server|not a server of this cluster/);
      await hasProblem(foreign, /not signed by a CA/);
      await settled(all, ['one']);
      expect([other.words, foreign.words]).toEqual([[], []]);
    },
  );

  test('with access rules give no role to a server that `discover` lists', async () => {
    const ca = new TestCa();
    const s = await service();
    const discover = [1, 2].map(s.address);
    const own = { id: 'S1', tls: ca.server('S1'), access: { admins: ['root'] } };
    await (await s.cluster.start('S1', { ...own, servers: s.cluster.servers.slice(0, 1) })).stop();
    const a = await s.start(1, { ...own, discover });
    await s.start(2, { id: 'other', tls: ca.server('other'), discover });
    await s.logged(2, /instance-not-ready/);
    await settled([a], []);
  });

  test.each<[object, RegExp]>([
    [{ discover: 'peers' }, /^discover: must be a DNS name with a port/],
    [{ discover: [] }, /^discover: /],
    [{ discover: null }, /^discover: /],
    [{ voters: 0 }, /^voters: must be a whole number/],
    [{ voters: '3' }, /^voters: /],
    [{ removeAfterMs: 60 }, /^removeAfterMs: must be at least 1000/],
    [{ found: 'false' }, /^found: must be true or false/],
    [{ learner: true }, /^learner: cannot be combined/],
    [{ replacement: true }, /^replacement: cannot be combined/],
    [{ address: undefined }, /^address: /],
    [{ address: '0.0.0.0:7001' }, /^address: /],
    [{ listen: '127.0.0.1:0' }, /^listen: port 0/],
    [{ id: '' }, /\bid: /],
    [{ cluster: undefined }, /\bcluster: /],
    [{ dataDirectory: undefined }, /^data directory: /],
  ])('refuse the option %p, and write nothing', async (options, message) => {
    const s = await service();
    await expect(s.start(1, options)).rejects.toMatchObject({
      code: 'config',
      message: expect.stringMatching(message),
    });
    await expect(readdir(s.data(1))).rejects.toMatchObject({ code: 'ENOENT' });
  });
});

test('one of two voters whose state is in doubt is removed, ends, and is rebuilt only without that state', async () => {
  const s = await service({ voters: 2 });
  const discover = [1, 2].map(s.address);
  const failing = (): number => {
    throw new Error('the database is locked');
  };
  const [right, wrong] = await Promise.all([s.start(1, { discover }), s.start(2, { discover, apply: failing })]);
  await right.submit('one');
  await until(() => wrong.status().divergence !== undefined, 'a dispute');
  const after = wrong.status().height;
  const advice = expect.stringContaining('Move its data directory and any saved state aside');

  await right.removeServer(wrong.id);
  expect(await wrong.ended).toMatchObject({ code: 'removed', message: advice });
  await wrong.stop();
  await right.submit('two');
  await expect(s.start(2, { discover, after })).rejects.toMatchObject({ code: 'diverged', message: advice });
  expect(await s.aside(2)).toEqual([]);

  await s.wipe(2);
  await settled([right, await s.start(2, { discover })], ['one', 'two']);
  expect(right.status().divergence).toBeUndefined();
});
