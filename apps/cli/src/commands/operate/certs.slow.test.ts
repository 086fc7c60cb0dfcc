import { generateKeyPairSync, webcrypto, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { connect } from '@synod/client';
import { freeAddresses } from '@synod/cluster';
import { startRegisterServer, type RegisterServer } from '@synod/register-server';
import { startReplica } from '@synod/replica';
import { loadRegisterConfig } from '@synod/tokens';
import { RegisterConnection } from '@synod/transport/client';
import { temporaryDirectory } from '../../../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../../../test/run-main.js';
import { newCa, newKey } from '../../tls/authority.js';

const folder = temporaryDirectory();
const at = (...parts: string[]) => join(folder, ...parts);
const read = (...parts: string[]) => readFileSync(at(...parts), 'utf8');
const pemOf = (directory: string, name: string) => ({
  ca: read(directory, 'ca.pem'),
  cert: read(directory, `${name}.pem`),
  key: read(directory, `${name}.key`),
});

describe('synod certs', () => {
  const certs = (directory: string, ...args: string[]) => runMain('certs', '--out', at(directory), ...args);
  const parsed = (...parts: string[]) => new X509Certificate(read(...parts));

  test('writes private keys, gives clients no server usage, and reuses the CA', async () => {
    expect(await certs('a', 'S1', '10.0.0.1:8101', '--host', 'db.test', '--host', 's1')).toMatchObject({ code: 0 });
    expect(await certs('a', '--client', '#"é, x')).toMatchObject({ code: 0 });
    const keys = readdirSync(at('a')).filter((name) => name.endsWith('.key'));
    expect(keys.map((name) => statSync(at('a', name)).mode & 0o777)).toEqual([0o600, 0o600, 0o600, 0o600]);
    const [client, server] = [parsed('a', '#"é, x.pem'), parsed('a', '10.0.0.1:8101.pem')];
    expect(client.verify(parsed('a', 'ca.pem').publicKey)).toBe(true);
    expect(client.toLegacyObject()).toMatchObject({ subject: { CN: '#"é, x' }, ext_key_usage: ['1.3.6.1.5.5.7.3.2'] });
    // The host s1 would make it a certificate of server S1.
    expect([server.checkHost('db.test'), server.checkHost('s1')]).toEqual(['db.test', undefined]);
  }, 60_000);

  test('replaces a certificate only with --renew, and never a key', async () => {
    await certs('b', 'S1', '--host', 'db.test', '--host', '10.1.2.3', '--days', '2');
    const before = pemOf('b', 'S1');
    expect(await certs('b', 'S2', 'S1')).toMatchObject({ code: 2, stderr: expect.stringContaining('S1.pem exists') });
    expect(await certs('b', '--renew', '--client', 'S1')).toMatchObject({ code: 2 });
    expect([pemOf('b', 'S1'), existsSync(at('b', 'S2.key'))]).toEqual([before, false]);
    expect(await certs('b', '--renew', 'S1')).toMatchObject({ code: 0 });
    expect(pemOf('b', 'S1')).toMatchObject({ ca: before.ca, key: before.key });
    const [old, renewed] = [new X509Certificate(before.cert), parsed('b', 'S1.pem')];
    expect(renewed.subjectAltName).toBe(old.subjectAltName);
    expect(Date.parse(renewed.validTo)).toBeGreaterThan(Date.parse(old.validTo));
  });

  test("says why a renewal near the CA's end gets fewer days, and says nothing of it otherwise", async () => {
    expect((await certs('ending', 'S1', '--days', '3650')).stdout).not.toContain('CA expires');

    const key = newKey();
    const clock = jest.spyOn(Date, 'now').mockReturnValue(Date.now() - 3630 * 86_400_000);
    const withTwentyDaysLeft = await newCa(key).finally(() => clock.mockRestore());
    writeFileSync(at('ending', 'ca.pem'), withTwentyDaysLeft);
    writeFileSync(at('ending', 'ca.key'), key);
    expect((await certs('ending', '--renew', 'S1', '--days', '19')).stdout).not.toContain('CA expires');
    const { code, stdout } = await certs('ending', '--renew', 'S1');
    expect(code).toBe(0);
    expect(stdout).toContain('gets less than the 365 days asked for, because the CA expires then');
    expect(parsed('ending', 'S1.pem').validTo).toBe(parsed('ending', 'ca.pem').validTo);
  });

  test("a new CA beside certs keeps each server's own hosts, and none of the keys", async () => {
    await runMain('init', at('moved'), '--server', 'S1=db1.test:7001', '--server', 'S2=[fd00::2]:7001');
    await certs('moved/certs', '--renew', 'S1', '--host', 'kv.test');
    writeFileSync(at('moved/certs/S3.pem'), 'no certificate');
    const ran = await certs('moved/new', 'S1', 'S2', 'S3', '--client', 'admin');
    expect(ran).toMatchObject({ code: 0, stdout: expect.stringContaining('S1.pem: keeps db1.test, kv.test from') });
    for (const name of ['S1', 'S2', 'admin']) {
      expect(parsed('moved/new', `${name}.pem`).subjectAltName).toBe(
        parsed('moved/certs', `${name}.pem`).subjectAltName,
      );
      expect(read('moved/new', `${name}.key`)).not.toBe(read('moved/certs', `${name}.key`));
    }
  });

  test("renews another issuer's certificate without an extended key usage, with its Ed25519 CA", async () => {
    await import('reflect-metadata');
    const x509 = await import('@peculiar/x509');
    const { privateKey, publicKey } = generateKeyPairSync('ed25519');
    const pkcs8 = privateKey.export({ type: 'pkcs8', format: 'der' });
    const common = {
      issuer: 'CN=ca',
      publicKey: new x509.PublicKey(new Uint8Array(publicKey.export({ type: 'spki', format: 'der' }))),
      signingKey: await webcrypto.subtle.importKey('pkcs8', pkcs8, 'Ed25519', false, ['sign']),
    };
    const write = async (name: string, extension: InstanceType<typeof x509.Extension>) => {
      const content = { ...common, subject: `CN=${name}`, extensions: [extension] };
      writeFileSync(at('e', `${name}.pem`), (await x509.X509CertificateGenerator.create(content)).toString('pem'));
    };
    mkdirSync(at('e'));
    writeFileSync(at('e', 'ca.key'), privateKey.export({ type: 'pkcs8', format: 'pem' }));
    await write('ca', new x509.BasicConstraintsExtension(true));
    await write('S1', new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: 'db.test' }]));
    expect(await certs('e', '--renew', 'S1')).toMatchObject({ code: 0 });
    const renewed = parsed('e', 'S1.pem');
    expect([renewed.verify(publicKey), renewed.checkHost('db.test')]).toEqual([true, 'db.test']);
  });

  test.each([[[]], [['../S1']], [['ca']], [['S1', '--client', 's1']], [['S1', '--host', 'a:1']], [['S1', '--renew']]])(
    'refuses %j and writes nothing',
    async (args: string[]) => {
      expect(await certs('c', ...args)).toMatchObject({ code: 2, stderr: expect.stringMatching(/^synod: .*\n$/) });
      expect(existsSync(at('c'))).toBe(false);
    },
  );

  test('its files let a replica join, and the cluster commands connect', async () => {
    await certs('d', 'S1', 'S2', '--client', 'admin');
    const [first, second] = (await freeAddresses(2)) as [string, string];
    const common = (id: string) => ({
      cluster: 'c',
      id,
      dataDirectory: at('d', id),
      tls: pemOf('d', id),
      apply: String,
    });
    const founder = await startReplica({ ...common('S1'), servers: [{ id: 'S1', address: first }] });
    const joiner = await startReplica({ ...common('S2'), address: second, join: [first] });
    try {
      expect(await joiner.submit(7)).toBe('7');
      const flags = ['--ca', at('d/ca.pem'), '--cert', at('d/admin.pem'), '--key', at('d/admin.key')];
      const list = ['cluster', 'list', '--connect', first];
      expect(await runMain(...list, ...flags)).toMatchObject({ code: 0, stdout: expect.stringContaining('S2') });
      expect(await runMain(...list)).toMatchObject({ code: 3, stderr: expect.stringContaining('requires TLS') });
    } finally {
      await Promise.all([founder.stop(), joiner.stop()]);
    }
  }, 120_000);
});

