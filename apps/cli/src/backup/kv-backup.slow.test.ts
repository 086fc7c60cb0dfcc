import { cpSync, existsSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv, type FullKv } from '@synod/kv';
import { startReplica } from '@synod/replica';
import { cleanup, TestCa } from '@synod/rpc/testing';
import { useTls } from '@synod/transport/internal/client-tls';
import { temporaryDirectory } from '../../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../../test/run-main.js';

interface Server {
  readonly id: string;
  readonly address: string;
}

const opened = cleanup(afterEach);
let folder: string;
let file: string;
const at = (name: string): string => join(folder, name);

beforeEach(() => {
  folder = temporaryDirectory();
  file = at('night.backup');
});

async function synod(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runMain(...args);
  expect({ code, stderr }).toMatchObject({ code: 0 });
  return stdout;
}

async function restoreAlone(...flags: string[]): Promise<FullKv> {
  await synod('restore', file, '--data', at('restored'), ...flags);
  return opened(await openKv({ dataDirectory: at('restored') }));
}

async function serversOf(cluster: string, count: number): Promise<Server[]> {
  const servers = (await freeAddresses(count)).map((address, place) => ({ id: `S${place + 1}`, address }));
  writeFileSync(at(`${cluster}.yaml`), JSON.stringify({ cluster, servers }));
  return servers;
}

function restoreServer(cluster: string, id: string, ...flags: string[]): Promise<string> {
  return synod('restore', file, '--config', at(`${cluster}.yaml`), '--id', id, '--data', at(cluster + id), ...flags);
}

async function openServer(cluster: string, servers: Server[], id: string, more: { client?: string } = {}) {
  return opened(await openKv({ cluster, servers, id, dataDirectory: at(cluster + id), ...more }));
}

const takeToken = (kv: FullKv): Promise<number> => kv.lock('report', ({ token }) => token);

describe('a backup has every acknowledged write, and is restored without a configuration', () => {
  const inDirectory = () => synod('backup', '--data', at('data'), '--out', file);
  const ways: Record<string, () => Promise<{ kv: FullKv; backUp: () => Promise<unknown> }>> = {
    async 'of an embedded store'() {
      const kv = await openKv({ dataDirectory: at('data') });
      return { kv, backUp: () => kv.backup(file) };
    },
    async 'of a store in memory'() {
      const kv = await openKv({ memory: true });
      return { kv, backUp: () => kv.backup(file) };
    },
    async 'of a shared store, by a process that does not own it'() {
      opened(await openKv({ dataDirectory: at('data'), shared: true }));
      const kv = await openKv({ dataDirectory: at('data'), shared: true });
      return { kv, backUp: () => kv.backup(file) };
    },
    async 'at a client port, behind an address that is down'() {
      const kv = await openKv({ dataDirectory: at('data'), client: '127.0.0.1:0' });
      const connect = `${(await freeAddresses(1))[0]},http://${kv.clientAddress}`;
      return { kv, backUp: () => synod('backup', '--connect', connect, '--out', file) };
    },
    async 'of the directory of a running store'() {
      return { kv: await openKv({ dataDirectory: at('data') }), backUp: inDirectory };
    },
    async 'of the directory of a shared store'() {
      return { kv: await openKv({ dataDirectory: at('data'), shared: true }), backUp: inDirectory };
    },
    async 'of the directory of a stopped store'() {
      const kv = await openKv({ dataDirectory: at('data') });
      return { kv, backUp: () => kv.close().then(inDirectory) };
    },
  };

  test.each(Object.keys(ways))('%s', async (way) => {
    const { kv, backUp } = await ways[way]!();
    opened(kv);
    await kv.put('large', 'x'.repeat(700_000));
    await kv.put('small', 'value');
    const before = await kv.list('');
    await backUp();
    expect(await (await restoreAlone()).list('')).toEqual(before);
  });
});

