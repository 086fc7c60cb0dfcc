// Programs that were written for etcd, on three key-value servers.
import { execFileSync, spawn } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { machine, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freePorts } from '@synod/cluster';
import { condaPrograms, hasMicromamba } from '../support/conda.mjs';
import { debianPackages, unpack } from '../support/debian.mjs';
import { repository } from '../../tools/build/shipped.mjs';

/** @import { ChildProcess, SpawnOptions } from 'node:child_process' */

const timeoutMs = 10 * 60_000;
const patroniPackages = debianPackages(['patroni', 'python3-etcd', 'postgresql']);
let [folder, output] = ['', ''];
/** @type {ChildProcess[]} */
const children = [];
/** @type {{ id: string, address: string, client: string, child?: ChildProcess }[]} */
let servers = [];

/** @type {(count: number) => Promise<string[]>} */
const freeAddresses = async (count) => (await freePorts(count)).map((port) => `127.0.0.1:${port}`);

/** @type {(program: string, args: string[], options?: SpawnOptions) => ChildProcess} */
const start = (program, args, options) => {
  const child = spawn(program, args, { cwd: folder, ...options });
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (text) => (output += text));
  children.push(child);
  return child;
};

/** @type {(child: ChildProcess | undefined, signal?: NodeJS.Signals) => Promise<void>} */
const stop = async (child, signal = 'SIGTERM') => {
  if (child?.kill(signal)) await once(child, 'exit');
};

/** @type {(check: () => unknown) => Promise<unknown>} */
const eventually = async (check) => {
  for (let attempt = 0; ; attempt++) {
    try {
      return await check();
    } catch (cause) {
      if (attempt === 450) throw new Error(`gave up; the programs printed:\n${output.slice(-6_000)}`, { cause });
      await sleep(200);
    }
  }
};

/** @type {(url: string, body?: object) => Promise<string>} */
const http = async (url, body) => {
  const response = await fetch(`http://${url}`, body && { method: 'POST', body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url}: ${response.status} ${text}`);
  return text;
};

/** @type {(key: string, value: string) => Promise<unknown>} */
const put = (key, value) =>
  eventually(() => http(`${servers[0].client}/v3/kv/put`, { key: btoa(key), value: btoa(value) }));

/** @param {(typeof servers)[number]} server */
async function startServer(server) {
  const { id, client } = server;
  const args = ['--config', 'cluster.yaml', '--id', id, '--data', id, '--client', client];
  server.child = start(process.execPath, [join(repository, 'apps/kv-server/bin/synod-kv-server.js'), ...args]);
  await eventually(() => http(`${client}/v3/kv/range`, { key: btoa('ready') }));
}

async function rollingRestart() {
  for (const server of servers) {
    await stop(server.child);
    await startServer(server);
  }
}

beforeEach(async () => {
  [folder, output] = [mkdtempSync(join(tmpdir(), 'synod-programs-')), ''];
  const free = await freeAddresses(6);
  const members = [0, 1, 2].map((index) => ({ id: `S${index}`, address: free[index] }));
  writeFileSync(join(folder, 'cluster.yaml'), JSON.stringify({ cluster: 'kv', servers: members }));
  servers = members.map((member, index) => ({ ...member, client: free[3 + index] }));
  await Promise.all(servers.map(startServer));
}, timeoutMs);

afterEach(async () => {
  for (const child of children.splice(0).reverse()) await stop(child);
  rmSync(folder, { recursive: true, maxRetries: 10 });
}, timeoutMs);

/**
 * @param {string} name
 * @param {string} root where the packages are unpacked
 */
async function startPatroni(name, root) {
  const [api, address] = await freeAddresses(2);
  const home = join(folder, name);
  const [bin = ''] = [`${root}/usr/lib/postgresql`, '/usr/lib/postgresql']
    .filter(existsSync)
    .flatMap((parent) => readdirSync(parent).map((version) => join(parent, version, 'bin')))
    .filter((each) => existsSync(join(each, 'initdb')));
  const config = {
    scope: 'demo',
    name,
    restapi: { listen: api, connect_address: api },
    etcd3: { hosts: servers.map(({ client }) => client) },
    bootstrap: { dcs: { ttl: 20, loop_wait: 2, retry_timeout: 9 }, initdb: ['no-sync'] },
    postgresql: {
      listen: address,
      connect_address: address,
      data_dir: join(home, 'data'),
      bin_dir: bin,
      parameters: { unix_socket_directories: home, fsync: 'off' },
      pg_hba: ['host all,replication all 127.0.0.1/32 trust'],
      basebackup: ['no-sync', { checkpoint: 'fast' }],
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
    },
    watchdog: { mode: 'off' },
  };
  mkdirSync(home);
  writeFileSync(join(home, 'patroni.yml'), JSON.stringify(config));
  // PostgreSQL refuses to run as root.
  const nobody = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
  if (nobody) chownSync(home, nobody.uid, nobody.gid);
  const env = {
    HOME: home,
    PATH: '/usr/bin:/bin',
    PYTHONPATH: `${root}/usr/lib/python3/dist-packages`,
    LD_LIBRARY_PATH: `${root}/usr/lib/${machine()}-linux-gnu`,
  };
  const child = start('/usr/bin/python3', [`${root}/usr/bin/patroni`, 'patroni.yml'], { cwd: home, env, ...nobody });
  return {
    api,
    /** @param {string} query */
    sql: (query) =>
      String(
        execFileSync(join(bin, 'psql'), ['-Atc', query, `postgres://postgres@${address}`], { env, stdio: 'pipe' }),
      ).trim(),
    async crash() {
      await stop(child, 'SIGKILL');
      process.kill(parseInt(readFileSync(join(home, 'data/postmaster.pid'), 'utf8')), 'SIGQUIT');
    },
  };
}

