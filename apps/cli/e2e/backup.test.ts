import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { connect } from '@synod/client';
import { freeAddresses, loadCluster } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { multiKeys } from '@synod/paxos/multi';
import { paxosKeys } from '@synod/paxos';
import { startPaxosServer } from '@synod/paxos-server';
import { startRegisterServer } from '@synod/register-server';
import { startReplica, type ReplicaOptions } from '@synod/replica';
import { LevelStorage } from '@synod/storage';
import { loadRegisterConfig } from '@synod/tokens';
import { ServerConnection } from '@synod/transport/client';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../test/run-main.js';

const ids = ['S1', 'S2', 'S3'];
const timeoutMs = 60_000;
let folder: string;
let servers: { id: string; address: string }[];
let spare: string;
let running: { stop(): unknown }[];

beforeEach(async () => {
  folder = temporaryDirectory();
  const addresses = await freeAddresses(4);
  servers = ids.map((id, i) => ({ id, address: addresses[i]! }));
  spare = addresses[3]!;
  running = [];
});
afterEach(() => stopAll());

const at = (...path: string[]) => join(folder, ...path);
const stopAll = () => Promise.all(running.splice(0).map((server) => server.stop()));
const keep = <T extends { stop(): unknown }>(server: T): T => {
  running.push(server);
  return server;
};
const configure = (rest: object = {}) =>
  writeFile(at('cluster.yaml'), JSON.stringify({ cluster: 'c', servers, ...rest }));
const backUp = () =>
  runMain('backup', '--connect', servers[0]!.address, '--out', at('file'), '--timeout', '60', '--json');
const restore = (id: string, file = 'file') =>
  runMain('restore', at(file), '--config', at('cluster.yaml'), '--id', id, '--data', at('data', id));
const log = (...directory: string[]) => readFile(at(...directory, 'server.log'), 'utf8');
const isRefused = async (...directory: string[]) => (await log(...directory)).includes('another generation');

function newClient() {
  const client = connect({ servers, timeoutMs });
  keep({ stop: () => client.close() });
  return client;
}

function untilReady(service: 'ledger' | 'registers') {
  return Promise.all(
    servers.map(async ({ address }) => {
      const calls = new ServerConnection(address);
      const isReady = async () => {
        const report = await calls[service].status();
        return 'ready' in report ? report.ready : report.status.ready;
      };
      await until(() => isReady().catch(() => false)).finally(() => calls.close());
    }),
  );
}

/** Takes a backup while `write` runs again and again. Returns how many writes were acknowledged before it began. */
async function backUpUnderLoad(write: (n: number) => Promise<unknown>): Promise<number> {
  let acknowledged = 0;
  while (acknowledged < 40) await write(acknowledged).then(() => acknowledged++);
  const done = new AbortController();
  const load = (async () => {
    for (let n = acknowledged; !done.signal.aborted && n < 2_000; n++) await Promise.all([write(n), sleep(2)]);
  })();
  const ran = await backUp().finally(() => done.abort());
  await load;
  expect(ran).toMatchObject({ code: 0 });
  return acknowledged;
}

/** Puts the old disks out of the way, and restores new ones. */
async function loseAllAndRestore(names = ids) {
  await stopAll();
  await rename(at('data'), at('old'));
  for (const id of names) expect(await restore(id)).toMatchObject({ code: 0, stderr: '' });
}

async function removeRecord(id: string, format: string, key: string) {
  const identity = { cluster: 'c', node: id, format };
  const storage = await LevelStorage.open({ directory: at('data', id, 'store'), identity });
  expect(storage.get(key)).toBeDefined();
  await new Promise((resolve) => storage.write([{ key, value: undefined }], resolve));
  await storage.close();
}

