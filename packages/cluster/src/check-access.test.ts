import { expect, test } from '@jest/globals';
import { fingerprint, readCluster, writeCluster } from './index.js';

const plain = 'cluster: bank\nservers: [{ id: S1, address: 127.0.0.1:7001 }]\n';
const secure = `${plain}tls: { ca: ca.pem, cert: S1.pem, key: S1.key }\n`;
const read = (text: string) => readCluster(text, { file: 'cluster.yaml' });

test('an access section is read and written as it is, and is no part of the fingerprint', () => {
  const cluster = read(
    `${secure}access: { admins: [ops], clients: { alice: { debit: [S1], tokens: { read: [007] } } } }`,
  );
  expect(cluster.access).toEqual({ admins: ['ops'], clients: { alice: { debit: ['S1'], tokens: { read: ['007'] } } } });
  expect(read(writeCluster(cluster)).access).toEqual(cluster.access);
  expect(fingerprint(cluster)).toBe(fingerprint(read(plain)));
});

test('clients and admins may be named by a URI or a long DNS name', () => {
  const [uri, dns] = ['spiffe://example.org/ns/default/sa/alice', `${'a'.repeat(60)}.default.svc.cluster.local`];
  for (const [admin, client] of [
    [uri, dns],
    [dns, uri],
  ] as const) {
    const { access } = read(`${secure}access: { admins: ['${admin}'], clients: { '${client}': {} } }`);
    expect(access).toEqual({ admins: [admin], clients: { [client]: {} } });
  }
});

test('a key rule may name keys below token/, which are ordinary keys of the key-value store', () => {
  const { access } = read(`${secure}access: { clients: { a: { read: [token/1], write: ['token/a/*'] } } }`);
  expect(access?.clients).toEqual({ a: { read: ['token/1'], write: ['token/a/*'] } });
});

test('an access section needs tls', () => {
  expect(() => read(`${plain}access: { admins: [ops] }`)).toThrow('cluster.yaml: access: needs tls');
});

test.each([
  ['', 'access: is not a mapping: known keys are admins, peers, clients'],
  ['{ admins: ops }', 'access.admins: is not a list, for example [ops]'],
  ['{ admins: [S1] }', 'access.admins[0]: "S1" is a server already: a name has one role'],
  ['{ peers: [a], clients: { a: {} } }', 'access.clients.a: "a" is a server already'],
  ['{ admins: [a], clients: { a: {} } }', 'access.clients.a: "a" is an admin already'],
  ['{ admins: [a/b] }', '"a/b" is not a name or a URI'],
  ['{ peers: ["spiffe://a/b"] }', 'is not a name'],
  ['{ clients: [a] }', 'access.clients: is not a mapping, for example'],
  ['{ clients: { "*": {} } }', '"*" is not a name, for example alice'],
  ['{ clients: { a: { debits: [S1] } } }', 'access.clients.a: unknown key "debits"'],
  ['{ clients: { a: { read: ["a*b"] } } }', 'access.clients.a.read[0]: "a*b" is not a key, or a prefix followed by *'],
])('access: %s is refused', (section, message) => {
  expect(() => read(`${secure}access: ${section}`)).toThrow(message);
});
