import { generateKeyPairSync, X509Certificate, type KeyObject } from 'node:crypto';
import { once } from 'node:events';
import { connect, TLSSocket } from 'node:tls';
import type { ServerUnaryCall } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { Role } from '../access/authoriser.js';
import { Connection } from '../connection/connection.js';
import { callerOf } from '../host/caller.js';
import { GrpcHost } from '../host/grpc-host.js';
import { cleanup } from '../testing/cleanup.js';
import { writeCertificate, type CertificateContent } from '../testing/write-certificate.js';
import { fieldsOf, guardCertificate } from './certificate-fields.js';
import { namesServer } from './certificate.js';
import { RefusalLog } from './refusal-log.js';
import { ServerTls, type ServerCertificates } from './server-tls.js';
import type { TlsOptions } from './tls-source.js';

const keep = cleanup(afterEach);
const day = 86_400_000;
const future = { notBefore: Date.UTC(2049, 0, 1), notAfter: Date.UTC(2049, 6, 1) };
const expired = { notBefore: Date.now() - 2 * day, notAfter: Date.now() - day };
const ec = (namedCurve = 'P-256'): { publicKey: KeyObject; privateKey: KeyObject } =>
  generateKeyPairSync('ec', { namedCurve });

let authorities = 0;
function authority(content: Partial<CertificateContent> = {}, keys = ec(), parent?: Issuer): Issuer {
  const self = { subject: { CN: `CA ${++authorities}` }, privateKey: keys.privateKey };
  const own = writeCertificate({ ...self, isCa: true, ...content }, keys.publicKey, parent ?? self);
  return { ...self, ca: parent?.ca ?? own, chain: parent ? own + parent.chain : '' };
}
type Issuer = Parameters<typeof writeCertificate>[2] & { ca: string; chain: string };

const root = authority();
function issue(content: Partial<CertificateContent>, issuer = root, keys = ec()) {
  const cert = writeCertificate({ subject: {}, ...content }, keys.publicKey, issuer) + issuer.chain;
  return { ca: issuer.ca, cert, key: keys.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() };
}
const S1 = { subject: { CN: 'S1' }, usages: ['serverAuth', 'clientAuth'], altNames: [['IP', '127.0.0.1']] } as const;
const ops = { subject: { CN: 'ops' }, usages: ['clientAuth'] } as const;

const same = (bytes: Buffer) => bytes;
const codec = { requestSerialize: same, requestDeserialize: same, responseSerialize: same, responseDeserialize: same };
const methodAt = (path: string) => ({ path, requestStream: false, responseStream: false, ...codec });
const methods = { admin: methodAt('/test.Test/Admin'), peer: methodAt('/synod.peer.v1.PeerService/Link') };
const admin: Role = { type: 'admin' };
const roles = new Map<string | undefined, Role>([
  ['ops', admin],
  ['spiffe://example.org/a,b', admin],
  ['alice', { type: 'client', allows: () => true }],
]);

