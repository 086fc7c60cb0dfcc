// Sends damaged traffic to each kind of port. The servers run in this process, as in a program that embeds them, so an
// uncaught error fails the test. FROM=SEED moves the large run, and SEEDS=N changes its length.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { Agent, get } from 'node:http';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { openKv } from '@synod/kv';
import { Backlog, GrpcHost, http2StreamOf, silenceGrpcLog } from '@synod/rpc/server';
import { cleanup, TestCa } from '@synod/rpc/testing';
import { Workspace as Ledgers } from '../../apps/paxos-server/test/workspace.js';
import { Workspace as Registers } from '../../apps/register-server/test/workspace.js';
import { FramePort } from '../../packages/kv/src/shared/frames/frame-port.js';
import { startNode } from '../../packages/kv/src/server/start-node.js';
import { Counters } from '../../packages/server/src/testing/counters.js';
import { damageFrames, sendFrames } from './bad-frames.mjs';
import { sendDamaged, sendIntact } from './bad-client.mjs';
import { grpc, http, withPrefix } from './traffic.mjs';

const opened = cleanup(afterEach);
silenceGrpcLog(); // it prints each header that it cannot use

const base64 = (text) => Buffer.from(text).toString('base64');
const key = base64('own/key');
const put = { key, value: base64('value'), prev_kv: true };
const range = { key: base64('own/'), range_end: base64('own0'), limit: '10' };
const largeRange = { key: base64('own/large') };
const txn = {
  compare: [{ key, target: 'VERSION', result: 'GREATER', version: '0' }],
  success: [{ request_put: put }, { request_txn: { success: [{ request_range: range }] } }],
  failure: [{ request_delete_range: { key } }],
};
const watch = [{ create_request: { key, start_revision: '1', prev_kv: true } }, { progress_request: {} }];
const inBatch = (id, method, name, request) => ({
  id,
  method,
  request: grpc(`etcdserverpb.KV/${name}`, request).messages[0].toString('base64'),
});
const batch = { calls: [inBatch(1, 0, 'Range', range), inBatch(2, 1, 'Put', put), inBatch(3, 3, 'Txn', txn)] };

const ofEveryPort = [
  grpc('grpc.health.v1.Health/Check', {}),
  grpc('grpc.health.v1.Health/Watch', {}),
  // `list_services`
  { protocol: 'grpc', path: '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo', messages: [Buffer.of(58, 0)] },
];
const ofEveryPeerPort = [
  ...ofEveryPort,
  grpc('synod.node.v1.NodeService/Status', {}),
  grpc('synod.node.v1.NodeService/Performance', { recent: 3 }),
  grpc('synod.node.v1.NodeService/WatchEvents', { last: 3 }),
];
const ofKv = [
  ...ofEveryPort,
  grpc('etcdserverpb.KV/Put', put),
  grpc('etcdserverpb.KV/Range', range),
  grpc('etcdserverpb.KV/Range', largeRange),
  grpc('etcdserverpb.KV/Txn', txn),
  grpc('etcdserverpb.Watch/Watch', ...watch, { cancel_request: { watch_id: '0' } }),
  grpc('etcdserverpb.Watch/Watch', ...watch),
  grpc('etcdserverpb.Lease/LeaseGrant', { TTL: '2' }),
  grpc('etcdserverpb.Lease/LeaseKeepAlive', { ID: '1' }, { ID: '2' }),
  grpc('etcdserverpb.Cluster/MemberList', {}),
  grpc('v3lockpb.Lock/Lock', { name: base64('own/lock') }),
  grpc('v3electionpb.Election/Observe', { name: base64('own') }),
  grpc('synod.kv.v1.BatchService/Batch', batch, {}, batch),
  grpc('synod.kv.v1.BatchService/Batch', batch),
  http('/health'),
  http('/version'),
  http('/v3/kv/put', put),
  http('/v3/kv/range', largeRange),
  http('/v3/kv/txn', txn),
  http('/v3/watch', ...watch),
  http('/v3/lease/keepalive', { ID: '1' }, { ID: '2' }),
];

