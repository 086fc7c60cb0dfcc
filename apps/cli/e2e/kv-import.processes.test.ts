import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { defineJob, listRuns, openKv, runOnce, scheduleJob, type EmbeddedOptions, type FullKv } from '@synod/kv';
import { Subprocess } from '@synod/server/internal/subprocess';
import { TestCa } from '@synod/server/testing';
import { runMain } from '../test/run-main.js';
import { Workbench } from '../test/workbench.js';

let bench: Workbench;
beforeEach(async () => void (bench = await Workbench.make()));
afterEach(() => bench.close());

const testWithEtcd = ['etcd', 'etcdctl'].some((name) => spawnSync(name, ['--help']).error) ? test.skip : test;
const pathOf = (name: string) => `${bench.folder}/${name}`;

async function startStore(name: string, options: Partial<EmbeddedOptions> = {}) {
  const servers = [{ id: 'S1', address: (await freeAddresses(1))[0]! }];
  return openKv({ cluster: 'kv', servers, id: 'S1', dataDirectory: pathOf(name), client: '127.0.0.1:0', ...options });
}

async function startEtcd() {
  const [endpoint, peer] = (await freeAddresses(2)) as [string, string];
  const urls = [
    `--listen-client-urls=http://${endpoint}`,
    `--advertise-client-urls=http://${endpoint}`,
    `--listen-peer-urls=http://${peer}`,
    `--initial-advertise-peer-urls=http://${peer}`,
    `--initial-cluster=default=http://${peer}`,
  ];
  const env = { PATH: process.env.PATH, ...(process.arch === 'arm64' && { ETCD_UNSUPPORTED_ARCH: 'arm64' }) };
  const { child: etcd } = new Subprocess('etcd', ['--data-dir', pathOf('etcd'), ...urls], { stdio: 'ignore', env });
  const exited = once(etcd, 'exit');
  const stop = async () => {
    etcd.kill('SIGKILL');
    await exited;
  };
  return { endpoint, [Symbol.asyncDispose]: stop };
}

async function etcdctl(endpoint: string, ...words: string[]): Promise<string> {
  return (await promisify(execFile)('etcdctl', ['--endpoints', endpoint, ...words], { maxBuffer: 1 << 26 })).stdout;
}

test.each(['https', 'http'])('only an admin imports from %s into a store with its own CA', async (scheme) => {
  const [oldCa, newCa] = [new TestCa(), new TestCa()];
  const flagsOf = async (prefix: string, ca: TestCa, name: string) => {
    const files = Object.entries(ca.client(name));
    for (const [field, pem] of files) await writeFile(pathOf(`${name}.${field}`), pem as string);
    return files.flatMap(([field]) => [prefix + field, pathOf(`${name}.${field}`)]);
  };
  const access = { admins: ['ops'], clients: { app: { write: ['*'] } } };
  await using source = await startStore('old', scheme === 'https' ? { tls: oldCa.server('S1') } : {});
  await using target = await startStore('new', { tls: newCa.server('S1'), access });
  await source.put('a', 'moved', { ttl: 600 });
  const from = ['--from', `${scheme}://${source.clientAddress}`];
  if (scheme === 'https') from.push(...(await flagsOf('--from-', oldCa, 'reader')));
  const importAs = async (name: string) =>
    runMain(
      'kv',
      'import',
      ...from,
      '--connect',
      target.clientAddress!,
      ...(await flagsOf('--', newCa, name)),
      '--json',
    );
  expect(await importAs('app')).toMatchObject({ code: 3, stdout: expect.stringContaining('permission_denied') });
  expect(JSON.parse((await importAs('ops')).stdout)).toEqual({ keys: 1, leases: 1, sourceRevision: 2, revision: 3 });
  expect(await target.get('a')).toEqual(await source.get('a'));
});

