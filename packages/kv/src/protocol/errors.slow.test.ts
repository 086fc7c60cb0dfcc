// What a client makes of each error of etcd. A relay gives the error, before or after it has passed the request on.
import { status } from '@grpc/grpc-js';
import { expect, test } from '@jest/globals';
import { failure, type Quirks } from '../../test/relay.js';
import { relayedStore, startServedStore } from '../../test/relayed-store.js';
import { errorNames, rowOf } from './error-table.js';
import { EtcdError, isTransient } from './errors.js';
import { openKv } from '../index.js';

const { opened, connect } = relayedStore();
const { CANCELLED, DATA_LOSS, DEADLINE_EXCEEDED, FAILED_PRECONDITION, INVALID_ARGUMENT } = status;
const { PERMISSION_DENIED, RESOURCE_EXHAUSTED, UNAUTHENTICATED, UNAVAILABLE, UNKNOWN } = status;

function refusing(code: status, details: string): Quirks {
  return {
    answer: () => Promise.reject(failure(code, details)),
    refuseStream: () => failure(code, details),
  };
}

function failingAfterwards(code: status, details: string): Quirks {
  return { answer: (_, forward) => forward().then(() => Promise.reject(failure(code, details))) };
}

test.each([
  [RESOURCE_EXHAUSTED, 'mvcc: database space exceeded'],
  [UNAVAILABLE, 'request timed out'],
  [UNAVAILABLE, 'request timed out, possibly due to previous leader failure'],
  [UNAVAILABLE, 'request timed out, possibly due to connection lost'],
  [UNAVAILABLE, 'leader changed'],
  [UNAVAILABLE, 'server stopped'],
  [CANCELLED, 'request canceled'],
  [DEADLINE_EXCEEDED, 'context deadline exceeded'],
  [UNKNOWN, 'an error of a later release'],
])('a write that fails with status %i and "%s" has an unknown outcome, and is not repeated', async (code, text) => {
  const { kv, direct } = await connect([failingAfterwards(code, `etcdserver: ${text}`), {}]);
  const message = expect.stringMatching(/; the outcome is unknown$/);
  await expect(kv.put(text, '')).rejects.toMatchObject({ definite: false, message });
  expect((await direct.get(text))?.version).toBe(1);
});

test.each([
  [FAILED_PRECONDITION, 'rpc not supported for learner'],
  // Up to 3.5, etcd has this status for it.
  [UNAVAILABLE, 'rpc not supported for learner'],
  [FAILED_PRECONDITION, 'not capable'],
  [UNAVAILABLE, 'no leader'],
  [UNKNOWN, 'too many requests'],
  [UNAUTHENTICATED, 'invalid auth token'],
])('a write and a watch that get status %i and "%s" go to the next endpoint', async (code, text) => {
  const quirks = [refusing(code, `etcdserver: ${text}`), {}];
  const writer = await connect(quirks);
  const revision = await writer.kv.put('moved', text);
  const watcher = await connect(quirks);
  const first = await watcher.kv.watch('moved', { fromRevision: revision }).next();
  expect(first).toMatchObject({ value: { revision } });
});

test.each([
  [DATA_LOSS, 'corrupt cluster', 'corrupt'],
  [PERMISSION_DENIED, 'permission denied', 'permission_denied'],
  [FAILED_PRECONDITION, 'user name not found', 'permission_denied'],
])('a write that gets status %i and "%s" is refused for good', async (grpcCode, text, code) => {
  const { kv, callsOf } = await connect([refusing(grpcCode, `etcdserver: ${text}`), {}]);
  await expect(kv.put('refused', '')).rejects.toMatchObject({ code, definite: true });
  expect(callsOf('Put')).toHaveLength(1);
});

test('a write that every member refuses as one too many is sent to each once', async () => {
  const overloaded = refusing(UNKNOWN, 'etcdserver: too many requests');
  const { kv, callsOf } = await connect([overloaded, overloaded]);
  await expect(kv.put('refused', '')).rejects.toMatchObject({ code: 'resource_exhausted', definite: true });
  expect(callsOf('Put')).toHaveLength(2);
});

test('the refusal of a repeat does not hide that the first attempt may have had an effect', async () => {
  const lost = failingAfterwards(UNAVAILABLE, 'etcdserver: request timed out');
  const { kv, direct } = await connect([lost, refusing(PERMISSION_DENIED, 'etcdserver: permission denied')]);
  const { id } = await direct.lease({ ttl: 600 });
  await expect(kv.revoke(id)).rejects.toMatchObject({ code: 'permission_denied', definite: false });
  expect(await direct.timeToLive(id)).toBeUndefined();
});

test('a key with a `ttl` that a full etcd has stored keeps its lease', async () => {
  const full = failingAfterwards(RESOURCE_EXHAUSTED, 'etcdserver: mvcc: database space exceeded');
  const { kv, direct } = await connect([
    { answer: (call, forward) => (call.method === 'Put' ? full.answer!(call, forward) : forward()) },
  ]);
  await expect(kv.put('stored', '', { ttl: 600 })).rejects.toMatchObject({ definite: false });
  expect(await direct.get('stored')).toBeDefined();
});

test.each(['request is too large', 'too many operations in txn request'])(
  'the error "%s" of etcd names its flag and no figure',
  async (text) => {
    const { kv } = await connect([refusing(INVALID_ARGUMENT, `etcdserver: ${text}`)]);
    const message = expect.stringMatching(/^\D+--max-\D+$/);
    await expect(kv.put('k', '')).rejects.toMatchObject({ code: 'invalid_argument', definite: true, message });
  },
);

test.each([
  ['its own size', 1_006, { code: 'invalid_argument', definite: true }],
  ['the size of its response', 5_000, { definite: false }],
])('a write that is too large for gRPC by %s says so, whatever the limit is', async (_, size, expected) => {
  const { kv } = await connect([
    refusing(RESOURCE_EXHAUSTED, `grpc: received message larger than max (${size} vs. 1000)`),
  ]);
  await expect(kv.put('k', 'x'.repeat(1_000))).rejects.toMatchObject(expected);
});

test('a full Synod has certainly not stored a write, of whatever size, and names its own limits', async () => {
  const { endpoint } = opened(await startServedStore({ quotaBytes: 1_000 }));
  const kv = opened(await openKv({ endpoints: endpoint }));
  for (const bytes of [2_000, 1_200_000]) {
    const message =
      'etcdserver: mvcc: database space exceeded; delete keys and compact, or raise the quota; a small heap lowers the default quota';
    await expect(kv.put('k', 'x'.repeat(bytes))).rejects.toMatchObject({ definite: true, message });
  }
  await expect(kv.put('k', 'x'.repeat(1_700_000))).rejects.toThrow("Synod's limit is 1.5 MiB");
});

test('each error has a text of its own, and one that is repeated as an outage concerns one member', () => {
  const texts = errorNames.map((name) => rowOf(name, 'unknown').text);
  expect(new Set(texts).size).toBe(texts.length);
  const outages = errorNames.map((name) => new EtcdError(name, 'unknown')).filter(isTransient);
  expect(outages.filter((error) => !error.isOfMember)).toEqual([]);
});