test('a restored ledger has every transfer once, refuses an old server and accepts a replacement', async () => {
  await configure({ ledger: { initial: 10_000 } });
  const cluster = await loadCluster(at('cluster.yaml'));
  const start = async (id: string, directory = 'data', replacement = false) =>
    keep(await startPaxosServer({ cluster, id, dataDirectory: at(directory, id), replacement }));
  await Promise.all(ids.map((id) => start(id)));
  await untilReady('ledger');
  let { ledger } = newClient();
  const transfer = (n: number) => ({ id: `t${n}`, from: ids[n % 3]!, to: ids[(n + 1) % 3]!, amount: 1n });
  const tooMuch = { id: 'too-much', from: 'S1', to: 'S2', amount: 20_000n };
  await ledger.transfer(tooMuch, { short: 'reject' });
  const count = await backUpUnderLoad((n) =>
    ledger.transfer(transfer(n), { durability: n === 10 || n % 50 === 45 ? 'committed' : 'local' }),
  );
  await loseAllAndRestore();

  const [first, old] = await Promise.all([start('S1'), start('S3', 'old'), start('S2')]);
  await until(async () => (await isRefused('old', 'S3')) && isRefused('data', 'S1'));
  expect([first.failed, old.failed]).toEqual([false, false]);
  await old.stop();
  const third = await start('S3');
  await untilReady('ledger');
  ({ ledger } = newClient());
  const chain = async (server: string) => {
    const found = [];
    for await (const { entries } of ledger.blocks(server)) found.push(...entries.map(({ value }) => value));
    return found;
  };
  const restored = await chain('S3');
  expect(new Set(restored.map(({ id }) => id)).size).toBe(restored.length);
  for (let n = 0; n < count; n++) {
    expect(restored).toContainEqual(transfer(n));
    expect(await ledger.transfer(transfer(n))).toMatchObject({ committed: true });
  }
  const gain = restored.reduce((sum, { from, to }) => sum + Number(to === 'S1') - Number(from === 'S1'), 0);
  expect(await ledger.balance('S1')).toMatchObject({ spendable: BigInt(10_000 + gain) });
  expect(await ledger.transfer(tooMuch)).toMatchObject({ status: 'rejected' });

  await third.stop();
  const partial = JSON.parse((await backUp()).stdout) as object;
  expect(partial).toMatchObject({ servers: ['S1', 'S2'], omissions: [expect.stringMatching(/^S3's transfers/)] });
  await start('S3', 'new', true);
  expect(await runMain('cluster', 'replace', 'S3', servers[2]!.address)).toMatchObject({ code: 0 });
  const next = { ...transfer(2), id: 'next' };
  await until(async () => (await ledger.transfer(next, { durability: 'committed' })).committed);
  expect(await chain('S3')).toEqual([...restored, next]);

  await stopAll();
  expect(await runMain('verify', at('data', 'S1'))).toMatchObject({ code: 0 });
  await removeRecord('S1', 'ledger-2', paxosKeys.block(1));
  expect(await runMain('verify', at('data', 'S1'))).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/block 1 /),
  });
}, 180_000);

test('restored registers have every write, deletion and drop, and a damaged file is refused', async () => {
  const addresses = servers.map(({ address }) => address);
  await writeFile(at('tokens.yaml'), JSON.stringify([{ token: 't', writer: addresses[0], readers: addresses }]));
  const registers = [
    { key: 'all/*', writer: 'S1', readers: ids },
    { key: 'pair', writer: 'S3', readers: ['S2'] },
  ];
  await configure({ registers, tokens: 'tokens.yaml' });
  const config = await loadRegisterConfig(at('cluster.yaml'));
  const start = async (id: string, directory = 'data') =>
    keep(await startRegisterServer({ config, id, dataDirectory: at(directory, id) }));
  await Promise.all(ids.map((id) => start(id)));
  await untilReady('registers');
  let client = newClient();
  const read = async (key: string) => (await client.register(key).read()).value?.toString();
  await client.register('pair').write('two');
  await client.register('all/gone').write('here');
  const { tag } = await client.register('all/gone').delete();
  await client.token('t').drop();
  const count = await backUpUnderLoad((n) => client.register(`all/${n}`).write(`v${n}`));
  expect((await stat(at('file'))).mode & 0o777).toBe(0o600);
  expect(await runMain('verify', at('data', 'S1'))).toMatchObject({ code: 2, stderr: expect.stringMatching(/in use/) });
  await loseAllAndRestore();

  const bytes = await readFile(at('file'));
  const flipped = (i: number) => bytes.map((byte, j) => (i === j ? byte ^ 4 : byte));
  const cuts = [15, bytes.length >> 1, bytes.length - 1].map((length) => bytes.subarray(0, length));
  for (const damaged of [...cuts, ...[16, bytes.length >> 1, bytes.length - 1].map(flipped)]) {
    await writeFile(at('damaged'), damaged);
    expect(await restore('S4', 'damaged')).toMatchObject({ code: 1, stderr: expect.stringMatching(/damaged or cut/) });
    expect(await runMain('verify', at('damaged'))).toMatchObject({ code: 1 });
  }
  expect(await restore('S4')).toMatchObject({ code: 2, stderr: expect.stringMatching(/no server "S4"/) });
  expect(await restore('S1')).toMatchObject({ code: 2, stderr: expect.stringMatching(/is not empty/) });
  expect((await readdir(at('data'))).sort()).toEqual(ids);
  await mkdir(at('killed', 'S1', 'store.restoring'), { recursive: true });
  await expect(start('S1', 'killed')).rejects.toThrow(/restore .* has not finished/);

  const [first, old] = await Promise.all([start('S1'), start('S3', 'old'), start('S2')]);
  await until(async () => (await isRefused('old', 'S3')) && isRefused('data', 'S1'));
  expect([first.failed, old.failed]).toEqual([false, false]);
  await old.stop();
  const third = await start('S3');
  await untilReady('registers');
  client = newClient();
  for (let n = 0; n < count; n++)
    expect(String(Buffer.from((await client.register(`all/${n}`).read()).value!))).toBe(`v${n}`);
  expect(await read('all/gone')).toBeUndefined();
  expect((await client.register('pair').read()).tag).toEqual([1, 'S3']);
  await expect(client.token('t').read()).rejects.toMatchObject({ code: 'dropped' });
  expect((await client.register('all/gone').write('back')).tag[0]).toBeGreaterThan(tag[0]);

  await third.stop();
  expect(await backUp()).toMatchObject({ code: 5, stderr: expect.stringMatching(/needs a majority of S2, S3/) });
  expect((await readFile(at('file'))).equals(bytes)).toBe(true);
  expect((await readdir(folder)).filter((name) => name.endsWith('.partial'))).toEqual([]);
}, 180_000);

test.each([
  ['a log', undefined],
  ['a snapshot', 12],
])(
  'a replica restored from %s has every command and id, on other servers, and can grow and be recovered',
  async (_, snapshotEvery) => {
    const start = async (
      id: string,
      directory: string,
      options: Partial<ReplicaOptions<number, number>> = { servers },
    ) => {
      const state = { list: [] as number[] };
      const snapshots = snapshotEvery && {
        snapshotEvery,
        snapshot: () => Buffer.from(JSON.stringify(state.list)),
        async restore(chunks: AsyncIterable<Uint8Array>) {
          const parts = [];
          for await (const chunk of chunks) parts.push(chunk);
          state.list = JSON.parse(Buffer.concat(parts).toString()) as number[];
        },
      };
      const common = { cluster: 'c', id, dataDirectory: at(directory, id), quorumTimeoutMs: timeoutMs };
      const apply = (n: number) => state.list.push(n);
      const replica = await startReplica({ ...common, apply, ...snapshots, ...options });
      return { replica: keep(replica), state };
    };
    const joining = () => ({ address: spare, join: [servers[0]!.address] });
    const founders = await Promise.all(ids.map((id) => start(id, 'data')));
    await (await start('S4', 'data', { ...joining(), learner: true })).replica.sync();
    const count = await backUpUnderLoad((n) => founders[0]!.replica.submit(n, { id: `c${n}` }));
    await founders[2]!.replica.sync();
    const oldServers = servers;
    servers = [servers[0]!, { ...servers[1]!, id: 'T2' }];
    await configure();
    await loseAllAndRestore(['S1', 'T2']);

    const old = await start('S3', 'old', { servers: oldServers });
    const [one, two] = await Promise.all([start('S1', 'data'), start('T2', 'data')]);
    await until(() => isRefused('old', 'S3'));
    expect(await two.replica.submit(-1, { id: 'c7' })).toBe(8);
    await one.replica.submit(-2);
    expect(one.state.list.slice(0, count)).toEqual([...Array(count).keys()]);
    expect(one.state.list.filter((n) => n < 0)).toEqual([-2]);
    await old.replica.stop();
    const joiner = await start('S4', 'data', joining());
    await joiner.replica.submit(-3);
    await one.replica.sync();
    expect(joiner.state.list).toEqual(one.state.list);
    expect(one.replica.status().members.map(({ id }) => id)).toEqual(['S1', 'T2', 'S4']);

    await stopAll();
    servers = [{ id: 'U1', address: spare }];
    await configure();
    const recover = ['recover', at('data', 'S4'), '--config', at('cluster.yaml'), '--out', at('recovered')];
    const { isTTY } = process.stdin;
    process.stdin.isTTY = false;
    const unasked = await runMain(...recover).finally(() => (process.stdin.isTTY = isTTY));
    expect(unasked).toMatchObject({ code: 2, stderr: expect.stringMatching(/may be lost: .*--yes/s) });
    expect(existsSync(at('recovered'))).toBe(false);
    expect(await runMain(...recover, '--yes')).toMatchObject({ code: 0 });
    const sole = await start('U1', 'recovered');
    await sole.replica.submit(-4);
    expect(sole.state.list).toEqual([...joiner.state.list, -4]);

    const { height } = one.replica.status();
    await removeRecord('S1', 'replica-2', multiKeys.block(height - 1));
    expect(await runMain('verify', at('data', 'S1'))).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/missing/),
    });
  },
  180_000,
);