test.each([
  ['get k --connect nonsense', '--connect: "nonsense" is not host:port'],
  ['get k --connect https://127.0.0.1:1', '--connect: TLS needs --ca'],
  ['import --from 127.0.0.1:1,nonsense', '--from: "nonsense" is not host:port'],
  ['import', 'name the source with --from or --from-data'],
  ['import --from 127.0.0.1:1 --from-user=', '--from-user needs a name'],
])('the error of "kv %s" names the flag, and no option of the library', async (words, message) => {
  expect((await runMain('kv', ...words.split(' '))).stderr).toContain(`synod: ${message}`);
});

testWithEtcd(
  "etcd's keys survive an import with a password, snapshot save and a restore, but its own snapshot is refused (needs etcd)",
  async () => {
    await using etcd = await startEtcd();
    const from = etcd.endpoint;
    const [address] = (await freeAddresses(1)) as [string];
    await using source = await openKv({ endpoints: from, timeoutMs: 60_000 });
    await source.get('ready');
    for (let i = 0; i < 30; i++) await source.put(`k${i % 20}`, String(i).repeat(50_000), i % 2 ? { ttl: 600 } : {});
    await using target = await startStore('new');
    await source.put('k0', Buffer.alloc(1_468_000, 'large'));
    for (const command of ['user add root:example', 'user grant-role root root', 'auth enable']) {
      await etcdctl(from, ...command.split(' '));
    }
    const importWith = (password: string) => {
      process.env['SYNOD_FROM_PASSWORD'] = password;
      const flags = ['--from', from, '--from-user', 'root', '--connect', target.clientAddress!];
      return runMain('kv', 'import', ...flags).finally(() => delete process.env['SYNOD_FROM_PASSWORD']);
    };
    expect(await runMain('kv', 'import', '--from', from, '--connect', target.clientAddress!)).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('give --from-user, and put its password in SYNOD_FROM_PASSWORD'),
    });
    expect((await runMain('kv', 'get', 'k0', '--connect', from)).stderr).toContain('requires a user and a password');
    expect(await importWith('wrong')).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('invalid user ID or password'),
    });
    const imported = await importWith('example');
    await etcdctl(from, '--user=root:example', 'put', 'synod/unfinished-import', 'half');
    const unread = { code: 0, stderr: expect.stringMatching(/cannot tell whether an import is unfinished.*--user/) };
    expect(await runMain('status', '--connect', from)).toMatchObject(unread);
    process.env['SYNOD_PASSWORD'] = 'example';
    const asRoot = await runMain('status', '--connect', from, '--user', 'root').finally(
      () => delete process.env['SYNOD_PASSWORD'],
    );
    expect(asRoot).toMatchObject({ code: 1, stdout: expect.stringContaining('an import is unfinished') });
    await etcdctl(from, '--user=root:example', 'del', 'synod/unfinished-import');
    await etcdctl(from, '--user=root:example', 'auth', 'disable');
    expect(imported).toMatchObject({ code: 0, stderr: expect.stringContaining('20 of 20 keys verified') });

    const servers = [{ id: 'S1', address }];
    await writeFile(pathOf('cluster.yaml'), JSON.stringify({ cluster: 'kv', servers }));
    const saveAndRestore = async (endpoint: string) => {
      await etcdctl(endpoint, 'snapshot', 'save', pathOf('saved'));
      return runMain(
        'restore',
        pathOf('saved'),
        '--config',
        pathOf('cluster.yaml'),
        '--id',
        'S1',
        '--data',
        pathOf('restored'),
      );
    };
    expect(await saveAndRestore(from)).toMatchObject({ code: 2, stderr: expect.stringContaining('synod kv import') });
    expect(await saveAndRestore(target.clientAddress!)).toMatchObject({ code: 0 });
    await using restored = await startStore('restored', { servers });
    const keysAt = async (endpoint: string) =>
      /"kvs":.*/.exec(await etcdctl(endpoint, 'get', '--prefix', 'k', '-w', 'json'))![0];
    expect(await keysAt(restored.clientAddress!)).toBe(await keysAt(from));
  },
);

