import { readdirSync } from 'node:fs';
import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { SynodError } from '@synod/kernel';
import { Connection } from '../connection/connection.js';
import { GrpcHost } from '../host/grpc-host.js';
import { fail } from '../host/handlers.js';
import { TestCa } from '../testing/test-ca.js';
import { ServerTls } from '../tls/server-tls.js';
import type { Role } from './authoriser.js';
import { methodRules, ruleOf } from './method-rules.js';

const bytes = (message: Buffer) => message;
const codec = {
  requestSerialize: bytes,
  requestDeserialize: bytes,
  responseSerialize: bytes,
  responseDeserialize: bytes,
};
const unlisted = '/synod.admin.v1.AdminService/AddedLater';
const builtIn = [
  '/grpc.health.v1.Health/Check',
  '/grpc.health.v1.Health/List',
  '/grpc.health.v1.Health/Watch',
  '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
  '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo',
];
const roles = new Map<string | undefined, Role>([
  ['ops', { type: 'admin' }],
  ['S2', { type: 'peer' }],
  ['alice', { type: 'client', allows: () => true }],
]);
const ca = new TestCa();
const tls = new ServerTls({ ...ca.server('S1'), clientCertificate: 'optional' }, 'S1', () => {});
const paths = [unlisted];
const [reached, logged]: [string[], string[]] = [[], []];
let host: GrpcHost;

beforeAll(async () => {
  const folder = new URL('../gen/', import.meta.url);
  for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
    /^(synod|etcdserverpb|v3lockpb|v3electionpb)\b.*\.ts$/.test(name),
  )) {
    const generated = (await import(`../gen/${file}`)) as Record<string, ServiceDefinition>;
    for (const [name, definition] of Object.entries(generated)) {
      if (/^\w+Service$/.test(name) && !('encode' in definition))
        paths.push(...Object.values(definition).map(({ path }) => path));
    }
  }
  const methodAt = (path: string): MethodDefinition<Buffer, Buffer> => {
    return { path, requestStream: false, responseStream: true, ...codec };
  };
  const handlerAt = (path: string) => (call: Parameters<typeof fail>[0]) => {
    reached.push(path);
    fail(call, new Error('reached'));
  };
  const definition = Object.fromEntries(paths.map((path) => [path, methodAt(path)]));
  const implementation = Object.fromEntries(paths.map((path) => [path, handlerAt(path)]));
  host = await GrpcHost.listen({
    address: '127.0.0.1:0',
    services: [{ name: 'all', definition, implementation }],
    tls,
    access: {
      roleOf: ({ name }) => roles.get(name),
      audit: { denied() {}, adminCall: (_, method) => logged.push(method) },
    },
  });
});
afterAll(async () => {
  await host.close(0);
  tls.close();
});

test('the table lists only methods that are served', () => {
  expect([...paths, ...builtIn]).toEqual(expect.arrayContaining([...methodRules.keys()]));
});

test.each([
  ['an admin', ca.client('ops'), ['known', 'client', 'inspect', 'admin']],
  ['a client', ca.client('alice'), ['known', 'client']],
  ['a server', ca.server('S2'), ['known', 'peer']],
  ['an unknown name', ca.client('mallory'), []],
  ['a caller without a certificate', { ca: ca.client('nobody').ca }, []],
])('of all served methods, %s reaches only those of its role', async (_, certificate, rules: string[]) => {
  reached.length = logged.length = 0;
  const connection = new Connection(host.address, { tls: certificate });
  const allowed: string[] = [];
  try {
    for (const path of [...paths, ...builtIn]) {
      const pages = connection.pages({ path, ...codec }, Buffer.alloc(0), {})[Symbol.asyncIterator]();
      const code = await pages.next().then(
        () => pages.return(undefined),
        (error: SynodError) => error.code,
      );
      if (code !== 'permission_denied') allowed.push(path);
    }
  } finally {
    connection.close();
  }
  const isAllowed = (path: string) => rules.includes(ruleOf(path));
  expect(allowed).toEqual([...paths, ...builtIn].filter(isAllowed));
  expect(reached).toEqual(paths.filter(isAllowed));
  const isAdmin = rules.includes('admin');
  expect([reached.includes(unlisted), logged.includes('AdminService/AddedLater')]).toEqual([isAdmin, isAdmin]);
});