test('a directory is backed up while its store takes writes, snapshots and checkpoints', async () => {
  const kv = opened(await openKv({ dataDirectory: at('data') }));
  const value = 'x'.repeat(50_000);
  let acknowledged = 0;
  let isWriting = true;
  while (acknowledged < 150) acknowledged = await kv.put('key', value);
  const writing = (async () => {
    while (isWriting && acknowledged < 2_000) acknowledged = await kv.put('key', value);
  })();
  const needed = acknowledged;
  await synod('backup', '--data', at('data'), '--out', file).finally(() => (isWriting = false));
  await writing;
  expect(acknowledged).toBeGreaterThan(needed);
  expect(await (await restoreAlone()).revision()).toBeGreaterThanOrEqual(needed);
});

test("the backup of one voter's directory says what it may lack", async () => {
  const servers = await serversOf('prod', 2);
  const [kv] = await Promise.all(servers.map(({ id }) => openServer('prod', servers, id)));
  await kv!.put('key', 'value');
  const output = await synod('backup', '--data', at('prodS1'), '--out', file);
  expect(output).toContain('not in the backup: acknowledged writes that S1 had not received');
});

test('a backup without a store, or into the store, is refused and leaves the older file', async () => {
  await (await openKv({ dataDirectory: at('data') })).close();
  writeFileSync(file, 'older');
  for (const flags of [[], ['--data', at('absent')], ['--data', at('data'), '--connect', '127.0.0.1:1']]) {
    expect(await runMain('backup', '--out', file, ...flags)).toMatchObject({ code: 2 });
  }
  expect(readFileSync(file, 'utf8')).toBe('older');
  expect(existsSync(at('absent'))).toBe(false);
  expect(await runMain('backup', '--data', at('data'), '--out', at('data/store/CURRENT'))).toMatchObject({ code: 2 });
});

test('a lone store with a cut journal is refused by every tool, with advice that works', async () => {
  const kv = opened(await openKv({ dataDirectory: at('data') }));
  await kv.put('first', 'value');
  await kv.backup(file);
  await kv.put('large', 'x'.repeat(600_000));
  cpSync(at('data'), at('cut'), { recursive: true });
  const journals = ['journal-1', 'journal-2'].map((name) => join(at('cut'), 'store', name));
  const journal = journals.find((path) => statSync(path).size > 600_000)!;
  const { size } = statSync(journal);
  truncateSync(journal, 1 << 19);

  const advised = expect.stringMatching(
    /was cut short.*single-node store.*synod restore FILE --data DIR --bump-revision/,
  );
  for (const more of [{}, { shared: true }]) {
    const opening = openKv({ dataDirectory: at('cut'), ...more });
    await expect(opening).rejects.toMatchObject({ code: 'corrupt', message: advised });
  }
  expect(await runMain('verify', at('cut'))).toMatchObject({ code: 1, stderr: advised });
  expect(await runMain('backup', '--data', at('cut'), '--out', file)).toMatchObject({ code: 1, stderr: advised });
  expect(await (await restoreAlone()).list('')).toMatchObject([{ key: 'first' }]);

  // The manual's way for a store without a backup.
  truncateSync(journal, size);
  await synod('backup', '--data', at('cut'), '--out', file);
  rmSync(at('cut'), { recursive: true });
  await synod('restore', file, '--data', at('cut'), '--bump-revision', '1000');
  expect(await opened(await openKv({ dataDirectory: at('cut') })).list('')).toMatchObject([{ key: 'first' }]);
});

test("production's backup opens in staging only with --rename, and leads no client to production", async () => {
  const production = await openServer('prod', await serversOf('prod', 1), 'S1', { client: '127.0.0.1:0' });
  await production.put('key', 'value');
  do await production.backup(file);
  while (!readFileSync(file, 'latin1').includes(production.clientAddress!));
  const servers = await serversOf('staging', 1);
  const refused = await runMain('restore', file, '--config', at('staging.yaml'), '--id', 'S1', '--data', at('no'));
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('--rename') });
  expect(await runMain('restore', file, '--id', 'S1', '--data', at('no'))).toMatchObject({ code: 2 });
  expect(await restoreServer('staging', 'S1', '--rename')).toContain('the cluster is now named staging');
  await synod('backup', '--data', at('stagingS1'), '--out', at('staging.backup'));
  expect(readFileSync(at('staging.backup'), 'latin1')).not.toContain(production.clientAddress);
  expect(await (await openServer('staging', servers, 'S1')).get('key')).toMatchObject({ value: 'value' });
});

