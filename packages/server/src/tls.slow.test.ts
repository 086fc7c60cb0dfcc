import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from '@jest/globals';
import { checkCluster } from '@synod/cluster';
import { fieldsOf } from '@synod/kernel/internal/error-fields';
import { NodeConnection, type TlsOptions } from '@synod/rpc/client';
import { PeerLinks } from '@synod/rpc/server';
import { cleanup, TestCa, type TestCertificates } from '@synod/rpc/testing';
import type { ServerOptions } from './options.js';
import { Counters } from './testing/counters.js';

const keep = cleanup(afterEach);
const [ca, other] = [new TestCa(), new TestCa()];
const day = 86_400_000;
const expired = { notBefore: Date.now() - 2 * day, notAfter: Date.now() - day };

/** Starts a server, and gives access to its log. */
async function start(counters: Counters, id: string, options: Partial<ServerOptions>) {
  const { counter, server } = await counters.start(id, options);
  const { events } = counter.instruments;
  const lines = (kind: string) => events.last(1000).flatMap((event) => (event.kind === kind ? [event.message] : []));
  const logged = (kind: string, pattern = /./) =>
    new Promise<void>((resolve) => {
      const look = () => {
        if (lines(kind).some((line) => pattern.test(line))) resolve();
      };
      events.onEvent(look);
      look();
    });
  return { server, lines, logged };
}

async function single(options: Partial<ServerOptions>) {
  return start(keep(await Counters.make(1)), 'S1', options);
}

async function ask(address: string, tls: TlsOptions | undefined, id?: string): Promise<string> {
  const connection = new NodeConnection(address, { tls });
  if (id) (connection as unknown as { connection: { means(id: string): void } }).connection.means(id);
  return connection
    .describe({ timeoutMs: 20_000 })
    .then(({ server }) => server)
    .finally(() => connection.close());
}

describe('clients', () => {
  test.each<[string, TlsOptions | undefined, RegExp, RegExp?]>([
    ['plain text', undefined, /requires TLS, but the connection is in plain text/],
    ['no certificate', { ca: ca.ca }, /requires a client certificate/],
    ["another CA's certificate", { ...other.client('eve'), ca: ca.ca }, /"eve" is not signed by a CA that the server/],
    ['an expired certificate', ca.client('old', expired), /"old" expired on 2/],
    ['a client that trusts another CA', { ...ca.client('bob'), ca: other.ca }, /"S1" is not signed by a CA/, /hung up/],
  ])('%s is refused, with one line on both sides', async (_, tls, reason, onServer = reason) => {
    const { server, lines, logged } = await single({ tls: ca.server('S1') });
    for (let i = 0; i < 3; i++) {
      const refusal = { code: 'refused', definite: true, message: expect.stringMatching(reason) };
      await expect(ask(server.address, tls)).rejects.toMatchObject(refusal);
    }
    expect(await ask(server.address, tls).catch(fieldsOf)).toMatchObject({ isAboutTls: true });
    await logged('tls-refused');
    expect(await ask(server.address, ca.client('alice'))).toBe('S1');
    expect(lines('tls-refused')).toEqual([expect.stringMatching(onServer)]);
    expect(lines('tls-refused')[0]).toContain('from 127.0.0.1:');
  });

  test('TLS against a plain port is refused, with one line on both sides', async () => {
    const { server, logged } = await single({});
    await expect(ask(server.address, ca.client('alice'))).rejects.toThrow('the server does not use TLS');
    await logged('tls-refused', /127\.0\.0\.1.*this server has no TLS/);
  });

  test('an optional certificate may be absent, but not wrong', async () => {
    const { server } = await single({ tls: { ...ca.server('S1'), clientCertificate: 'optional' } });
    expect(await ask(server.address, { ca: Buffer.from(ca.ca) })).toBe('S1');
    await expect(ask(server.address, { ...other.client('eve'), ca: ca.ca })).rejects.toThrow('not signed');
  });

  test('a server must be named by its host or by its id', async () => {
    const { server } = await single({ tls: ca.server('S1', { dnsNames: ['elsewhere.test'] }) });
    await expect(ask(server.address, ca.client('alice'))).rejects.toThrow('does not name the host 127.0.0.1');
    await expect(ask(server.address, ca.client('alice'), 'S2')).rejects.toThrow('or the server S2');
    expect(await ask(server.address, ca.client('alice'), 'S1')).toBe('S1');
  });

  test('a connection that says nothing is not logged and does not delay the stop', async () => {
    const { server, lines } = await single({ tls: ca.server('S1') });
    const socket = connect(Number(server.address.split(':')[1]), '127.0.0.1').on('error', () => {});
    await once(socket, 'connect');
    await ask(server.address, ca.client('alice'));
    await Promise.all([new Promise((resolve) => socket.resume().once('close', resolve)), server.stop()]);
    expect(lines('tls-refused')).toEqual([]);
  });
});

