// `synod kv --user`, against the real etcd.
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { defineJob, openKv } from '@synod/kv';
import { Subprocess } from '@synod/server/internal/subprocess';
import { runMain } from '../test/run-main.js';
import { Workbench } from '../test/workbench.js';

const password = " sécret: with 'marks' ";
// These tests need a real etcd, because Synod's servers have no users.
const describeWithEtcd = ['etcd', 'etcdctl'].some((name) => spawnSync(name, ['--help']).error)
  ? describe.skip
  : describe;
afterEach(() => void delete process.env['SYNOD_PASSWORD']);

async function etcdctl(endpoint: string, ...words: string[]): Promise<string> {
  const options = { env: { PATH: process.env.PATH } };
  return (await promisify(execFile)('etcdctl', [`--endpoints=${endpoint}`, ...words], options)).stdout;
}

describe.each(['', ' --json'])('a wrong command line%s', (json) => {
  test.each([
    ['--user root:hunter2', 'set', '--user takes only a name: put the password in SYNOD_PASSWORD'],
    ['--user=root:hunter2', '', '--user takes only a name: put the password in SYNOD_PASSWORD'],
    ['--user root', '', '--user needs the password in SYNOD_PASSWORD'],
    ['--user=', 'hunter2', '--user needs a name'],
    ['--user root --data .', 'hunter2', 'cannot be used with'],
    ['--user root --password=hunter2', '', "unknown option '--password'"],
    ['--user root --password hunter2', '', "unknown option '--password'"],
    ['--connect http://root:hunter2@127.0.0.1:1', '', '--connect: an address takes no user and no password'],
  ])('with %s is refused without the password', async (flags, variable, message) => {
    process.env['SYNOD_PASSWORD'] = variable;
    const { code, stdout, stderr } = await runMain(...`kv get key --connect 127.0.0.1:1 ${flags}${json}`.split(' '));
    expect([code, stdout + stderr]).toEqual([2, expect.stringContaining(message)]);
    expect(stdout + stderr).not.toContain('hunter2');
  });
});

describeWithEtcd('at an etcd with authentication', () => {
  let bench: Workbench;
  let endpoint: string;
  let stopEtcd: () => Promise<unknown>;
  beforeAll(async () => {
    bench = await Workbench.make();
    const [client, peer] = (await freeAddresses(2)) as [string, string];
    endpoint = client;
    const flags = [
      `--data-dir=${bench.folder}/etcd`,
      '--bcrypt-cost=4',
      `--listen-client-urls=http://${client}`,
      `--advertise-client-urls=http://${client}`,
      `--listen-peer-urls=http://${peer}`,
      `--initial-advertise-peer-urls=http://${peer}`,
      `--initial-cluster=default=http://${peer}`,
    ];
    const env = { PATH: process.env.PATH, ...(process.arch === 'arm64' && { ETCD_UNSUPPORTED_ARCH: 'arm64' }) };
    const { child } = new Subprocess('etcd', flags, { stdio: 'ignore', env });
    const exited = once(child, 'exit');
    stopEtcd = () => {
      child.kill('SIGKILL');
      return exited;
    };
    await using kv = await openKv({ endpoints: endpoint, timeoutMs: 60_000 });
    await kv.get('ready');
    await kv.put('key', 'value');
    await defineJob(kv, 'job', () => {}).run('monday');
    await etcdctl(endpoint, 'user', 'add', 'root', `--new-user-password=${password}`);
    await etcdctl(endpoint, 'user', 'grant-role', 'root', 'root');
    await etcdctl(endpoint, 'auth', 'enable');
  }, 120_000);
  afterAll(async () => {
    await stopEtcd();
    await bench.close();
  });

  describe.each([
    'get key',
    'put other value --ttl 600',
    'delete other',
    'list',
    'watch key --initial --count 1',
    'watch key --from-revision 1 --count 1',
    'leases',
    'locks',
    'lock name -- true',
    'lock name --wait 60 -- true',
    'jobs',
    'jobs retry job monday',
  ])('kv %s', (command) => {
    const [name, ...rest] = command.split(' ');
    const run = (...flags: string[]) => runMain('kv', name!, '--connect', endpoint, ...flags, ...rest);

    test('works with the password', async () => {
      process.env['SYNOD_PASSWORD'] = password;
      expect(await run('--user', 'root')).toMatchObject({ code: 0, stderr: '' });
    });

    test('fails with one line if the password is wrong', async () => {
      process.env['SYNOD_PASSWORD'] = 'hunter2';
      const { code, stdout, stderr } = await run('--user', 'root');
      expect([code, stdout]).toEqual([3, '']);
      expect(stderr).toMatch(/^synod: .*invalid user ID or password: check --user and SYNOD_PASSWORD\n$/);
      expect(stderr).not.toContain('hunter2');
    });
  });

  test.each(['get key', 'put key value', 'watch key', 'lock name -- true', 'jobs'])(
    'kv %s names the flag and the variable if it has no user',
    async (command) => {
      const [name, ...rest] = command.split(' ');
      const { code, stderr } = await runMain('kv', name!, '--connect', endpoint, ...rest);
      expect([code, stderr]).toEqual([
        3,
        expect.stringContaining('give --user, and put its password in SYNOD_PASSWORD'),
      ]);
    },
  );
});

test("Synod's own server ignores the user", async () => {
  const bench = await Workbench.make();
  try {
    await using kv = await openKv({ dataDirectory: `${bench.folder}/kv`, client: '127.0.0.1:0' });
    process.env['SYNOD_PASSWORD'] = password;
    const { code } = await runMain('kv', 'put', 'key', 'value', '--connect', kv.clientAddress!, '--user', 'root');
    expect(code).toBe(0);
  } finally {
    await bench.close();
  }
});
