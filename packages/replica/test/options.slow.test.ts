import { buffer } from 'node:stream/consumers';
import { inspect } from 'node:util';
import { afterEach, describe, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { WordCluster } from './words.js';
import { Results } from '../src/apply/results.js';
import { structuredCodec, type ReplicaOptions } from '../src/index.js';

let cluster: WordCluster;
afterEach(() => cluster.close());

async function alone(options: Partial<ReplicaOptions<never, unknown>> = {}) {
  cluster = await WordCluster.make(1);
  return cluster.start('S1', options as never);
}

/** A counter whose snapshots are made by `snapshot`. */
function counter(snapshot: (total: () => Buffer) => unknown) {
  const state = { total: 0, applied: 0 };
  const options = {
    apply: () => {
      state.applied++;
      return ++state.total;
    },
    snapshot: () => snapshot(() => Buffer.from(String(state.total))),
    async restore(data: AsyncIterable<Uint8Array>) {
      let text = '';
      for await (const chunk of data) text += Buffer.from(chunk).toString();
      state.total = Number(text);
    },
    snapshotEvery: 3,
  };
  return { state, options: options as never };
}

describe('submit', () => {
  test('with an id applies once, and a repeat gets the first result or error, also after a restart', async () => {
    const first = await alone();
    expect(await Promise.all(['a', 'b', 'c'].map((word) => first.submit(word, { id: 'x' })))).toEqual([1, 1, 1]);
    await expect(first.submit('no', { id: 'y' })).rejects.toThrow('not that word');
    expect(first.positions).toMatchObject([{ last: true }]);
    await first.stop();
    const again = await cluster.start('S1');
    expect(await again.submit('d', { id: 'x' })).toBe(1);
    await expect(again.submit('e', { id: 'y' })).rejects.toThrow('not that word');
    await again.stop();
    const saved = await cluster.start('S1', { after: again.status().height });
    await expect(saved.submit('f', { id: 'x' })).rejects.toMatchObject({
      code: 'unavailable',
      wasApplied: true,
      message: expect.stringContaining('was applied, but its result is not known'),
    });
    expect([again.words, saved.words]).toEqual([['a'], []]);
  });

  test('remembers the last 100,000 ids, and a copy of each result', async () => {
    cluster = await WordCluster.make(1);
    const [results, restored, result] = [new Results(), new Results(), { list: [1n] }];
    for (let i = 0; i <= 100_000; i++) results.add(`${i}`);
    results.set('1', { threw: false, value: result });
    result.list.push(2n);
    restored.load(results.save());
    restored.trim();
    expect(String((restored.get('1').value as typeof result).list)).toBe('1');
    expect([restored.add('1'), restored.add('0')]).toEqual([false, true]);
  });

  test('ends by its signal or its own time limit, and a command that never left is not applied', async () => {
    cluster = await WordCluster.make(3);
    const s1 = await cluster.start('S1');
    const controller = new AbortController();
    const waiting = s1.submit('aborted', { signal: controller.signal });
    await expect(s1.submit('late', { timeoutMs: 20 })).rejects.toMatchObject({ code: 'deadline', definite: true });
    controller.abort('enough');
    await expect(waiting).rejects.toMatchObject({ code: 'cancelled', definite: true, cause: 'enough' });
    await expect(s1.sync({ signal: controller.signal })).rejects.toMatchObject({ code: 'cancelled' });
    for (const options of [{ id: '' }, { id: 5 }, { timeoutMs: -1 }, { signal: {} }]) {
      await expect(s1.submit('a', options as never)).rejects.toMatchObject({ code: 'invalid_argument' });
    }
    await Promise.all([cluster.start('S2'), cluster.start('S3')]);
    expect(await s1.submit('first')).toBe(1);
  });

  test('keeps bytes, BigInt, Date, Map, Set and Infinity with the ready codec, after a log of JSON', async () => {
    const seen: unknown[] = [];
    const options = { apply: (command: unknown) => seen.push(command) };
    const json = await alone(options);
    await json.submit('plain');
    await json.stop();
    const rich = await cluster.start('S1', { ...options, codec: structuredCodec });
    const command = [Uint8Array.of(1), 2n, new Date(3), new Map([[4, new Set([Infinity])]])];
    await rich.submit(command as never);
    await expect(rich.submit((() => 1) as never)).rejects.toThrow('the codec cannot encode the command: ');
    await rich.stop();
    expect(inspect(seen.slice(1), { depth: 9 })).toBe(inspect(['plain', command], { depth: 9 }));
    await expect(cluster.start('S1', options)).rejects.toThrow('codec: is missing');
  });
});

describe('a snapshot', () => {
  test.each([
    ['bytes', (total: () => Buffer) => total()],
    ['a promise', async (total: () => Buffer) => total()],
    [
      'a generator that reads the live state',
      function* (total: () => Buffer) {
        yield Buffer.alloc(2 << 20, ' ');
        yield total();
      },
    ],
    [
      'an async generator',
      async function* (total: () => Buffer) {
        const captured = total();
        yield* [Buffer.alloc(1 << 20, ' '), captured];
      },
    ],
  ])('made of %s is restored at the next start, and only the commands after it are replayed', async (_, snapshot) => {
    const first = await alone(counter(snapshot).options);
    for (let i = 0; i < 4; i++) await first.submit('a');
    await until(() => first.status().snapshot !== undefined);
    await first.stop();
    const { state, options } = counter(snapshot);
    await cluster.start('S1', options);
    expect(state).toEqual({ total: 4, applied: 1 });
  });

  test('that fails is logged and loses nothing; one that cannot be restored fails the start', async () => {
    const errors: string[] = [];
    const logger = { debug() {}, info() {}, warn() {}, error: (message: string) => void errors.push(message) };
    let calls = 0;
    const { options } = counter((total) => (calls++ === 0 ? 'text' : total()));
    const first = await alone({ ...(options as object), logger });
    for (let i = 0; i < 6; i++) await first.submit('a');
    await until(() => first.status().snapshot?.index === 6);
    await first.stop();
    expect(errors).toEqual(['snapshot failed, so the log is kept: expected a Uint8Array, got string']);
    await expect(cluster.start('S1')).rejects.toThrow('restore: is missing');
    const restore = () => Promise.reject(new Error('bad bytes'));
    await expect(cluster.start('S1', { restore })).rejects.toThrow(
      'restore failed for the snapshot of block 6: bad bytes',
    );
  });

  test('whose `restore` does not wait for its own read fails the start', async () => {
    const first = await alone(counter((total) => total()).options);
    for (let i = 0; i < 3; i++) await first.submit('a');
    await until(() => first.status().snapshot !== undefined);
    await first.stop();
    const restore = (data: AsyncIterable<Uint8Array>) => void buffer(data);
    await expect(cluster.start('S1', { restore })).rejects.toThrow('it returned while it was still reading');
  });
});

test('a server that stops does not warn that it has lost the majority', async () => {
  cluster = await WordCluster.make(3);
  const kinds: string[] = [];
  const note = (_: string, { kind }: Record<string, string>) => void kinds.push(kind!);
  const logger = { debug: note, info: note, warn: note, error: note };
  const [S3] = await Promise.all([cluster.start('S3', { logger }), cluster.start('S1'), cluster.start('S2')]);
  await S3.submit('b');
  await S3.stop();
  expect(kinds.slice(kinds.indexOf('server-stopping'))).not.toContain('majority-lost');
  expect(kinds.at(-1)).toBe('server-stopped');
});

test('a cluster grows from one server to five and shrinks to three under load, and restarts with its old options', async () => {
  const s1 = await alone();
  const addresses = await freeAddresses(4);
  const join = [cluster.servers[0]!.address];
  const start = (i: number) => cluster.start(`S${i + 2}`, { servers: undefined, address: addresses[i], join });
  const s2 = await start(0);
  let [answered, isLoading] = [0, true];
  const load = (async () => {
    while (isLoading) expect(await s2.submit(`w${answered}`)).toBe(++answered);
  })();
  const later = await Promise.all([1, 2, 3].map(start));
  for (const [i, address] of addresses.entries()) await s1.addServer({ id: `S${i + 2}`, address });
  await until(() => s2.status().members.filter(({ role }) => role === 'voter').length === 5);
  await s1.removeServer('S1');
  await s2.removeServer('S5');
  expect(await Promise.all([s1.ended, later[2]!.ended])).toMatchObject([{ code: 'removed' }, { code: 'removed' }]);
  isLoading = false;
  await load;
  await Promise.all([s1, s2, ...later].map((replica) => replica[Symbol.asyncDispose]()));

  await expect(cluster.start('S1')).rejects.toMatchObject({ code: 'removed' });
  const again = await Promise.all([0, 1, 2].map(start));
  expect(await again[2]!.submit('last')).toBe(answered + 1);
  expect(again[2]!.status()).toMatchObject({ hasMajority: true, members: Array(3).fill({ role: 'voter' }) });
}, 90_000);

test('a server with another `version` is refused, and says why', async () => {
  cluster = await WordCluster.make(2);
  const [s1] = await Promise.all(
    [1, 2].map((version) => cluster.start(`S${version}`, { version, quorumTimeoutMs: 2000 })),
  );
  await expect(s1!.submit('a')).rejects.toThrow('the application\'s `version` differs: S2 has "2", S1 has "1"');
});

test.each([
  [{ join: ['127.0.0.1:1'] }, 'join: cannot be combined with `servers`'],
  [{ servers: undefined, join: '127.0.0.1:1' }, 'join: must be a list of addresses'],
  [{ servers: undefined, join: ['127.0.0.1:1'] }, 'address: '],
  [{ servers: undefined, join: ['127.0.0.1:1'], learner: 'yes' }, 'learner: must be true or false'],
])('the options %j are refused', async (options, message) => {
  await expect(alone(options as never)).rejects.toMatchObject({
    code: 'config',
    message: expect.stringContaining(message),
  });
});