(patroniPackages ? test : test.skip)(
  'Patroni stays primary through a rolling restart, and then fails over (needs apt-get and its lists)',
  async () => {
    const root = join(folder, 'root');
    chmodSync(folder, 0o755);
    unpack(patroniPackages ?? [], root);
    const first = await startPatroni('first', root);
    await eventually(() => http(`${first.api}/primary`));
    const second = await startPatroni('second', root);
    await eventually(() => http(`${second.api}/replica`));
    // A demotion restarts PostgreSQL, and a lost lease deletes the key.
    const tenure = async () => [
      first.sql('select pg_postmaster_start_time()'),
      JSON.parse(await http(`${servers[0].client}/v3/kv/range`, { key: btoa('/service/demo/leader') })).kvs[0]
        .create_revision,
    ];
    const before = await tenure();

    await rollingRestart();
    const seen = output.length;
    await eventually(() => expect(output.slice(seen)).toContain('(first), the leader with the lock'));
    first.sql('create table answer as select 42');
    await eventually(() => second.sql('table answer'));
    expect(await tenure()).toEqual(before);

    await first.crash();
    await eventually(() => http(`${second.api}/primary`));
    await eventually(() => second.sql('insert into answer values (43)'));
    expect(second.sql('table answer')).toBe('42\n43');
  },
  timeoutMs,
);

(hasMicromamba ? test : test.skip)(
  'CoreDNS with the Go client 3.5.0 resolves names, also after a rolling restart (needs micromamba)',
  async () => {
    const [port] = await freePorts(1);
    const endpoints = servers.map(({ client }) => `http://${client}`).join(' ');
    writeFileSync(
      join(folder, 'Corefile'),
      `example.test:${port} {\nbind 127.0.0.1\nerrors\netcd {\nendpoint ${endpoints}\n}\n}\n`,
    );
    start(join(condaPrograms('coredns=1.8.4'), 'coredns'), []);
    const resolver = new Resolver();
    resolver.setServers([`127.0.0.1:${port}`]);
    /** @param {string} host */
    const expectToResolve = async (host) => {
      await put('/skydns/test/example/db', JSON.stringify({ host }));
      await eventually(async () => expect(await resolver.resolve4('db.example.test')).toEqual([host]));
    };
    await expectToResolve('127.0.0.7');
    await rollingRestart();
    await expectToResolve('127.0.0.8');
    expect(output).not.toContain('PROTOCOL_ERROR');
  },
  timeoutMs,
);

(hasMicromamba ? test : test.skip)(
  'Traefik serves a route from the store, and follows its change (needs micromamba)',
  async () => {
    const [web] = await freeAddresses(1);
    await put('traefik/http/routers/ping/service', 'ping@internal');
    start(join(condaPrograms('traefik'), 'traefik'), [
      '--global.checknewversion=false',
      '--global.sendanonymoususage=false',
      `--entrypoints.web.address=${web}`,
      '--ping.manualrouting=true',
      '--ping.entrypoint=web',
      `--providers.etcd.endpoints=${servers.map(({ client }) => client).join()}`,
    ]);
    for (const path of ['/one', '/two']) {
      await put('traefik/http/routers/ping/rule', `Path(\`${path}\`)`);
      expect(await eventually(() => http(web + path))).toBe('OK');
    }
  },
  timeoutMs,
);