test("another application's backup is neither opened alone nor bumped, but can be renamed", async () => {
  const servers = await serversOf('prod', 1);
  const options = { id: 'S1', servers, apply: (command: number) => command };
  const replica = await startReplica({ ...options, cluster: 'prod', dataDirectory: at('data') });
  await replica.submit(7).finally(() => replica.stop());
  await synod('backup', '--data', at('data'), '--out', file);
  for (const flags of [[], ['--config', at('prod.yaml'), '--id', 'S1', '--bump-revision', '5']]) {
    const refused = await runMain('restore', file, '--data', at('no'), ...flags);
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('key-value store') });
  }
  await serversOf('staging', 1);
  expect(await restoreServer('staging', 'S1', '--rename')).not.toContain('tokens');
});

test('a restore without a bump warns of repeated tokens, and a bad choice makes no directory', async () => {
  await opened(await openKv({ dataDirectory: at('data') })).backup(file);
  await serversOf('prod', 1);
  const bumps = ['-1', '1.5', '1e9', '9'.repeat(16)].map((bump) => ['--bump-revision', bump]);
  for (const flags of [...bumps, ['--rename'], ['--config', at('prod.yaml')]]) {
    expect(await runMain('restore', file, '--data', at('no'), ...flags)).toMatchObject({ code: 2 });
  }
  expect(existsSync(at('no'))).toBe(false);
  expect(await synod('restore', file, '--data', at('new'))).toMatch(/warning: .*fencing tokens.*--bump-revision/);
});

test.each([
  ['a log', undefined],
  ['a snapshot and a log', 4],
])('a bump of %s keeps keys and leases, raises tokens and ends older watches', async (_, snapshotEvery) => {
  const old = opened(await openKv({ dataDirectory: at('data'), snapshotEvery }));
  const lease = await old.lease({ ttl: 600 });
  await old.put('leased', 'value', { lease });
  for (let i = 0; i < 9; i++) await old.put(`key/${i % 3}`, i);
  await old.delete('key/0');
  const entries = await old.list('');
  const revision = await old.revision();
  await old.backup(file);
  await takeToken(old);
  const highest = await takeToken(old);
  const original = readFileSync(file);

  const kv = await restoreAlone('--bump-revision', '1000');
  expect(await kv.revision()).toBe(revision + 1000);
  expect(await kv.list('')).toEqual(entries);
  await expect(kv.watch('key/1', { fromRevision: highest + 1 }).next()).rejects.toMatchObject({ code: 'compacted' });
  expect(await takeToken(kv)).toBeGreaterThan(revision + 1000);
  await kv.revoke(lease.id);
  expect(await kv.get('leased')).toBeUndefined();
  expect(readFileSync(file).equals(original)).toBe(true);
});

test.each(['df7de959/kv', 'a0db18cf/leases', '5a8709b2/leases'])(
  'a bump keeps all keys of the released backup %s',
  async (name) => {
    cpSync(new URL(`../../../../tools/compatibility/stores/${name}-restored.backup`, import.meta.url), file);
    const { cluster } = JSON.parse(await synod('verify', file, '--json')) as { cluster: string };
    const servers = await serversOf(cluster, 1);
    expect(await restoreServer(cluster, 'S1')).toContain('fencing tokens');
    const plain = await openServer(cluster, servers, 'S1');
    const revision = await plain.revision();
    const entries = await plain.list('', { revision });
    expect(entries).not.toEqual([]);
    const bumped = await restoreAlone('--bump-revision', '1000');
    expect(await bumped.list('', { revision: revision + 1000 })).toEqual(entries);
  },
);

