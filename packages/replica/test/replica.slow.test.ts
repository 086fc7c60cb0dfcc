import { existsSync } from 'node:fs';
import { cp, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { AdminConnection, NodeConnection } from '@synod/rpc/client';
import { WordCluster } from './words.js';
import { SynodError, type ReplicaOptions } from '../src/index.js';

let cluster: WordCluster;
beforeEach(async () => {
  cluster = await WordCluster.make(3);
});
afterEach(() => cluster.close());

test('every server applies the same commands in one order, and who submitted one gets what came of it', async () => {
  const replicas = await cluster.startAll();
  const submitted = Array.from({ length: 300 }, (_, i) => ({ word: `w${i}`, at: replicas[i % 3]! }));
  const results = await Promise.all(submitted.map(({ word, at }) => at.submit(word)));
  await Promise.all(replicas.map((replica) => replica.sync()));
  const [{ words }] = replicas as [(typeof replicas)[0]];
  expect([...words].sort()).toEqual(submitted.map(({ word }) => word).sort());
  for (const replica of replicas) expect(replica.words).toEqual(words);
  results.forEach((result, i) => expect(words[result - 1]).toBe(submitted[i]!.word));
});

test('a command that `apply` throws for is rejected with that error where it was submitted; the next one follows', async () => {
  const [s1, s2] = await cluster.startAll();
  await expect(s1!.submit('no')).rejects.toThrow(new Error('not that word'));
  expect(await s1!.submit('yes')).toBe(1);
  await s2!.sync();
  expect(s2!.words).toEqual(['yes']);
});

test('what `apply` throws stands in the log, also when it is read back', async () => {
  const [s1] = await cluster.startAll();
  await expect(s1!.submit('no')).rejects.toThrow();
  await s1!.stop();
  await cluster.start('S1');
  const log = await readFile(join(cluster.dataOf('S1'), 'server.log'), 'utf8');
  expect(log.match(/apply threw for a command of block 1: not that word/g)).toHaveLength(2);
});

test('a server that others refuse gives the reason to waiting callers', async () => {
  await cluster.startAll();
  const [address] = await freeAddresses(1);
  const servers = cluster.servers.map((server) => (server.id === 'S3' ? { ...server, address: address! } : server));
  const other = { cluster: 'letters', servers, dataDirectory: cluster.dataOf('other'), quorumTimeoutMs: 2000 };
  const stranger = await cluster.start('S3', other);
  await expect(stranger.submit('a')).rejects.toMatchObject({
    code: 'not_ready',
    message: expect.stringContaining("S1 refuses this node: S1 belongs to cluster 'words', not to 'letters'"),
  });
});

test('a server that was away has all that was answered meanwhile once it has synced', async () => {
  const [s1, , s3] = await cluster.startAll();
  expect(await s3!.submit('before')).toBe(1);
  await s3!.stop();
  expect(await s1!.submit('meanwhile')).toBe(2);
  const back = await cluster.start('S3');
  await back.sync();
  expect(back.words).toEqual(['before', 'meanwhile']);
});

test('a server whose disk holds less than the others remember does not start, and says so', async () => {
  const [s1] = await cluster.startAll();
  await s1!.submit('kept');
  await s1!.stop();
  await cp(cluster.dataOf('S1'), cluster.dataOf('copy'), { recursive: true });
  const again = await cluster.start('S1');
  await again.submit('lost');
  await again.stop();
  await rm(cluster.dataOf('S1'), { recursive: true });
  await cp(cluster.dataOf('copy'), cluster.dataOf('S1'), { recursive: true });
  await expect(cluster.start('S1')).rejects.toMatchObject({ code: 'disk_cut' });
});

test('a server whose disk is gone is replaced by one with a disk and an address of its own', async () => {
  const [s1, , s3] = await cluster.startAll();
  await s1!.submit('kept');
  await s3!.stop();
  const [listen] = await freeAddresses(1);
  const next = await cluster.start('S3', { listen: listen!, dataDirectory: cluster.dataOf('new'), replacement: true });
  const [node, admin] = [new NodeConnection(listen!), new AdminConnection(cluster.servers[0]!.address)];
  const { disk } = await node.describe();
  expect(await admin.replace({ server: 'S3', disk, address: listen! })).toEqual({
    type: 'block',
    height: 2,
    sequence: 0,
  });
  node.close();
  admin.close();
  expect(await next.submit('more')).toBe(2);
  expect(next.words).toEqual(['kept', 'more']);
});

test('what is submitted before the others run is committed when they do', async () => {
  const first = await cluster.start('S1');
  const submitted = first.submit('early');
  await Promise.all([cluster.start('S2'), cluster.start('S3')]);
  expect(await submitted).toBe(1);
});

test('without a majority `submit` and `sync` end, and say whether anything may have happened', async () => {
  const alone = await cluster.start('S1', { quorumTimeoutMs: 2000 });
  await expect(alone.submit('early')).rejects.toMatchObject({ code: 'not_ready', definite: true });
  const [s2, s3] = await Promise.all([cluster.start('S2'), cluster.start('S3')]);
  await alone.sync();
  await Promise.all([s2.stop(), s3.stop()]);
  while (alone.status().hasMajority) await new Promise((resolve) => alone.once('majority', resolve));
  const late = expect(alone.submit('late')).rejects.toMatchObject({ code: 'no_quorum', definite: true });
  await expect(alone.sync()).rejects.toMatchObject({ code: 'no_quorum', definite: true });
  await late;
});

test.each([
  [
    'a server of a new cluster',
    {},
    'start the others too: the servers of a new cluster must reach each other on first start',
  ],
  ['a replacement', { replacement: true }, 'accept it with `synod cluster replace`'],
])(
  '%s that the others do not know says what to do, as the error that the package exports',
  async (_, options, advice) => {
    const [s1] = await Promise.all([cluster.start('S1', { quorumTimeoutMs: 2000, ...options }), cluster.start('S2')]);
    const message = `S1 has not registered with a majority of its peers yet: ${advice}`;
    const refused = await Promise.all(
      [s1.submit('early'), s1.sync()].map((asked) => asked.catch((error: unknown) => error)),
    );
    for (const error of refused) {
      expect(error).toBeInstanceOf(SynodError);
      expect(error).toMatchObject({ code: 'not_ready', definite: true, message });
    }
  },
);

test('a server that comes back with an empty disk ends, and says so to whoever submits', async () => {
  const [s1, s2] = await cluster.startAll();
  await s1!.submit('kept');
  await s2!.stop();
  const empty = await cluster.start('S2', { dataDirectory: cluster.dataOf('empty') });
  const lost = { code: 'disk_lost' };
  await expect(empty.submit('more')).rejects.toMatchObject({ code: 'unavailable', cause: lost });
  expect(await empty.ended).toMatchObject(lost);
});

test('a function may make replicas of any type of command and result', () => {
  const echo =
    <V>(): ReplicaOptions<V, V | undefined>['apply'] =>
    (command: V): V | undefined =>
      command;
  expect(echo<number>()(7, { height: 1, last: true, index: 1, origin: 'S1', time: 0 })).toBe(7);
});

test('an `apply` that returns a promise is refused by name, and its rejection ends no server', async () => {
  const apply: ReplicaOptions<string, Promise<number>>['apply'] = () => Promise.reject(new Error('later'));
  const options = { apply: apply as unknown as () => number };
  const replicas = await Promise.all(cluster.servers.map(({ id }) => cluster.start(id, options)));
  await expect(replicas[0]!.submit('a')).rejects.toMatchObject({
    code: 'invalid_argument',
    message: '`apply` returned a promise: it must be done when it returns',
  });
  await replicas[1]!.sync();
});

test('a state that is said to hold more than the log has is refused when that is known', async () => {
  const [, s2] = await cluster.startAll();
  await s2!.stop();
  const other = await cluster.start('S2', { after: 1000 });
  const refused = { code: 'config', message: expect.stringContaining('the state does not belong to this log') };
  await expect(other.submit('a')).rejects.toMatchObject(refused);
  await expect(other.sync()).rejects.toMatchObject(refused);
});

test.each([
  ['undefined', undefined, 'a command must be JSON-serializable, got undefined'],
  ['a bigint', 5n, 'a command must be JSON-serializable, got bigint: Do not know how to serialize a BigInt'],
  ['1.5 MiB of text', 'x'.repeat(3 << 19), 'value is too large: 1572866 bytes, limit 1572864 (messageBytes)'],
])('a command that can not be sent is refused: %s', async (_, command, message) => {
  const replica = await cluster.start('S1');
  await expect(replica.submit(command as string)).rejects.toMatchObject({ code: 'invalid_argument', message });
});

test.each([
  [{ id: 'S9' }, 'id: there is no server "S9" in cluster words: write S1, S2, S3'],
  [{ after: -1 }, 'after: must be a whole number of at least 0, got -1'],
  [{ patienceMs: '5000' as unknown as number }, 'patienceMs: must be at least 2000 milliseconds, got "5000"'],
  [{ dataDirectory: 5 as never }, 'data directory: must be a path, got number'],
  [{ logLevel: 'loud' as never }, expect.stringMatching(/^logLevel: must be one of .*, got "loud"$/) as never],
  [{ apply: undefined }, 'apply: must be a function, got undefined'],
  [{ servers: [] }, 'options of the replica: servers: is empty, for example [{id: S1, address: 127.0.0.1:7001}]'],
  [
    { servers: [{ id: 'S1', address: 'here' }] },
    'options of the replica: servers[0].address: "here" is not host:port, for example 127.0.0.1:7001',
  ],
])('a wrong option is refused, and nothing is touched: %j', async (options, message) => {
  await expect(cluster.start('S1', options)).rejects.toMatchObject({ code: 'config', message });
  expect(existsSync(cluster.dataOf('S1'))).toBe(false);
});

test.each(['INFO', 'trace', 30])('the log level %j of the first release is still accepted', async (logLevel) => {
  expect((await cluster.start('S1', { logLevel: logLevel as never })).id).toBe('S1');
});

describe('after a restart', () => {
  test('all commands are applied again, from the one after those that the state holds', async () => {
    const [s1, s2, s3] = await cluster.startAll();
    for (const word of ['a', 'b', 'c']) await s1!.submit(word);
    await Promise.all([s1, s2, s3].map((replica) => replica!.stop()));

    const again = await cluster.start('S1'); // nobody else runs: it is on this disk
    expect(again.words).toEqual(['a', 'b', 'c']);
    expect(again.positions).toMatchObject(
      [1, 2, 3].map((height) => ({ height, last: true, index: height, origin: 'S1' })),
    );
    expect(again.positions).toEqual(s1!.positions);
    await again.stop();

    const rest = await cluster.start('S1', { after: 2 });
    expect(rest.words).toEqual(['c']);
    await Promise.all([cluster.start('S2'), cluster.start('S3')]);
    expect(await rest.submit('d')).toBe(2);
  });

  test('other servers in the options are refused by the store, which names both', async () => {
    await (await cluster.start('S1')).stop();
    const servers = [...cluster.servers.slice(0, 2), { id: 'S9', address: cluster.servers[2]!.address }];
    const refused = cluster.start('S1', { servers });
    await expect(refused).rejects.toThrow(/the store in .* was created with .* servers S1 S2 S3, not S1 S2 S9$/);
  });
});

test('a start fails if an operator stops the server during its restore', async () => {
  const alone = { servers: cluster.servers.slice(0, 1), snapshot: () => Buffer.from('state') };
  const first = await cluster.start('S1', { ...alone, restore() {} });
  await first.submit('one');
  await first.takeSnapshot();
  await first.stop();
  const admin = new AdminConnection(cluster.servers[0]!.address);
  const restore = () => new Promise<void>(() => void admin.shutdown().catch(() => {}));
  const started = cluster.start('S1', { ...alone, restore }).finally(() => admin.close());
  await expect(started).rejects.toThrow('S1 was stopped while it started');
});