/** Makes gRPC calls on one connection, which the damage on other connections must not end. */
function goodClient(address, tls) {
  const session = connect(`${tls ? 'https' : 'http'}://${address}`, tls).on('error', () => {});
  opened({ close: () => session.destroy() });
  return async ({ path, messages }) => {
    const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
    let status;
    const read = (headers) => (status = headers);
    stream.on('response', read).on('trailers', read).resume().end(withPrefix(messages[0]));
    await once(stream, 'close');
    if (status?.['grpc-status'] !== '0') throw new Error(`${path} was not served: ${JSON.stringify(status)}`);
  };
}

/** The port of S1. `links`: how many there are among all servers. */
function peerPort(servers, links, requests, probe) {
  const address = servers.addressOf('S1');
  const call = goodClient(address);
  return { address, dataDirectory: servers.dataOf('S1'), links, requests, httpVersions: [], probe: () => call(probe) };
}

/** `client`: the name in the certificate of the bad client. Without it, there is no TLS. */
async function kvPort(client) {
  const { directory: dataDirectory, cluster } = opened(await Counters.make(1));
  const ca = new TestCa();
  const access = { admins: ['admin'], clients: { app: { write: ['own/*'] } } };
  const security = client && { tls: ca.server('S1'), access };
  const { clientAddress: address, stop } = await startNode({
    dataDirectory,
    cluster: cluster.id,
    servers: [{ id: 'S1', address: cluster.servers[0].address }],
    id: 'S1',
    client: '127.0.0.1:0',
    ...security,
  });
  opened({ close: stop });
  const call = goodClient(address, client && ca.client('admin'));
  await call(grpc('etcdserverpb.KV/Put', { ...largeRange, value: base64('x'.repeat(70_000)) }));
  const certificates = { app: ca.client('app'), nobody: ca.client('nobody') };
  certificates.stranger = { ...new TestCa().client('app'), ca: ca.ca };
  const probe = grpc('etcdserverpb.KV/Range', { key });
  return {
    address,
    dataDirectory,
    requests: ofKv,
    httpVersions: ['http/1.1', 'h2'],
    tls: certificates[client],
    isRefused: client !== undefined && client !== 'app',
    probe: () => call(probe),
  };
}

async function ledgerPort() {
  const servers = opened(await Ledgers.make(3));
  await Promise.all(['S1', 'S2', 'S3'].map((id) => servers.start(id)));
  await servers.untilUp('S1', 'S2', 'S3');
  const ledger = (method, ...messages) => grpc(`synod.ledger.v1.LedgerService/${method}`, ...messages);
  const transfer = (id) => ({
    transfer: { id, from: 'S1', to: 'S2', amount: '1', memo: 'rent' },
    short_policy: 'SHORT_POLICY_REJECT',
  });
  const frame = { items: ['a', 'b'].map((id, number) => ({ number, request: transfer(id) })) };
  const requests = [
    ...ofEveryPeerPort,
    ledger('Transfer', transfer('c')),
    ledger('TransferBatch', { transfers: [transfer('d'), transfer('e')] }),
    ledger('Session', frame),
    ledger('Session', frame, frame),
    ledger('OpenAccounts', { accounts: [{ id: 'alice', home: 'S1' }] }),
    ledger('Statement', { account: 'S1', after: '1', limit: 5 }),
    ledger('BalanceMap', { limit: 5, after: 1 }),
    ledger('Log', { after: '1' }),
    ledger('WatchStatus', {}),
    grpc('synod.admin.v1.AdminService/Backup', {}),
  ];
  return peerPort(servers, 6, requests, ledger('Balance', { account: 'S1' }));
}