test('at a client port with access rules, only an admin gets a backup', async () => {
  opened({ close: () => useTls({}, true) }); // the command's flags set the TLS of the whole process
  const ca = new TestCa();
  const access = { admins: ['ops'], clients: { app: { read: ['*'] } } };
  const store = opened(
    await openKv({ dataDirectory: at('data'), client: '127.0.0.1:0', tls: ca.server('kv'), access }),
  );
  const backUpAs = (name: string) => {
    const pems = ca.client(name);
    const flags = (['ca', 'cert', 'key'] as const).flatMap((part) => {
      writeFileSync(at(part), pems[part]);
      return [`--${part}`, at(part)];
    });
    return runMain('backup', '--connect', `https://${store.clientAddress}`, '--out', file, ...flags);
  };
  expect(await backUpAs('app')).toMatchObject({ code: 3 });
  expect(existsSync(file)).toBe(false);
  expect(await backUpAs('ops')).toEqual({ code: 0, stdout: expect.stringContaining('wrote backup'), stderr: '' });
  await opened(await openKv({ endpoints: store.clientAddress!, tls: ca.client('ops') })).backup(file);
});

test('a watch that outlives a restore with a bump fails, and misses no change in silence', async () => {
  const [client] = await freeAddresses(1);
  const old = opened(await openKv({ dataDirectory: at('data'), client }));
  await old.backup(file);
  const watch = opened(await openKv({ endpoints: client! })).watch('key', { fromRevision: 1 });
  await old.put('key', 'lost');
  await watch.next();
  await synod('restore', file, '--data', at('new'), '--bump-revision', '1000');
  await old.close();
  opened(await openKv({ dataDirectory: at('new'), client }));
  await expect(watch.next()).rejects.toMatchObject({ code: 'compacted' });
});

test('a bump of an empty log reaches a server that joins later', async () => {
  await (await openServer('prod', await serversOf('prod', 2), 'S1')).close();
  const servers = await serversOf('prod', 1);
  const flags = ['--config', at('prod.yaml'), '--out', at('new'), '--yes', '--bump-revision', '1000'];
  expect(await synod('recover', at('prodS1'), ...flags)).toContain('it starts at revision 1001');
  opened(await openKv({ cluster: 'prod', id: 'S1', servers, dataDirectory: at('new/S1') }));
  const [address] = await freeAddresses(1);
  const joiner = { cluster: 'prod', id: 'S2', address, join: [servers[0]!.address], dataDirectory: at('joiner') };
  expect(await opened(await openKv(joiner)).revision()).toBe(1001);
});

test('servers with the same bump have one state, and refuse a server with another bump', async () => {
  const old = opened(await openKv({ dataDirectory: at('data') }));
  await old.put('key', 'value');
  await old.backup(file);
  const servers = await serversOf('prod', 3);
  for (const { id } of servers) await restoreServer('prod', id, '--bump-revision', '1000');
  const cluster = await Promise.all(servers.map(({ id }) => openServer('prod', servers, id)));
  expect(await cluster[0]!.put('later', 'value')).toBe(1003);
  for (const kv of cluster) expect(await kv.list('')).toMatchObject([{ modRevision: 2 }, { modRevision: 1003 }]);
  await Promise.all(cluster.map((kv) => kv.close()));

  const pair = await serversOf('pair', 2);
  await restoreServer('pair', 'S1', '--bump-revision', '1000');
  await restoreServer('pair', 'S2', '--bump-revision', '2000');
  const refusal = new Promise<string>((resolve) => {
    const note = (...line: unknown[]): void => {
      if (JSON.stringify(line).includes('another generation')) resolve('refused');
    };
    const logger = { debug: note, info: note, warn: note, error: note };
    const starts = pair.map(({ id }) =>
      openKv({ cluster: 'pair', servers: pair, id, dataDirectory: at(`pair${id}`), logger }),
    );
    opened({ close: () => Promise.allSettled(starts.map(async (start) => (await start).close())) });
  });
  expect(await refusal).toBe('refused');
});

