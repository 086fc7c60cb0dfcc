// etcd: a cluster of its own, driven through grpc-js, in transactions, or by h2load. All calls go to the leader, which
// spares them a hop.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { freePorts } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { closedLoop, keyCount, randomKey, randomValue } from './closed-loop.mjs';
import { Distance } from './distance.mjs';
import { withFailover } from './failover.mjs';
import { grpcBody, h2load } from './h2load.mjs';
import { keepToCores } from './processes.mjs';

const includeDirs = [fileURLToPath(new URL('../../proto', import.meta.url))];
const { etcdserverpb } = grpc.loadPackageDefinition(
  loadSync('etcdserverpb/rpc.proto', { includeDirs, longs: Number, keepCase: true }),
);

/** As many as etcd takes in one transaction. */
const batch = 128;

export async function withEtcd({ work, via, servers, inFlight }, directory, use) {
  if (work === 'failover') return withFailover(directory, use, (data) => startForFailover(servers, data));
  const cluster = await startEtcd(servers, directory);
  try {
    await fill(cluster.kv);
    return await use((times) => {
      const load = { inFlight, ...times };
      if (via === 'h2load') return driveByH2load(cluster.leader, work, load);
      if (via === 'txn')
        return closedLoop(() => transaction(cluster.kv), { ...load, inFlight: Math.ceil(inFlight / batch) });
      return closedLoop(work === 'put' ? () => put(cluster.kv) : () => range(cluster.kv), load);
    });
  } finally {
    await cluster.stop();
  }
}

async function startForFailover(count, directory) {
  const { kv, leaderService, stop } = await startEtcd(count, directory, 'follower');
  return { leader: leaderService, write: () => put(kv), stop };
}

/** Starts the processes without waiting for them. `addresses` are their client ports. `distance` lies between them. */
export async function launchEtcd(count, directory, distance = new Distance()) {
  const ports = await freePorts(2 * count);
  const members = Array.from({ length: count }, (_, i) => ({
    name: `e${i + 1}`,
    client: `127.0.0.1:${ports[2 * i]}`,
    peer: `127.0.0.1:${ports[2 * i + 1]}`,
  }));
  const advertised = await Promise.all(members.map(async ({ peer }) => `http://${await distance.to(peer)}`));
  const all = members.map(({ name }, i) => `${name}=${advertised[i]}`).join();
  const services = members.map(({ name, client, peer }, i) => {
    const data = join(directory, name);
    mkdirSync(data, { recursive: true });
    return new Subprocess('etcd', [
      ...['--name', name, '--data-dir', data, '--logger', 'zap', '--log-level', 'error'],
      ...['--listen-client-urls', `http://${client}`, '--advertise-client-urls', `http://${client}`],
      ...['--listen-peer-urls', `http://${peer}`, '--initial-advertise-peer-urls', advertised[i]],
      ...['--initial-cluster', all, '--initial-cluster-state', 'new'],
    ]);
  });
  return { services, addresses: members.map(({ client }) => client) };
}

/** `callsTo`: the role of the member that `kv` calls. */
async function startEtcd(count, directory, callsTo = 'leader') {
  const { services, addresses } = await launchEtcd(count, directory);
  const stop = async () => {
    kv?.close();
    // Asked to end it would hand over its leadership first, for seconds; its data are thrown away.
    await Promise.all(services.map((service) => service.kill()));
  };
  let kv;
  try {
    const leader = await untilLeader({ services, addresses });
    await keepToCores(services);
    const leading = addresses.indexOf(leader);
    const client = addresses[callsTo === 'leader' ? leading : (leading + 1) % count];
    kv = new etcdserverpb.KV(client, grpc.credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
    return { kv, leader, leaderService: services[leading], stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/**
 * Resolves with the leader's address, for any servers of etcd's protocol. Rejects if one of them ends.
 *
 * @returns {Promise<string>}
 */
export async function untilLeader({ services, addresses }) {
  const leader = until(() => leaderOf(addresses), 'the servers have a leader', { ignoreErrors: true });
  await Promise.all(services.map((service) => service.whileRunning(leader)));
  return leader;
}

/** Rejects unless all servers answer, so that none is still starting when the load begins. */
async function leaderOf(addresses) {
  let found;
  for (const client of addresses) {
    const maintenance = new etcdserverpb.Maintenance(client, grpc.credentials.createInsecure(), {
      'grpc.enable_http_proxy': 0,
    });
    try {
      const { header, leader } = await call(maintenance, 'Status', {});
      if (leader !== 0 && header.member_id === leader) found = client;
    } finally {
      maintenance.close();
    }
  }
  return found;
}

function call(client, method, request) {
  const deadline = Date.now() + 10_000;
  return new Promise((resolve, reject) => {
    client[method](request, { deadline }, (error, response) => (error ? reject(error) : resolve(response)));
  });
}

async function put(kv) {
  const { header } = await call(kv, 'Put', { key: Buffer.from(randomKey()), value: randomValue() });
  if (!(header.revision > 0)) throw new Error('etcd put nothing');
  return 1;
}

async function range(kv) {
  const { kvs } = await call(kv, 'Range', { key: Buffer.from(randomKey()) });
  if (kvs.length !== 1) throw new Error('etcd found nothing');
  return 1;
}

/** A transaction takes each key once. */
async function transaction(kv, keys = distinctKeys()) {
  const success = keys.map((key) => ({ request_put: { key: Buffer.from(key), value: randomValue() } }));
  const { succeeded } = await call(kv, 'Txn', { success });
  if (!succeeded) throw new Error('etcd refused a transaction');
  return keys.length;
}

function distinctKeys() {
  const keys = new Set();
  while (keys.size < batch) keys.add(randomKey());
  return [...keys];
}

/** Every key has a value before it is read. */
async function fill(kv) {
  for (let i = 0; i < keyCount; i += batch) {
    const keys = Array.from({ length: Math.min(batch, keyCount - i) }, (_, j) => `any/${i + j}`);
    await transaction(kv, keys);
  }
}

export function driveByH2load(address, work, load) {
  const { Put, Range } = etcdserverpb.KV.service;
  const method = work === 'put' ? Put : Range;
  const bodyOf = (i) => {
    const key = Buffer.from(`any/${i}`);
    return grpcBody(method.requestSerialize(work === 'put' ? { key, value: randomValue() } : { key }));
  };
  return h2load({ targets: [address], path: method.path, bodyOf }, load);
}