async function registerPort() {
  const servers = opened(await Registers.make());
  await servers.startAll();
  const registers = (method, ...messages) => grpc(`synod.register.v1.RegisterService/${method}`, ...messages);
  const tokens = (method, ...messages) => grpc(`synod.token.v1.TokenService/${method}`, ...messages);
  const frameOf = (...operations) => ({ items: operations.map((request, number) => ({ number, request })) });
  const write = { key: 'config/a', value: base64('value') };
  const frame = frameOf({ write }, { read: { key: 'shared' } }, { consult: { keys: ['config/a'] } });
  const token = { id: '101', name: 'abc', domain: { low: '1', mid: '5', high: '25' } };
  const requests = [
    ...ofEveryPeerPort,
    registers('Write', write),
    registers('Session', frame),
    registers('Session', frame, frameOf({ delete: { key: 'config/a' } })),
    registers('Watch', { key: 'config/a' }),
    registers('Cells', {}),
    registers('WatchStatus', {}),
    tokens('Write', token),
    tokens('Session', frameOf({ write: token }, { read: { id: '101' } }), { withdrawn: ['0'] }),
  ];
  return peerPort(servers, 6, requests, registers('Read', { key: 'shared' }));
}

/** A counter ignores its peers' messages. A real protocol trusts them, and stops if they contradict its state. */
async function linkPort() {
  const counters = opened(await Counters.make(7));
  await counters.start('S1');
  const message = Buffer.of(5).toString('base64');
  const requests = counters.cluster.servers.slice(1).map(({ id }) => {
    const identity = { cluster: 'test', fingerprint: 'counter', from: id, to: 'S1', disk: '0123456789abcdef' };
    return grpc(
      'synod.peer.v1.PeerService/Link',
      { hello: { ...identity, version: 6, max_version: 8, incarnation: '7' } },
      { frame: { messages: [message, message] } },
      { heartbeat: { hears: true, serving: true } },
      { fragment: { data: message, last: true } },
    );
  });
  return peerPort(counters, 0, requests, ofEveryPort[0]);
}

async function adminPort() {
  const counters = opened(await Counters.make(1, { admin: true }));
  await counters.start('S1');
  const address = counters.cluster.servers[0].admin;
  const agent = new Agent({ keepAlive: true });
  opened({ close: () => agent.destroy() });
  const probe = async () => {
    const [response] = await once(get(`http://${address}/livez`, { agent }), 'response');
    await once(response.resume(), 'end');
    expect(response.statusCode).toBe(200);
  };
  const requests = ['/metrics', '/livez', '/readyz?verbose', '/health'].map((path) => http(path));
  return { address, dataDirectory: counters.dataOf('S1'), requests, httpVersions: ['http/1.1'], probe };
}

const ports = [
  ['a key-value server', () => kvPort()],
  ['a key-value server with TLS and access rules', () => kvPort('app')],
  ['a key-value server, from a certificate without rights', () => kvPort('nobody')],
  ['a key-value server, from a certificate of another CA', () => kvPort('stranger')],
  ['a ledger server', ledgerPort],
  ['a register server', registerPort],
  ['the links of a server', linkPort],
  ['the admin address', adminPort],
];

/** Collects the objects on which a method is called. A spy of Jest would keep all arguments too. */
function instancesOf({ prototype }, method) {
  const instances = new Set();
  const original = prototype[method];
  prototype[method] = function (...args) {
    instances.add(this);
    return original.apply(this, args);
  };
  opened({ close: () => (prototype[method] = original) });
  return instances;
}

/** Keeps the calls that have reached a service and have not been told that they are over, and their streams. */
function trackOpenCalls() {
  const open = new Set();
  const track = (handler) => (call, respond) => {
    const stream = http2StreamOf(call);
    open.add(call).add(stream);
    call.once('cancelled', () => open.delete(call));
    stream.once('close', () => open.delete(stream));
    return handler(call, respond);
  };
  const listen = GrpcHost.listen;
  GrpcHost.listen = (options) => {
    for (const { implementation } of options.services) {
      for (const [name, handler] of Object.entries(implementation)) implementation[name] = track(handler);
    }
    return listen.call(GrpcHost, options);
  };
  opened({ close: () => (GrpcHost.listen = listen) });
  return open;
}