const startWords = async (id: string, directory: string, options: Partial<ReplicaOptions<string, void>> = {}) =>
  keep(await startReplica({ cluster: 'c', servers, id, dataDirectory: at(directory, id), apply() {}, ...options }));

async function foundIn(directory: string) {
  const [first] = await Promise.all(ids.map((id) => startWords(id, directory)));
  await first!.submit('word');
  for (const replica of running) await (replica as typeof first)!.sync();
  await stopAll();
}

test('empty servers beside a restored one are refused, and the cluster forms once they are restored too', async () => {
  await configure();
  await foundIn('data');
  const ran = await runMain('recover', at('data', 'S1'), '--config', at('cluster.yaml'), '--out', at('out'), '--yes');
  expect(ran).toMatchObject({ code: 0 });
  const restored = await startWords('S1', 'out');
  for (const id of ['S2', 'S3']) {
    const end = await startWords(id, 'empty').then(
      ({ ended }) => ended,
      (error: Error) => error,
    );
    expect(end).toMatchObject({ code: 'disk_lost', message: expect.stringContaining(`restore that backup for ${id}`) });
    await running.splice(1)[0]?.stop();
  }
  await Promise.all(['S2', 'S3'].map((id) => startWords(id, 'out')));
  await restored.sync();
  expect(restored.status().index).toBe(1);
});

