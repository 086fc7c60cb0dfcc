import { EventEmitter } from 'node:events';
import { Metadata, status } from '@grpc/grpc-js';
import { expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import type { Rights } from '@synod/rpc/server';
import { restrict } from '@synod/rpc/testing';
import { startCluster } from '../../test/cluster.js';
import { keysOf, putOf, rangeOf, txnOf } from '../protocol/requests.js';
import { pb } from '../protocol/protocol.js';
import { batchedMethods, wireOf } from '../protocol/wire.js';
import { EtcdServices } from './etcd-services.js';

/** The client may write below `own/`, and also read below `shared/`. */
const rights: Rights = {
  allows: (right, subject) => subject.startsWith('own/') || (right === 'read' && subject.startsWith('shared/')),
  demand(right, subject) {
    if (!this.allows(right, subject)) throw new SynodError('permission_denied', subject);
  },
};

/** Calls a service's handler as that client. */
async function setUp() {
  const { a } = await startCluster();
  const etcd = new EtcdServices(a.node, 'http');
  const handlers = Object.assign({}, ...etcd.services.map(({ implementation }) => implementation)) as Record<
    string,
    (call: object, respond?: (error: { code: status } | null) => void) => void
  >;
  const callOf = <T extends object>(call: T) => {
    restrict(call, rights);
    return Object.assign(call, { metadata: new Metadata() });
  };
  const codeOf = (method: string, request: object) =>
    new Promise((resolve) =>
      handlers[method]!(callOf({ request, once() {} }), (error) => resolve(error?.code ?? status.OK)),
    );
  return { a, handlers, callOf, codeOf };
}

const nested = (value: pb.TxnRequest) => ({ ...txnOf({}), success: [{ request: { $case: 'requestTxn', value } }] });
const write = (key: string, lease?: bigint) => [{ put: key, value: '', lease }];

test('a request needs the right for each key that it may read or write', async () => {
  const { codeOf } = await setUp();
  const requests: [method: string, of: (key: string) => object, allowed: string, denied: string][] = [
    ['range', (key) => rangeOf(keysOf(key)), 'shared/a', 'secret'],
    ['put', (key) => putOf(key, '', undefined), 'own/a', 'shared/a'],
    ['deleteRange', (key) => keysOf(key), 'own/a', 'shared/a'],
    ['txn', (key) => txnOf({ if: [{ key, value: 'guess' }] }), 'shared/a', 'secret'],
    ['txn', (key) => txnOf({ then: write(key) }), 'own/a', 'shared/a'],
    ['txn', (key) => txnOf({ else: [{ delete: key }] }), 'own/a', 'shared/a'],
    ['txn', (key) => nested(txnOf({ then: write(key) })), 'own/a', 'shared/a'],
  ];
  for (const [method, of, ...keys] of requests) {
    const codes = await Promise.all(keys.map((key) => codeOf(method, of(key))));
    expect([method, ...codes]).toEqual([method, status.OK, status.PERMISSION_DENIED]);
  }
});

test('a request that names a lease needs the right for the keys of that lease', async () => {
  const { a, codeOf } = await setUp();
  const leaseOf = async (key: string) => {
    await a.put(key, '', { ttl: 600 });
    return (await a.get(key))!.lease!;
  };
  const [own, shared, secret] = [await leaseOf('own/a'), await leaseOf('shared/a'), await leaseOf('secret')];
  const requests: [method: string, of: (lease: bigint) => object, allowed: bigint, denied: bigint][] = [
    ['leaseTimeToLive', (ID) => ({ ID, keys: true }), shared, secret],
    ['put', (lease) => putOf('own/b', '', lease), own, shared],
    ['txn', (lease) => txnOf({ then: write('own/b', lease) }), own, shared],
    ['leaseRevoke', (ID) => ({ ID }), own, shared],
  ];
  for (const [method, of, ...leases] of requests) {
    const codes = await Promise.all(leases.map((lease) => codeOf(method, of(lease))));
    expect([method, ...codes]).toEqual([method, status.OK, status.PERMISSION_DENIED]);
  }
});

test('an increment needs the rights of its own caller, also while it could share a write', async () => {
  const { a, handlers, callOf } = await setUp();
  const increment = (key: string) =>
    new Promise<pb.BatchResponse>((resolve) => {
      const call = callOf(Object.assign(new EventEmitter(), { write: resolve }));
      const request = wireOf('increment').requestSerialize({ key: Buffer.from(key), by: 1, ttl: 60 });
      const calls = [{ id: 1, method: batchedMethods.indexOf('increment'), request }];
      handlers['batch']!(call);
      call.emit('data', pb.BatchService.batch.requestSerialize({ calls }));
    }).then(({ answers }) => answers[0]!.code);
  const results = await Promise.all([a.increment('shared/n'), ...['own/n', 'shared/n', 'secret'].map(increment)]);
  expect(results).toEqual([1, status.OK, status.PERMISSION_DENIED, status.PERMISSION_DENIED]);
  expect((await a.list('')).map(({ key, value }) => `${key}=${value}`)).toEqual(['own/n=1', 'shared/n=1']);
});

test('a watch needs the right to read its keys', async () => {
  const { handlers, callOf } = await setUp();
  const responses: pb.WatchResponse[] = [];
  const call = callOf(Object.assign(new EventEmitter(), { write: (each: pb.WatchResponse) => responses.push(each) }));
  handlers['watch']!(call);
  for (const key of ['shared/a', 'secret']) {
    call.emit('data', { requestUnion: { $case: 'createRequest', value: pb.WatchCreateRequest.create(keysOf(key)) } });
  }
  expect(responses).toMatchObject([{ canceled: false }, { cancelReason: expect.stringContaining('PermissionDenied') }]);
});

test('a contender needs the right to write below the name, and an observer the right to read there', async () => {
  const { a, handlers, callOf, codeOf } = await setUp();
  const value = Buffer.from('v');
  const rev = BigInt((await a.transaction({ then: [...write('own/e/1'), ...write('shared/e/1')] })).revision);
  const named = (name: Buffer) => ({ name, lease: 0n, value });
  const leading = (key: Buffer) => ({ key, leader: { key, rev, lease: 0n }, value });
  const requests: [method: string, of: (name: Buffer) => object, allowed: string, denied: string][] = [
    ['lock', named, 'own/l', 'shared/l'],
    ['campaign', named, 'own/c', 'shared/c'],
    ['leader', named, 'shared/e', 'secret'],
    ['proclaim', leading, 'own/e/1', 'shared/e/1'],
    ['resign', leading, 'own/e/1', 'shared/e/1'],
    ['unlock', leading, 'own/e/1', 'shared/e/1'],
  ];
  for (const [method, of, ...names] of requests) {
    const codes = await Promise.all(names.map((name) => codeOf(method, of(Buffer.from(name)))));
    expect([method, ...codes]).toEqual([method, status.OK, status.PERMISSION_DENIED]);
  }
  expect(a.node.machine.state.leases.size).toBe(2);
  const observe = (name: string) =>
    new Promise((resolve) => {
      const call = Object.assign(new EventEmitter(), { request: named(Buffer.from(name)), write: resolve });
      handlers['observe']!(callOf(call.on('error', resolve)));
    });
  expect(await observe('shared/e')).toHaveProperty('kv');
  expect(await observe('secret')).toMatchObject({ code: status.PERMISSION_DENIED });
});

test('a contender needs the right for its name, and for the other keys of its lease', async () => {
  const { a, codeOf } = await setUp();
  await a.put('secret', '', { ttl: 600 });
  const { lease } = (await a.get('secret'))!;
  expect(await codeOf('lock', { name: Buffer.from('shared/l'), lease: 0n })).toBe(status.PERMISSION_DENIED);
  expect(await codeOf('lock', { name: Buffer.from('own/l'), lease })).toBe(status.PERMISSION_DENIED);
  expect(await a.list('own/')).toEqual([]);
  expect(await codeOf('lock', { name: Buffer.from('own/l'), lease: 0n })).toBe(status.OK);
});