test('a server that has diverged gives no backup, and `synod status`, `verify` and `recover` name it', async () => {
  const servers = await serversOf('prod', 3);
  const start = async ({ id }: Server) => {
    const apply = (): void => {
      if (id === 'S3') throw new Error('database is locked');
    };
    const replica = await startReplica({ cluster: 'prod', servers, id, dataDirectory: at(id), apply });
    opened({ close: () => replica.stop() });
    return replica;
  };
  const [first, second, wrong] = await Promise.all(servers.map(start));
  await wrong!.sync();
  const found = new Promise((resolve) => wrong!.once('divergence', resolve));
  await first!.submit('word');
  await found;
  const status = await runMain('status', '--config', at('prod.yaml'));
  expect(status.stdout).toContain('S3 has diverged');
  expect(status.code).not.toBe(0);
  const elsewhere = await runMain('backup', '--out', file, '--connect', servers[2]!.address);
  expect([elsewhere.code, elsewhere.stdout + elsewhere.stderr]).toEqual([
    0,
    expect.stringContaining('S3 has diverged'),
  ]);
  await second!.stop();
  await first!.submit('only S1 and S3 have this');
  await first!.stop();
  await wrong!.stop();
  const { code, stderr } = await runMain('backup', '--out', at('wrong.backup'), '--data', at('S3'));
  expect(stderr).toContain('S3 has diverged');
  expect([code === 0, existsSync(at('wrong.backup'))]).toEqual([false, false]);
  expect(await runMain('verify', at('S3'))).toMatchObject({ code: 1, stdout: expect.stringContaining('has diverged') });
  const recover = (...ids: string[]) =>
    runMain('recover', ...ids.map(at), '--config', at('prod.yaml'), '--out', at(ids.join('')), '--yes');
  expect((await recover('S2', 'S3')).stderr).toContain(
    'S3 has diverged from the other servers, but has the longest log',
  );
  expect(existsSync(at('S2S3'))).toBe(false);
  const alone = await runMain('recover', at('S3'), '--config', at('prod.yaml'), '--out', at('alone'), '--yes');
  expect(alone).toMatchObject({ code: 0, stderr: expect.stringContaining('its state is probably wrong') });
}, 30_000);

test('after a bump, the digests of the old state make no server take itself for diverged', async () => {
  const servers = await serversOf('prod', 3);
  const old = await Promise.all(servers.map(({ id }) => openServer('prod', servers, id)));
  const { replica } = old[0]!;
  // Idle servers add only their reports, which have no commands, so two such blocks hold those of a majority. All three
  // reports may also share one block, after which the servers stay silent until the next write.
  let isReported = false;
  while (!isReported) {
    await old[0]!.put('key', 'value');
    const written = replica.status();
    const silence = AbortSignal.timeout(3_000);
    const hasTwoBlocks = () => replica.status().height >= written.height + 2;
    await until(() => hasTwoBlocks() || silence.aborted);
    isReported = hasTwoBlocks() && replica.status().index === written.index;
  }
  await replica.takeSnapshot();
  await old[0]!.put('key', 'later');
  await old[0]!.backup(file);
  await Promise.all(old.map((kv) => kv.close()));

  const staged = await serversOf('staging', 3);
  for (const { id } of staged) await restoreServer('staging', id, '--rename', '--bump-revision', '1000');
  const restored = await Promise.all(staged.map(({ id }) => openServer('staging', staged, id)));
  for (const kv of restored) await kv.put('key', 'other');
  expect(restored.map((kv) => kv.replica.status().divergence)).toEqual([undefined, undefined, undefined]);
}, 30_000);

test('backup takes the file of its cluster, and refuses that of another', async () => {
  const servers = await serversOf('one', 1);
  await (await openServer('one', servers, 'S1')).put('a', '');
  writeFileSync(at('other.yaml'), JSON.stringify({ cluster: 'other', servers }));
  expect((await runMain('backup', '--config', at('other.yaml'), '--out', file)).stderr).toContain('not of other');
  expect(existsSync(file)).toBe(false);
  expect(await synod('backup', '--config', at('one.yaml'), '--out', file)).toContain('of cluster one');
  await restoreAlone();
  expect(await synod('backup', '--data', at('restored'), '--out', file)).toContain(': single-node store, ');
});