test('directories of two histories are not recovered together', async () => {
  await configure();
  for (const directory of ['one', 'two']) await foundIn(directory);
  const survivors = [at('one', 'S1'), at('two', 'S2')];
  const ran = await runMain('recover', ...survivors, '--config', at('cluster.yaml'), '--out', at('out'), '--yes');
  expect(ran.stderr).toContain('S1 and S2 have different cluster ids');
});

test("a founder's new address is recorded, unless its disk is of another history", async () => {
  for (const directory of ['one', 'two']) await foundIn(directory);
  const [first] = await Promise.all(['S1', 'S2'].map((id) => startWords(id, 'one')));
  const moved = { servers: undefined, address: spare, join: [servers[0]!.address] };
  const replace = () => runMain('cluster', 'replace', 'S3', spare, '--connect', servers[0]!.address);
  const stranger = await startWords('S3', 'two', moved);
  expect((await replace()).stderr).toContain('S3 has another cluster id');
  await stranger.stop();
  await (await startWords('S3', 'one', moved)).sync();
  expect(await replace()).toMatchObject({ code: 0, stdout: expect.stringContaining(`S3 is at ${spare}, on disk`) });
  await first!.sync();
  expect(first!.status().members[2]!.address).toBe(spare);
});

test.each(['ledger', 'registers'] as const)(
  '%s: restored servers ignore `replacement`, even without data and after a restart (large)',
  async (system) => {
    await configure({ registers: [{ key: '*', writer: 'any', readers: ids }] });
    const cluster = await loadCluster(at('cluster.yaml'));
    const config = await loadRegisterConfig(at('cluster.yaml'));
    const start = async (id: string, replacement: boolean) => {
      const options = { id, dataDirectory: at('data', id), replacement };
      return keep(
        await (system === 'ledger'
          ? startPaxosServer({ cluster, ...options })
          : startRegisterServer({ config, ...options })),
      );
    };
    await Promise.all(ids.map((id) => start(id, false)));
    await untilReady(system);
    expect(await backUp()).toMatchObject({ code: 0 });
    await loseAllAndRestore();
    await start('S3', true);
    await stopAll();
    await Promise.all(ids.map((id) => start(id, true)));
    await untilReady(system);

    // An empty disk in the restored cluster is still a replacement, also once it has met its peers.
    await stopAll();
    await rm(at('data', 'S3'), { recursive: true });
    await Promise.all(ids.map((id) => start(id, true)));
    await until(async () => (await log('data', 'S3')).includes('is not accepted yet'));
    await stopAll();
    await Promise.all(ids.map((id) => start(id, true)));
    expect(await runMain('cluster', 'replace', 'S3', servers[2]!.address)).toMatchObject({ code: 0 });
  },
  180_000,
);