test('init --kv configures neither a ledger nor registers, and names the server of the store', async () => {
  expect(await runMain('init', at('kv'), '--kv', '--registers')).toMatchObject({ code: 2 });
  const { stdout } = await runMain('init', at('kv'), '--kv');
  expect(stdout).toMatch(/synod-kv-server --config .* --client HOST:PORT\n$/);
  expect(read('kv/cluster.yaml').match(/^\w+/gm)).toEqual(['cluster', 'servers', 'tls']);
});

describe('registers from synod init', () => {
  const config = ['--config', at('r/cluster.yaml'), '--timeout', '60'];
  const admin = ['--cert', at('r/certs/admin.pem'), '--key', at('r/certs/admin.key')];
  let servers: RegisterServer[] = [];

  beforeAll(async () => {
    const flags = (await freeAddresses(3)).flatMap((address, i) => ['--server', `R:${i}=${address}`]);
    await runMain('init', at('r'), '--registers', ...flags);
    await runMain('certs', '--out', at('other'), 'R:0', '--client', 'eve');
    const config = await loadRegisterConfig(at('r/cluster.yaml'));
    servers = await Promise.all(
      config.servers.map(({ id }, i) => startRegisterServer({ config, id, dataDirectory: at('r', `data${i}`) })),
    );
    // All must have met before one is taken away.
    for (const { address } of config.servers) {
      const calls = new RegisterConnection(address, { tls: pemOf('r/certs', 'admin') });
      for await (const { ready } of calls.watchStatus()) if (ready) break;
      calls.close();
    }
  }, 120_000);
  afterAll(() => Promise.all(servers.map((server) => server.stop())));

  test('a second init changes nothing', async () => {
    expect(await runMain('init', at('r'))).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('exists already'),
    });
  });

  test('are written with the CA of --config, and read from the replicas by a client that knows one name', async () => {
    expect(await runMain('put', 'k', 'good', ...config, ...admin)).toMatchObject({ code: 0 });
    const address = servers[0]!.address.replace('127.0.0.1', 'localhost');
    const tls = pemOf('r/certs', 'admin');
    const client = connect({ servers: [address], tls, readFrom: 'replicas', timeoutMs: 60_000 });
    try {
      expect(await client.register('other').write('x')).toBeDefined();
      expect(Buffer.from((await client.register('k').read()).value!).toString()).toBe('good');
    } finally {
      client.close();
    }
  }, 120_000);

  test.each([
    [[], 3, 'requires a client certificate'],
    [['--cert', at('other/eve.pem'), '--key', at('other/eve.key')], 3, '"eve" is not signed'],
    [[...admin, '--ca', at('other/ca.pem')], 3, 'no TLS connection to 127.0.0.1'],
    [admin.slice(0, 2), 2, 'give both --cert and --key'],
    [[...admin, '--key', at('other/eve.key')], 2, 'eve.key: does not belong to the certificate in'],
    [[...admin, '--ca', at('none.pem')], 2, 'none.pem: there is no such file'],
  ])(
    'refuse a write in case %#, with one line',
    async (flags: string[], code, message) => {
      const ran = await runMain('put', 'refused', 'bad', ...config, ...flags);
      expect(ran).toMatchObject({ code, stderr: expect.stringContaining(message) });
      expect(ran.stderr).toMatch(/^synod: .*\n$/);
      expect((await runMain('get', 'refused', ...config, ...admin)).stdout).not.toContain('bad');
    },
    120_000,
  );

  test('stay available to a client whose first server has a wrong certificate', async () => {
    const config = await loadRegisterConfig(at('r/cluster.yaml'));
    await servers[0]!.stop();
    const tls = pemOf('other', 'R:0');
    servers[0] = await startRegisterServer({ config, id: 'R:0', dataDirectory: at('r/data0'), tls });
    const client = connect({
      servers: config.servers,
      prefer: 'R:0',
      tls: pemOf('r/certs', 'admin'),
      timeoutMs: 60_000,
    });
    try {
      expect(await client.register('after').write('x')).toBeDefined();
    } finally {
      client.close();
    }
  }, 120_000);
});
