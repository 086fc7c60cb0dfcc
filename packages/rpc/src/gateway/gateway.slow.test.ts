import { EventEmitter, once } from 'node:events';
import { request as plainRequest, type IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import { request as tlsRequest, type RequestOptions } from 'node:https';
import { json } from 'node:stream/consumers';
import { status, type handleUnaryCall, type ServerDuplexStream } from '@grpc/grpc-js';
import { afterEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { KVService, WatchService, type RangeRequest } from '../etcd.js';
import { GrpcHost, type GrpcHostOptions } from '../host/grpc-host.js';
import { TestCa } from '../testing/test-ca.js';
import { ServerTls } from '../tls/server-tls.js';

type Watch = ServerDuplexStream<unknown, object>;

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const created = {
  watchId: 0n,
  created: true,
  canceled: false,
  compactRevision: 0n,
  cancelReason: '',
  fragment: false,
  events: [],
};

/** A range returns its key `limit` times. */
async function setUp(options: Partial<GrpcHostOptions> = {}) {
  const [served, watches] = [[] as object[], new EventEmitter()];
  const range: handleUnaryCall<RangeRequest, object> = ({ request }, respond) => {
    served.push(request);
    const kv = {
      key: request.key,
      createRevision: 0n,
      modRevision: 2n,
      version: 0n,
      value: Buffer.alloc(0),
      lease: 0n,
    };
    respond(null, { kvs: Array(Number(request.limit)).fill(kv), more: false, count: 0n });
  };
  const put: handleUnaryCall<{ lease: bigint }, object> = ({ request }, respond) =>
    respond({ code: status.NOT_FOUND, details: `no lease ${request.lease}` });
  const watch = (call: Watch) =>
    watches.emit(
      'call',
      call.on('data', () => call.write(created)),
    );
  const services: GrpcHostOptions['services'] = [
    { name: 'etcdserverpb.KV', definition: KVService, implementation: { range, put } },
    { name: 'etcdserverpb.Watch', definition: WatchService, implementation: { watch } },
  ];
  const host = await GrpcHost.listen({ address: '127.0.0.1:0', services, etcdVersion: '3.5.13', ...options });
  cleanups.push(() => host.close(0));
  const open = (path: string, more: RequestOptions = {}) =>
    (more.ca ? tlsRequest : plainRequest)({ host: '127.0.0.1', port: host.port, path, method: 'POST', ...more }).on(
      'error',
      () => {},
    );
  const send = async (path: string, body: string, more?: RequestOptions) => {
    const [response] = (await once(open(path, more).end(body), 'response')) as [IncomingMessage];
    return [response.statusCode, await json(response)];
  };
  const openWatch = async () => {
    const request = open('/v3/watch');
    request.write('{"create_request":{}}');
    const [[call], [response]] = (await Promise.all([once(watches, 'call'), once(request, 'response')])) as [
      [Watch],
      [IncomingMessage],
    ];
    return { request, call, response };
  };
  return { host, served, open, send, openWatch };
}

test("a long response has etcd's JSON form, and unknown fields are ignored", async () => {
  const { send } = await setUp();
  const key = btoa('k'.repeat(1_000));
  const body = JSON.stringify({ key, limit: 300, sortOrder: 'ASCEND', retry: '}"\\' });
  expect(await send('/v3/kv/range', body)).toEqual([200, { kvs: Array(300).fill({ key, mod_revision: '2' }) }]);
});

test("a 64-bit number arrives exactly, and an error has etcd's body", async () => {
  const { send } = await setUp();
  const message = 'no lease 9223372036854775807';
  expect(await send('/v3/kv/put', '{"lease":9223372036854775807}')).toEqual([
    404,
    { error: message, code: 5, message },
  ]);
});

test('bad bodies and requests from web pages never reach the service', async () => {
  const { send, served } = await setUp({ limits: { maxReceiveBytes: 50_000 } });
  const large = [`{"key":"${'a'.repeat(200_000)}"}`, `{"x":[${'0,'.repeat(20_000)}0]}`];
  for (const body of ['a=b', '{', '{}{}', '{"key":"!"}', '{"sort_order":"UP"}', ...large]) {
    expect(await send('/v3/kv/range', body)).toMatchObject([400, { code: 3 }]);
  }
  const rebound = { host: 'page.example', origin: 'http://page.example' };
  for (const headers of [{ origin: 'null' }, rebound, { 'sec-fetch-site': 'cross-site' }]) {
    expect(await send('/v3/kv/range', '{}', { headers })).toMatchObject([403, { code: 7 }]);
  }
  expect(await send('/v3/kv/range', '', { method: 'GET' })).toMatchObject([405, {}]);
  expect(served).toEqual([]);
});

test('/health fails while the server does not serve', async () => {
  const { host, send } = await setUp();
  expect(await send('/health', '', { method: 'GET' })).toMatchObject([200, { health: 'true' }]);
  host.setServing(false);
  expect(await send('/health', '', { method: 'GET' })).toMatchObject([503, { health: 'false' }]);
});

test('a stream answers each request as it arrives, and ends with its error', async () => {
  const { request, call, response } = await (await setUp()).openWatch();
  const line = async (): Promise<unknown> => JSON.parse(String(await once(response, 'data')));
  expect(await line()).toEqual({ result: { created: true } });
  request.write('\n{"create_request":{}}');
  expect(await line()).toEqual({ result: { created: true } });
  call.emit('error', { code: status.UNAVAILABLE, details: 'gone' });
  expect(await line()).toMatchObject({ error: { grpc_code: 14, http_code: 503, message: 'gone' } });
});

test('a stream counts as an open call until its client hangs up, and a watch above the limit may retry', async () => {
  const { send, openWatch } = await setUp({ limits: { maxCalls: 1 } });
  const { request, call } = await openWatch();
  expect(await send('/v3/kv/range', '')).toMatchObject([429, { code: 8 }]);
  expect(await send('/v3/watch', '')).toMatchObject([503, { error: { grpc_code: 14 } }]);
  request.destroy();
  await once(call, 'cancelled');
  expect(await send('/v3/kv/range', '')).toEqual([200, {}]);
});

test.each([{ maxUnfinishedBytes: 1_500 }, { messageMs: 10 }])('incomplete bodies are cut off at %j', async (limits) => {
  const { open } = await setUp({ limits });
  const requests = [open('/v3/kv/range'), open('/v3/kv/range')];
  for (const request of requests) request.write(`{"key":"${'a'.repeat(1_000)}`);
  expect(await Promise.race(requests.map((request) => once(request, 'error')))).toMatchObject([{ code: 'ECONNRESET' }]);
});

test('with TLS, the certificate decides on access in both versions of HTTP', async () => {
  const [ca, denied] = [new TestCa(), [] as string[]];
  const tls = new ServerTls({ ...ca.server('S1'), clientCertificate: 'required' }, 'S1', () => {});
  cleanups.push(() => tls.close());
  const { host, send } = await setUp({
    tls,
    access: {
      roleOf: ({ name }) => (name === 'ops' ? { type: 'admin' } : undefined),
      audit: { denied: ({ name, address }) => denied.push(`${name} ${address.split(':')[0]}`), adminCall() {} },
    },
  });
  for (const [certificates, code] of [
    [ca.client('ops'), 200],
    [ca.client('eve'), 403],
    [{ ca: ca.ca }, 401],
  ] as const) {
    expect(await send('/v3/kv/range', '{}', certificates)).toMatchObject([code, {}]);
    const session = connect(`https://localhost:${host.port}`, certificates);
    cleanups.push(() => session.destroy());
    const stream = session.request({ ':method': 'POST', ':path': '/v3/kv/range' }).end('{}');
    expect((await once(stream, 'response'))[0]).toMatchObject({ ':status': code });
    await json(stream);
  }
  expect(denied).toEqual(['eve 127.0.0.1', 'eve 127.0.0.1']);
  expect(await send('/v3/kv/range', '{}')).toMatchObject([401, { code: 16 }]);
});

test("etcd's probes tell a live server from a ready one, and name the checks that fail", async () => {
  const state = { whyClosed: undefined as string | undefined, isLearner: false };
  const { host } = await setUp({ probedState: () => state });
  const get = (path: string) => fetch(`http://${host.address}${path}`);
  const paths = [
    ...[
      '/livez',
      '/livez/serializable_read',
      '/health?serializable=true',
      '/health?serializable=false&exclude=NOSPACE',
    ],
    ...['/readyz', '/readyz?exclude=linearizable_read&exclude=unknown', '/readyz/data_corruption'],
    ...['/readyz/serializable_read', '/readyz/linearizable_read', '/readyz/non_learner'],
  ];
  const failing = async () => {
    const responses = await Promise.all(paths.map(get));
    return paths.filter((_, i) => responses[i]!.status !== 200);
  };
  expect(await failing()).toEqual([]);
  expect(await (await get('/readyz')).text()).toBe('ok\n');
  expect(await (await get('/livez?verbose')).text()).toBe('[+]serializable_read ok\nok\n');
  expect((await get('/readyz/unknown')).status).toBe(404);
  state.isLearner = true;
  expect(await failing()).toEqual(['/readyz/non_learner']);
  state.isLearner = false;
  host.setServing(false);
  expect(await failing()).toEqual([
    '/health?serializable=false&exclude=NOSPACE',
    '/readyz',
    '/readyz/linearizable_read',
  ]);
  state.whyClosed = 'it is behind';
  expect(await failing()).toContain('/readyz?exclude=linearizable_read&exclude=unknown');
  const response = await get('/readyz/serializable_read');
  expect([response.status, await response.text()]).toEqual([503, '[-]serializable_read failed: it is behind\n']);
});

test('a server that has no room for another call is still live', async () => {
  const { host, openWatch } = await setUp({ limits: { maxCalls: 1 } });
  await openWatch();
  expect((await fetch(`http://${host.address}/livez`)).status).toBe(200);
});

test('a long line of a stream is one chunk, because some clients parse each chunk alone', async () => {
  const { call, response } = await (await setUp()).openWatch();
  await once(response, 'data');
  let raw = '';
  response.socket.on('data', (piece: Buffer) => (raw += piece.toString()));
  call.write({ ...created, events: Array(50_000).fill({ type: 1 }) });
  await until(() => raw.endsWith('\n\r\n'));
  const [, line, ...rest] = raw.split('\r\n');
  expect(rest).toEqual(['']);
  expect((JSON.parse(line!) as { result: { events: unknown[] } }).result.events).toHaveLength(50_000);
});

test('a response that is interrupted halfway does not look complete', async () => {
  const { host, open } = await setUp();
  const request = open('/v3/kv/range').end(JSON.stringify({ key: btoa('k'.repeat(30_000)), limit: 1_000 }));
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const closed = host.close(0);
  await expect(json(response)).rejects.toMatchObject({ code: 'ECONNRESET' });
  await closed;
});