test.each([
  { joins: ['S3'], replaces: [] },
  { joins: [], replaces: ['S3'] },
  { joins: ids, replaces: ['S1'] },
])(
  'restored replicas ignore `join` on $joins and `replacement` on $replaces, even after a restart',
  async ({ joins, replaces }) => {
    servers.reverse();
    await configure();
    const start = async ({ id, address }: (typeof servers)[number], hasOldOptions: boolean) => {
      const isJoiner = hasOldOptions && joins.some((joiner) => joiner === id);
      const replacement = hasOldOptions && replaces.some((replaced) => replaced === id);
      const where = isJoiner ? { address, join: [spare] } : { servers };
      let total = 0;
      const apply = (amount: number) => (total += amount);
      const common = { cluster: 'c', id, dataDirectory: at('data', id), quorumTimeoutMs: timeoutMs };
      return keep(await startReplica({ ...common, ...where, replacement, apply }));
    };
    const [old] = await Promise.all(servers.map((server) => start(server, false)));
    await old!.submit(5);
    expect(await backUp()).toMatchObject({ code: 0 });
    await loseAllAndRestore();
    await start(servers[0]!, true);
    for (const totals of [
      [6, 7, 8],
      [9, 10, 11],
    ]) {
      await stopAll();
      const replicas = await Promise.all(servers.map((server) => start(server, true)));
      for (const [i, replica] of replicas.entries()) expect(await replica.submit(1)).toBe(totals[i]);
    }
  },
  180_000,
);