testWithEtcd(
  'a service moves from a shared store to etcd, repeats nothing, and its tokens keep rising (needs etcd)',
  async () => {
    await using etcd = await startEtcd();
    const dataDirectory = pathOf('shared');
    const ran: string[] = [];
    const ticks: string[] = [];
    const serve = async (kv: FullKv) => {
      const ticksBefore = ticks.length;
      await runOnce(kv, 'migration', () => ran.push('migration'), { keep: Infinity });
      await defineJob(kv, 'invoices', ({ id }) => ran.push(id)).run('january');
      scheduleJob(kv, 'ticker', '* * * * * *', ({ id }) => ticks.push(id), { keep: 600 });
      await until(() => ticks.length >= ticksBefore + 2);
      return kv.lock('ledger', ({ token }) => token);
    };
    const moveOut = () => runMain('kv', 'import', '--from-data', dataDirectory, '--connect', etcd.endpoint);

    await using before = await openKv({ dataDirectory, shared: true });
    await Promise.all(Array.from({ length: 300 }, (_, i) => before.put(`data/${i}`, i, { ttl: 600 })));
    const lastToken = await serve(before);
    await runMain('kv', 'jobs', 'pause', 'invoices', '--data', dataDirectory);
    for (const id of ['march', 'april', 'may'])
      await runMain('kv', 'jobs', 'run', 'invoices', id, '--data', dataDirectory);
    expect(await before.lock('ledger', moveOut)).toMatchObject({ code: 3, stderr: expect.stringContaining('is held') });
    await before.close({ graceMs: 60_000 });
    expect(await moveOut()).toMatchObject({ code: 0, stderr: expect.stringContaining('revisions raised') });

    await using after = await openKv({ endpoints: etcd.endpoint });
    expect(await after.lock('ledger', ({ token }) => token)).toBeGreaterThan(lastToken);
    await runMain('kv', 'jobs', 'resume', 'invoices', '--connect', etcd.endpoint);
    await serve(after);
    await until(() => ran.includes('may'));
    expect(ran).toEqual(['migration', 'january', 'march', 'april', 'may']);
    expect(ticks).toEqual([...new Set(ticks)].sort());
    expect((await listRuns(after, 'invoices')).map(({ id }) => id)).toEqual(['may', 'april', 'march', 'january']);
    expect(await after.list('data/')).toHaveLength(300);
    expect((await moveOut()).stderr).toContain('etcd is not empty');
    const status = () => runMain('status', '--connect', etcd.endpoint);
    expect(await status()).toMatchObject({ code: 0 });
    await after.put('synod/unfinished-import', '');
    expect(await status()).toMatchObject({ code: 1, stdout: expect.stringContaining('an import is unfinished') });
  },
);

test('a data directory is imported only if it is certain to have all writes', async () => {
  await using target = await startStore('new');
  const importOf = (name: string) =>
    runMain('kv', 'import', '--from-data', pathOf(name), '--connect', target.clientAddress!);
  const servers = (await freeAddresses(2)).map((address, i) => ({ id: `S${i + 1}`, address }));
  const members = await Promise.all(servers.map(({ id }) => startStore(id, { id, servers })));
  await members[0]!.put('a', '').finally(() => Promise.all(members.map((kv) => kv.close())));
  expect((await importOf('S1')).stderr).toContain('is one server of a cluster');
  expect(await importOf('missing')).toMatchObject({ code: 2, stderr: expect.stringContaining('missing') });

  await using single = await openKv({ dataDirectory: pathOf('single') });
  await single.put('a', 'moved', { ttl: 600 });
  const entry = await single.get('a');
  expect((await importOf('single')).stderr).toContain('is in use');
  await single.close();
  expect(await importOf('single')).toMatchObject({ code: 0 });
  expect(await target.get('a')).toEqual(entry);
});
