import { execFile } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, expect, test } from '@jest/globals';
import { openKv, type ClientCertificates } from '@synod/kv';
import { TestCa } from '@synod/rpc/testing';
import { ForeignClient } from '../test/foreign-client.js';
import { Servers, type ServersOptions } from '../test/servers.js';

const cli = fileURLToPath(new URL('../../cli/bin/synod.js', import.meta.url));
const synod = (...args: string[]) => promisify(execFile)(process.execPath, [cli, ...args]);
const ca = new TestCa();
let servers: Servers;
afterEach(() => servers.close());

const connect = async (id: string, tls?: ClientCertificates) =>
  servers.keep(await openKv({ endpoints: servers.endpointOf(id), tls, timeoutMs: 60_000 }));

async function startWithTls({ yaml = '', flags }: ServersOptions = {}) {
  servers = await Servers.make(1, { flags, yaml: `tls: { ca: ca, cert: cert, key: key }\n${yaml}` });
  for (const [name, pem] of Object.entries(ca.server('S1')))
    await writeFile(join(servers.directory, name), pem as string);
  return servers.start('S1');
}

test('with TLS, a client needs a certificate', async () => {
  await startWithTls();
  await (await connect('S1', ca.client('alice'))).put('k', 'v');
  const anonymous = await connect('S1', { ca: ca.client('nobody').ca });
  await expect(anonymous.get('k')).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('certificate'),
  });
  await expect((await connect('S1')).get('k')).rejects.toThrow('requires TLS');
});

test('the client port can do without client certificates, while the peer port still needs them', async () => {
  await startWithTls({ flags: ['--client-certificate', 'optional'] });
  expect(await (await connect('S1', { ca: ca.client('nobody').ca })).put('k', 'v')).toBe(2);
  const list = synod('cluster', 'list', '--connect', servers.addressOf('S1'), '--ca', join(servers.directory, 'ca'));
  await expect(list).rejects.toThrow('requires a client certificate');
});

test('access rules cover keys, ranges, both branches, watches, leases and compaction, and denials are logged', async () => {
  const yaml = 'access: { admins: [ops], clients: { alice: { read: ["config/*"], write: ["alice/*"] } } }';
  const server = await startWithTls({ yaml });
  const [ops, alice] = [await connect('S1', ca.client('ops')), await connect('S1', ca.client('alice'))];
  const lease = await ops.lease({ ttl: 600 });
  await ops.put('config/a', '1');
  await ops.put('secret', '1', { lease });
  expect(await alice.lock('alice/lock', async () => (await alice.list('config/')).length, { ttl: 600 })).toBe(1);
  const revision = await ops.revision();
  expect((await alice.watch('config/', { prefix: true, initial: true }).next()).value).toMatchObject({
    key: 'config/a',
  });
  expect(await alice.revision()).toBe(revision);
  const mallory = await connect('S1', ca.client('mallory'));
  for (const denied of [
    () => alice.put('config/a', '2'),
    () => alice.get('secret'),
    () => alice.list('config'),
    () => alice.delete('', { prefix: true }),
    () => alice.transaction({ if: [{ key: 'secret', value: '1' }] }),
    () => alice.transaction({ then: [{ get: 'config/a' }], else: [{ delete: 'secret' }] }),
    () => alice.watch('secret', { fromRevision: 1 }).next(),
    () => alice.put('alice/a', '1', { lease }),
    () => alice.compact(2),
    () => mallory.get('config/a'),
  ]) {
    await expect(denied()).rejects.toMatchObject({ code: 'permission_denied', definite: true });
  }
  const foreign = servers.keep(new ForeignClient(servers.endpointOf('S1'), ca.client('alice')));
  for (const method of ['Lease.LeaseRevoke', 'Lease.LeaseTimeToLive']) {
    const { error } = await foreign.call(method, { ID: String(lease.id), keys: true });
    expect(error).toEqual({ code: 7, details: 'etcdserver: permission denied' });
  }
  expect(await ops.revision()).toBe(revision);
  expect((await server.logged('access-denied')).msg).toBe(
    '"alice" may not write key "config/a": it lacks the right write',
  );
});

test('a backup restores keys, history and leases, and a new server joins from a snapshot', async () => {
  servers = await Servers.make(2);
  const alone = join(servers.directory, 'alone.yaml');
  await writeFile(
    alone,
    JSON.stringify({ cluster: 'test', servers: [{ id: 'S1', address: servers.addressOf('S1') }] }),
  );
  const first = await servers.start('S1', '--config', alone);
  const before = await connect('S1');
  await before.put('leased', '', { ttl: 600 });
  const old = await before.put('k', 'old');
  for (let i = 0; i < 30; i++) await before.put('large', Buffer.alloc(200_000, i));
  await first.logged('snapshot-stored');
  await before.put('k', 'new');
  const expected = await before.list('');
  const file = join(servers.directory, 'backup');
  await synod('backup', '--connect', servers.addressOf('S1'), '--out', file, '--timeout', '60');
  await servers.kill('S1');
  await rm(servers.dataOf('S1'), { recursive: true });

  await synod('restore', file, '--config', alone, '--id', 'S1', '--data', servers.dataOf('S1'));
  await servers.start('S1', '--config', alone);
  const second = await servers.start('S2', '--join');
  const after = await connect('S2');
  expect(await after.list('')).toEqual(expected);
  expect((await after.get('k', { revision: old }))?.value).toBe('old');
  await second.logged('snapshot-restored');
});