describe('peers', () => {
  test('link with an intermediate, an RSA key and the id in a DNS name', async () => {
    const counters = keep(await Counters.make(2));
    const S1 = await start(counters, 'S1', { tls: ca.server('S1', { dnsNames: ['elsewhere.test'] }) });
    const S2 = await start(counters, 'S2', { tls: new TestCa(ca).server('web', { dnsNames: ['s2'], rsa: true }) });
    await Promise.all([S1.logged('link-up'), S2.logged('link-up')]);
    expect([...S1.lines('tls-untrusted'), ...S2.lines('tls-untrusted')]).toEqual([]);
  });

  test.each<[string, TlsOptions, RegExp]>([
    ["a client's certificate with a server's name", ca.client('S2'), /"S2" is not a server's/],
    ["another server's certificate", ca.server('S3'), /"S3" does not name server "S2"/],
    ['no certificate', { ca: ca.ca }, /no named certificate/],
  ])('%s opens no link', async (_, given, reason) => {
    const counters = keep(await Counters.make(2));
    const S1 = await start(counters, 'S1', { tls: { ...ca.server('S1'), clientCertificate: 'optional' } });
    const refusal = await new Promise<string>((resolve) => {
      const links = new PeerLinks({
        ...{ self: 'S2', cluster: 'test', fingerprint: 'counter', peers: new Map([['S1', S1.server.address]]) },
        codec: { encode: () => new Uint8Array(), decode: () => 0 },
        tls: given,
        // A dial that is given up on a busy machine would be logged as a second refusal.
        limits: { handshakeMs: 3_600_000 },
        report: ({ kind, message }) => {
          if (kind === 'link-refused') resolve(message);
        },
      });
      keep(links).start({ standing: { disk: 1n, incarnation: 1n, recovered: 0, earlier: [] } } as never);
    });
    expect(refusal).toMatch(reason);
    expect(S1.lines('tls-refused')).toEqual([expect.stringMatching(reason)]);
  });

  test("a dialer refuses another server's certificate at its peer's address", async () => {
    const counters = keep(await Counters.make(2));
    const S1 = await start(counters, 'S1', { tls: ca.server('S1') });
    const cluster = { id: 'test', servers: [{ id: 'S3', address: counters.addressOf('S2'), admin: undefined }] };
    await start(counters, 'S3', { cluster, tls: ca.server('S3') });
    await S1.logged('link-refused', /no TLS connection to S2 at .*"S3" does not name server "S2"/);
  });

  test('a peer without TLS and one with it both say so', async () => {
    const counters = keep(await Counters.make(2));
    const [S1, S2] = [await start(counters, 'S1', { tls: ca.server('S1') }), await start(counters, 'S2', {})];
    await Promise.all([S1.logged('link-refused', /does not use TLS/), S2.logged('link-refused', /requires TLS/)]);
    expect([...S1.lines('link-up'), ...S2.lines('link-up')]).toEqual([]);
  });
});

describe('the start', () => {
  const own = ca.server('S1');

  test.each<[string, unknown, string]>([
    ['a key that does not match', { ...own, key: ca.server('S1').key }, 'tls.key: does not belong'],
    ['half a key', { ...own, key: own.key.slice(0, 100) }, 'tls.key: expected a complete private key'],
    ['a key in place of the certificate', { ...own, cert: own.key }, 'tls.cert: expected PEM'],
    ['half a CA', { ...own, ca: own.ca + other.ca.slice(0, 200) }, 'tls.ca: a certificate is damaged'],
    ['an expired certificate', ca.server('S1', expired), '"S1" expired on'],
    ["another server's certificate", ca.server('S2'), 'does not name server "S1"'],
    ["a client's certificate", ca.client('S1'), 'lacks the serverAuth usage'],
    ['no certificate', { ca: own.ca }, 'tls.cert: is missing'],
    ['true', true, 'tls: must be { ca, cert, key }'],
    ['null', null, 'tls: must be { ca, cert, key }'],
    ['a misspelt mode', { ...own, clientCertificate: 'no' }, 'must be required or optional'],
  ])('refuses %s, writes nothing and shows no key', async (_, tls, message) => {
    const counters = keep(await Counters.make(1));
    const error = await counters.start('S1', { tls: tls as never }).catch((error: unknown) => error);
    expect(error).toMatchObject({ code: 'config', message: expect.stringContaining(message) });
    expect(String(error)).not.toContain(own.key.slice(30, 60));
    expect(existsSync(counters.dataOf('S1'))).toBe(false);
  });

  test('warns ahead of expiry', async () => {
    const soon = ca.server('S1', { notBefore: Date.now() - 80 * day, notAfter: Date.now() + 10 * day });
    expect((await single({ tls: soon })).lines('tls-expiring')).toEqual([expect.stringContaining('"S1" expires on')]);
    expect((await single({ tls: own })).lines('tls-expiring')).toEqual([]);
  });

  test('serves the expiry of its certificate and its CA as metrics, and follows a renewal', async () => {
    const counters = keep(await Counters.make(1, { admin: true }));
    const today = Math.floor(Date.now() / day) * day;
    const until = (days: number) => ca.server('S1', { notBefore: today - day, notAfter: today + days * day });
    let current = until(10);
    const { logged } = await start(counters, 'S1', { tls: () => current });
    const expiries = async (): Promise<number[]> => {
      const text = await (await fetch(`http://${counters.cluster.servers[0]!.admin}/metrics`)).text();
      return [...text.matchAll(/^synod_certificate_expiry_timestamp_seconds\S+ (\S+)$/gm)].map(
        ([, at]) => Number(at) * 1000,
      );
    };
    const ofCa = Date.parse(new X509Certificate(ca.ca).validTo);
    expect(await expiries()).toEqual([today + 10 * day, ofCa]);
    current = until(20);
    await logged('tls-reloaded');
    expect(await expiries()).toEqual([today + 20 * day, ofCa]);
  });

  test('warns of listening beyond loopback without TLS', async () => {
    expect((await single({ listen: '0.0.0.0:0' })).lines('tls-off')).toHaveLength(1);
    expect((await single({ listen: '0.0.0.0:0', tls: own })).lines('tls-off')).toEqual([]);
    expect((await single({ listen: 'localhost:0' })).lines('tls-off')).toEqual([]);
  });
});

test('files behind a swapped link are reloaded for listening and dialling, and broken ones are not', async () => {
  const counters = keep(await Counters.make(2));
  let version = 0;
  const publish = (files: TestCertificates) => {
    const folder = join(counters.directory, `v${++version}`);
    mkdirSync(folder);
    for (const name of ['ca', 'cert', 'key'] as const) writeFileSync(join(folder, `S1.${name}`), files[name]);
    symlinkSync(folder, `${folder}.link`);
    renameSync(`${folder}.link`, join(counters.directory, 'certs'));
  };
  publish(ca.server('S1'));
  const tls = { ca: 'certs/S1.ca', cert: 'certs/{id}.cert', key: 'certs/{id}.key' };
  const written = { cluster: 'test', servers: counters.cluster.servers, tls };
  const S1 = await start(counters, 'S1', { cluster: checkCluster(written, join(counters.directory, 'cluster.yaml')) });
  await start(counters, 'S2', { tls: other.server('S2') });
  let current = ca.client('alice');
  const client = () => current;

  const next = other.server('S1');
  publish({ ...next, cert: next.cert.slice(0, 300) });
  await S1.logged('tls-reload-failed', /tls.cert: a certificate is damaged/);
  expect(await ask(S1.server.address, client)).toBe('S1');
  expect(S1.lines('link-up')).toEqual([]);

  publish(next);
  await S1.logged('link-up');
  await expect(ask(S1.server.address, client)).rejects.toMatchObject({ code: 'unavailable' });
  current = other.client('alice');
  expect(await ask(S1.server.address, client)).toBe('S1');
  expect([S1.lines('tls-reload-failed').length, S1.lines('tls-reloaded').length]).toEqual([1, 1]);
}, 60_000);