const isFree = (backlog) =>
  backlog.inFlight === 0 &&
  backlog.unread === 0 &&
  backlog.hasRoomFor(backlog.limits.waitingBytes) &&
  !backlog.hasRoomFor(backlog.limits.waitingBytes + 1);

async function expectToSurvive(start, { from, count, awaitsKeepalive }) {
  const open = trackOpenCalls();
  const backlogs = instancesOf(Backlog, 'answered');
  const port = await start();
  await port.probe();
  if (!port.isRefused) for (const request of port.requests) await sendIntact(port, request);
  for (let seed = from; seed < from + count; seed++) {
    await sendDamaged(port, seed).catch((cause) => {
      throw new Error(`the server did not serve after seed ${seed}`, { cause });
    });
  }
  // Node stops reading a connection that has broken HTTP/2's rules, so only the keepalive finds out that it is closed.
  // That takes half a minute, and a quick run does the keepalive's work instead.
  const { links = 0 } = port;
  if (awaitsKeepalive) await until(() => open.size <= 2 * links, 'only the links between servers are open');
  const left = [...open];
  for (const { session } of left) session?.destroy();
  await until(() => !left.some((each) => open.has(each)), 'all calls have ended', { timeoutMs: 20_000 });
  await until(() => [...backlogs].every(isFree), 'no memory is accounted for', { timeoutMs: 20_000 });
  // What the server contains is still a fault of ours.
  const log = readFileSync(join(port.dataDirectory, 'server.log'), 'utf8').split('\n');
  expect(log.filter((line) => /"kind":"(request-failed|fatal|apply-threw)"/.test(line))).toEqual([]);
}

test.each(ports)('damaged traffic to %s ends only its own connection, and leaks nothing', (_, start) =>
  expectToSurvive(start, { from: 1, count: 40, awaitsKeepalive: false }),
);

async function expectFramesToSurvive({ from, count }) {
  const backlogs = instancesOf(Backlog, 'answered');
  const framePorts = instancesOf(FramePort, 'accept');
  const { directory: dataDirectory } = opened(await Counters.make(1));
  const kv = opened(await openKv({ dataDirectory, shared: true }));
  await kv.put('own/large', 'x'.repeat(70_000));
  const requests = ofKv.filter(({ protocol, path }) => protocol === 'grpc' && /^\/(etcdserverpb|synod)/.test(path));
  for (let seed = from; seed < from + count; seed++) {
    await sendFrames(join(dataDirectory, 'shared', 'frames'), damageFrames(requests, seed));
    // An increment is not repeated, so it would fail if the damage had ended this client's connection.
    expect({ seed, count: await kv.increment('good') }).toEqual({ seed, count: seed - from + 1 });
  }
  await until(() => [...framePorts].every(({ openCalls }) => openCalls === 0), 'all calls have ended');
  await until(() => [...backlogs].every(isFree), 'no memory is accounted for', { timeoutMs: 20_000 });
  const log = readFileSync(join(dataDirectory, 'server.log'), 'utf8').split('\n');
  expect(log.filter((line) => /"kind":"(request-failed|fatal|apply-threw)"/.test(line))).toEqual([]);
}

const ofFrames = "damaged traffic to a shared store's frames ends only its own connection, and leaks nothing";
test(ofFrames, () => expectFramesToSurvive({ from: 1, count: 200 }));

const count = Number(process.env.SEEDS ?? 100);
const from = Number(process.env.FROM ?? 1_001);

describe(`seeds ${from}..${from + count - 1} (large)`, () => {
  test.each(ports)(
    'damaged traffic to %s ends only its own connection, and leaks nothing',
    (_, start) => expectToSurvive(start, { from, count, awaitsKeepalive: true }),
    120_000 + count * 200,
  );
  test(ofFrames, () => expectFramesToSurvive({ from, count }), 120_000 + count * 200);
});
