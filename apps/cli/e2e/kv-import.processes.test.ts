import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { openKv, type EmbeddedOptions } from '@synod/kv';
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
  ['import --from 127.0.0.1:1 --from-user=', '--from-user needs a name'],
])('the error of "kv %s" names the flag, and no option of the library', async (words, message) => {
  expect((await runMain('kv', ...words.split(' '))).stderr).toContain(`synod: ${message}`);
});

testWithEtcd(
  "etcd's keys survive an import with a password, snapshot save and a restore, but its own snapshot is refused (needs etcd)",
  async () => {
    const [from, peer, address] = (await freeAddresses(3)) as [string, string, string];
    const urls = [
      `--listen-client-urls=http://${from}`,
      `--advertise-client-urls=http://${from}`,
      `--listen-peer-urls=http://${peer}`,
      `--initial-advertise-peer-urls=http://${peer}`,
      `--initial-cluster=default=http://${peer}`,
    ];
    const env = { PATH: process.env.PATH, ...(process.arch === 'arm64' && { ETCD_UNSUPPORTED_ARCH: 'arm64' }) };
    const { child: etcd } = new Subprocess('etcd', ['--data-dir', pathOf('etcd'), ...urls], { stdio: 'ignore', env });
    const exited = once(etcd, 'exit');
    try {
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
    } finally {
      etcd.kill('SIGKILL');
      await exited;
    }
  },
);