/** Serves as S1, in a cluster with the servers S2 and R:3. A call returns the name under which it was audited. */
async function serve(first: ServerCertificates) {
  let files = first;
  let audited = '';
  const log: string[] = [];
  const report = (_: string, kind: string, message: string) => log.push(`${kind}: ${message}`);
  const tls = keep(new ServerTls(() => files, 'S1', report));
  const handle = (call: ServerUnaryCall<Buffer, Buffer>, reply: (error: null, response: Buffer) => void) => {
    expect(call.getAuthContext().sslPeerCertificate?.raw).toBeDefined();
    reply(null, Buffer.from(audited || `peer ${callerOf(call).serverNames?.join()}`));
  };
  const host = await GrpcHost.listen({
    address: '127.0.0.1:0',
    services: [{ name: 'test', definition: methods, implementation: { admin: handle, peer: handle } }],
    tls,
    refusals: new RefusalLog(report),
    access: {
      roleOf: (holder) =>
        roles.get(holder.name) ?? (['S2', 'R:3'].some((id) => namesServer(holder, id)) ? { type: 'peer' } : undefined),
      audit: { denied: (_, message) => log.push(message), adminCall: ({ name }) => (audited = name!) },
    },
  });
  keep({ close: () => host.close(0) });
  return {
    log,
    port: host.port,
    async call(client: TlsOptions, method: keyof typeof methods = 'admin') {
      const connection = new Connection(host.address, { tls: client });
      return connection
        .unary(methods[method], Buffer.alloc(0), { readOnly: true, timeoutMs: 100_000 })
        .then(String, (error: Error) => error.message)
        .finally(() => connection.close());
    },
    /** Returns what is logged about the new files. */
    async reload(next: ServerCertificates) {
      log.length = 0;
      files = next;
      await tls.poll();
      await tls.poll();
      return log.filter((line) => line.startsWith('tls-reload'));
    },
  };
}
const reloaded = [expect.stringMatching(/^tls-reloaded/)];

// These crash only newer versions of Node, so every test here also proves that they are not called.
beforeEach(() => {
  const spies = [
    jest.spyOn(TLSSocket.prototype, 'getPeerCertificate'),
    jest.spyOn(TLSSocket.prototype, 'getCertificate'),
    jest.spyOn(X509Certificate.prototype, 'toLegacyObject'),
  ];
  keep({
    close() {
      const calls = spies.map((spy) => spy.mock.calls.length);
      jest.restoreAllMocks();
      expect(calls).toEqual([0, 0, 0]);
    },
  });
});

describe.each(['brainpoolP256r1', 'secp256k1'])('a key on the curve %s', (curve) => {
  test('in a CA works for servers and clients, and in the warning of its expiry', async () => {
    const ca = authority({ notBefore: Date.now() - 80 * day, notAfter: Date.now() + day }, ec(curve));
    const server = await serve(issue(S1, ca));
    expect(await server.call(issue(ops, ca))).toBe('ops');
    expect(server.log).toEqual([expect.stringMatching(/^tls-expiring: the certificate of "CA/)]);
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)("in a stranger's certificate leaves a server running: %s", async (tls) => {
    const server = await serve(issue(S1));
    const stranger = { ...issue(ops, authority(), ec(curve)), ca: root.ca, ecdhCurve: `P-256:${curve}` };
    const socket = connect({ host: '127.0.0.1', port: server.port, maxVersion: tls, ...stranger });
    guardCertificate(socket);
    keep({ close: () => socket.destroy() });
    await once(socket, 'data').catch(() => {});
    expect(await server.call(issue(ops))).toBe('ops');
    expect(server.log).toEqual([expect.stringMatching(/^tls-refused/)]);
  });

  test("in a server's new certificate is taken only if this OpenSSL can use it", async () => {
    const server = await serve(issue(S1));
    const lines = await server.reload(issue(S1, root, ec(curve)));
    expect(lines).toEqual([expect.stringMatching(/^tls-reloaded|a TLS handshake with it fails/)]);
    expect(await server.call(issue(ops))).toBe('ops');
  });
});

describe('a server and its client work with', () => {
  type Issue = (content: CertificateContent) => ServerCertificates;
  const edited =
    (edit: (pem: string) => string): Issue =>
    (content) => {
      const { ca, cert, key } = issue(content, authority({}, ec(), root));
      return { ca: edit(authority().ca) + edit(ca), cert: edit(cert), key: edit(key) };
    };
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const encoded =
    (keys: ReturnType<typeof ec>, type: 'pkcs1' | 'sec1', before = ''): Issue =>
    (content) => ({
      ...issue(content, root, keys),
      key: before + keys.privateKey.export({ type, format: 'pem' }).toString(),
    });
  const parameters = '-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n';

  test.each<[string, Issue]>([
    ['no extended key usage', (content) => issue({ ...content, usages: undefined })],
    ['anyExtendedKeyUsage beside the others', (content) => issue({ ...content, usages: ['any', ...content.usages!] })],
    [
      'an empty subject',
      ({ subject, usages }) => issue({ usages, altNames: [['DNS', String(subject.CN)], ...S1.altNames] }),
    ],
    ['an end in the year 9999', (content) => issue({ ...content, notAfter: Date.UTC(9999, 11, 31, 23, 59, 59) })],
    ['two intermediates', (content) => issue(content, authority({}, ec(), authority({}, ec(), root)))],
    ['Ed25519', (content) => issue(content, root, generateKeyPairSync('ed25519'))],
    ['P-384', (content) => issue(content, root, ec('P-384'))],
    ['an RSA key in PKCS #1', encoded(rsa, 'pkcs1')],
    ['an EC key in SEC 1, after its parameters', encoded(ec(), 'sec1', parameters)],
    ['CRLF', edited((pem) => pem.replaceAll('\n', '\r\n'))],
    ['a byte order mark', edited((pem) => `\uFEFF${pem}`)],
    ['indentation', edited((pem) => pem.replace(/^/gm, '  '))],
    ['comments', edited((pem) => `# NOT ENCRYPTED, from -----BEGIN CERTIFICATE----- on\n${pem}the end\n`)],
    ['files that were joined without a newline', edited((pem) => pem.replaceAll(/(END [A-Z ]+-----)\n/g, '$1'))],
    [
      'the label TRUSTED CERTIFICATE',
      (content) => ({ ...issue(content), ca: root.ca.replaceAll(' CERT', ' TRUSTED CERT') }),
    ],
    [
      'a damaged CRL before the root',
      (content) => ({ ...issue(content), ca: `-----BEGIN X509 CRL-----\n!\n${root.ca}` }),
    ],
    ['an expired root beside the right one', (content) => ({ ...issue(content), ca: authority(expired).ca + root.ca })],
    [
      'the key and the certificate in one file',
      (content) => {
        const { ca, cert, key } = issue(content);
        return { ca, cert: key + cert, key: cert + key };
      },
    ],
  ])('%s, at the start and after a reload', async (_, make) => {
    const server = await serve(make(S1));
    expect(await server.call(make(ops))).toBe('ops');
    expect(server.log).toEqual([]);
    expect(await server.reload(make(S1))).toEqual(reloaded);
    expect(await server.call(make(ops))).toBe('ops');
  });
});

describe('files that OpenSSL refuses', () => {
  test.each<[string, ServerCertificates, string]>([
    ['no clientAuth', issue({ ...S1, usages: ['serverAuth'] }), 'lacks a key usage'],
    ['an intermediate for servers only', issue(S1, authority({ usages: ['serverAuth'] }, ec(), root)), 'key usage'],
    ['an intermediate for clients only', issue(S1, authority({ usages: ['clientAuth'] }, ec(), root)), 'key usage'],
    ['an issuer that is no CA', issue(S1, authority({ isCa: false }, ec(), root)), 'tls.cert: the certificate of "S1"'],
    ['an expired intermediate', issue(S1, authority(expired, ec(), root)), 'an issuer whose certificate is expired'],
    ['an expired root', issue(S1, authority(expired)), 'an issuer whose certificate is expired'],
    ['a root of the future', issue(S1, authority(future)), 'is not valid before 2049-01-01'],
    ['a certificate of the future', issue({ ...S1, ...future }), "this host's clock is probably behind"],
    ['an expired certificate', issue({ ...S1, ...expired }), 'Z; issue a new one'],
    ['a curve that TLS 1.3 lacks', issue(S1, root, ec('secp224r1')), 'a TLS handshake with it fails'],
  ])('stop a start, and leave the previous ones in use: %s', async (_, files, reason) => {
    await expect(serve(files)).rejects.toMatchObject({ code: 'config', message: expect.stringContaining(reason) });
    const server = await serve(issue(S1));
    expect(await server.reload(files)).toEqual([expect.stringMatching(`^tls-reload-failed: .*${reason}`)]);
    expect(await server.call(issue(ops))).toBe('ops');
  });

  test('the refusal of a client gives the date from which its CA is valid', async () => {
    const early = authority(future);
    const server = await serve({ ...issue(S1), ca: early.ca + root.ca });
    expect(await server.call({ ...issue(ops, early), ca: root.ca })).toContain('is not valid before 2049-01-01');
  });

  test('a root whose first line is commented out is not trusted', async () => {
    const former = authority();
    const server = await serve({ ...issue(S1), ca: `#${former.ca}${root.ca}` });
    expect(await server.call({ ...issue(ops, former), ca: root.ca })).toContain('is not signed by a CA');
  });
});

describe('an intermediate that was renewed with the same key', () => {
  const keys = ec();
  const copyUntil = (notAfter: number) =>
    authority({ subject: { CN: 'issuing' }, notBefore: Date.now() - 400 * day, notAfter }, keys, root);
  const issuedBy = (copy: Issuer) => issue(S1, { ...copy, subject: { CN: 'issuing' } });
  const old = copyUntil(Date.now() + 2 * day);
  const dead = copyUntil(Date.now() - day);
  const renewed = copyUntil(Date.now() + 365 * day);
  const alarmsOf = async (files: ServerCertificates) => {
    const server = await serve(files);
    expect(await server.call(issue(ops))).toBe('ops');
    const log = [...server.log, ...(await server.reload(files))];
    return log.filter((line) => line.startsWith('tls-expir'));
  };

  test('is announced to expire if `ca` has only its old copy, which OpenSSL prefers to that in `cert`', async () => {
    const alarms = await alarmsOf({ ...issuedBy(renewed), ca: root.ca + old.chain });
    expect(alarms).toEqual([expect.stringMatching(/^tls-expiring: .*"issuing"/)]);
    await expect(serve({ ...issuedBy(renewed), ca: root.ca + dead.chain })).rejects.toThrow('"issuing" expired');
  });

  test('raises no alarm for an expired or unused copy beside the renewed one in `ca`', async () => {
    expect(await alarmsOf({ ...issuedBy(renewed), ca: root.ca + dead.chain + renewed.chain })).toEqual([]);
    expect(await alarmsOf({ ...issuedBy(old), ca: root.ca + renewed.chain })).toEqual([]);
  });
});

describe('a CA', () => {
  const next = authority();

  test('is replaced in three steps, and not without the first', async () => {
    const [old, renewed, both] = [issue(S1), issue(S1, next), root.ca + next.ca];
    const server = await serve(old);
    expect(await server.reload({ ...renewed, ca: root.ca })).toEqual([expect.stringContaining('not lead to a root')]);
    for (const files of [{ ...old, ca: both }, { ...renewed, ca: both }, renewed]) {
      expect(await server.reload(files)).toEqual(reloaded);
      expect(await server.call({ ...issue(ops, next), ca: both })).toBe('ops');
    }
  });

  test('is replaced in the same steps after it has expired', async () => {
    const dead = authority(expired);
    const old = issue(S1, dead);
    let files = old;
    const log: string[] = [];
    const tls = keep(
      new ServerTls(
        () => files,
        'S1',
        (_, kind) => log.push(kind),
      ),
    );
    await expect(tls.verified).rejects.toThrow('expired');
    for (files of [{ ...old, ca: dead.ca + next.ca }, issue(S1, next)]) {
      await tls.poll();
      expect(tls.current().pem).toEqual(files);
    }
    expect(log).not.toContain('tls-reload-failed');
  });

  test("of the clients may differ from the server's own, with a warning", async () => {
    const server = await serve({ ...issue(S1), ca: next.ca });
    expect(server.log).toEqual([expect.stringMatching(/^tls-untrusted/)]);
    expect(await server.reload({ ...issue(S1), ca: next.ca })).toEqual(reloaded);
    expect(await server.call({ ...issue(ops, next), ca: root.ca })).toBe('ops');
  });
});

describe('names', () => {
  const dns = (...names: string[]) => names.map((name) => ['DNS', name] as const);
  const uri = (name: string) => [['URI', name] as const];
  const client = (content: Partial<CertificateContent>) => issue({ usages: ['clientAuth'], ...content });
  const spiffe = 'spiffe://example.org/a,b';

  test.each<[string, Partial<CertificateContent>, string]>([
    ['its DNS name', { subject: { O: 'example' }, altNames: dns('ops') }, 'ops'],
    ['the name that has a role', { altNames: [...dns('other'), ...uri(spiffe)] }, spiffe],
    ['the URI of a SPIFFE identity', { usages: S1.usages, altNames: uri(spiffe) }, spiffe],
    ['its DNS name, beside several common names', { subject: { CN: ['a', 'b'] }, altNames: dns('ops') }, 'ops'],
    ['its common name, whatever else it has', { ...ops, altNames: dns('alice') }, 'ops'],
  ])('a client gets the rights of %s, and is audited under it', async (_, content, name) => {
    expect(await (await serve(issue(S1))).call(client(content))).toBe(name);
  });

  test.each<[string, Partial<CertificateContent>, RegExp]>([
    ['a DNS name beside a common name', { subject: { CN: 'bob' }, altNames: dns('ops') }, /"bob".*does not name it/],
    ["a server's second DNS name", { usages: S1.usages, altNames: dns('web', 'ops') }, /"web".*does not name it$/],
    ['names with different roles', { altNames: dns('ops', 'alice') }, /"ops".*also names "alice"/],
    ['one of several common names', { subject: { CN: ['ops', 'bob'] } }, /has no name.*needs a single common name/],
    ['no name', { subject: { O: 'ops' } }, /^a caller whose certificate has no name/],
    ['a line break in the subject', { subject: { O: 'x\nCN=ops' } }, /has no name/],
    ['a plus sign in the subject', { subject: { O: 'x + CN=ops' } }, /has no name/],
    ['a comma in a DNS name', { altNames: dns('x, DNS:ops') }, /has no name/],
    ['a URI without a scheme', { altNames: uri('ops') }, /has no name/],
    ['a URI given as a DNS name', { altNames: dns(spiffe) }, /has no name/],
    ['a wildcard', { altNames: dns('*') }, /"\*".*does not name it/],
  ])('%s gives no rights, and the denial and the audit log say why', async (_, content, reason) => {
    const server = await serve(issue(S1));
    expect(await server.call(client(content))).toMatch(reason);
    expect(server.log).toEqual([expect.stringMatching(reason)]);
  });

  test.each<[string, Partial<CertificateContent>, RegExp]>([
    ['a DNS name without an extended key usage', { usages: undefined, altNames: dns('web', 's2') }, /^peer web,s2$/],
    ["a client's DNS name", { altNames: dns('S2') }, /lacks the serverAuth usage/],
    ['anyExtendedKeyUsage', { usages: ['any', 'clientAuth'], altNames: dns('S2') }, /lacks the serverAuth usage/],
    ['a URI that is spelt like an id', { usages: S1.usages, altNames: uri('R:3') }, /not a server of this cluster/],
  ])("only a server's certificate makes a peer: %s", async (_, content, result) => {
    expect(await (await serve(issue(S1))).call(client(content), 'peer')).toMatch(result);
  });

  test.each(['#"é, x', ' a + b ', 'a\\0Ab', 'a\nb\0', 'a=b;<c>\\', '名前😀'])(
    'the common name %j is read as it is',
    (CN) => {
      const { cert } = issue({ subject: { CN, OU: [CN, 'b'] } });
      expect(fieldsOf(new X509Certificate(cert)).subject).toEqual({ CN, OU: [CN, 'b'] });
    },
  );
});
