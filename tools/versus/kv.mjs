// Servers of etcd's protocol, Synod's and etcd's own, under load from the same clients. No process is pinned to a core.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freeAddresses } from '@synod/cluster';
import { Subprocess } from '@synod/server/internal/subprocess';
import { Etcd3 } from 'etcd3';
import { keyCount, randomValue } from './closed-loop.mjs';
import { Distance } from './distance.mjs';
import { driveByH2load, launchEtcd, untilLeader } from './etcd.mjs';
import { kvLoad, verified } from './kv-load.mjs';
import { scenarios } from './kv-scenarios.mjs';
import { kvUrlOf } from './one-host.mjs';

/**
 * @typedef {import('./embedded.mjs').Use} Use
 * @typedef {object} Contender
 * @property {number} servers
 * @property {number} inFlight
 * @property {import('./kv-load.mjs').Work} work
 * @property {'etcd3' | '@synod/kv' | 'h2load'} via The client.
 * @property {{ name: keyof typeof scenarios } & import('./kv-scenarios.mjs').Sizes} [scenario] Runs instead of `work`.
 * @property {number} [roundTripMs] The distance between any two servers, and to the client of `work`.
 * @property {string} [checkout] The build of Synod to measure.
 */

const root = fileURLToPath(new URL('../..', import.meta.url));

/** @type {(contender: Contender, directory: string, use: Use) => Promise<unknown>} */
export async function withKvOnEtcd(contender, directory, use) {
  const distance = new Distance(contender.roundTripMs);
  return withLoad(await launchEtcd(contender.servers, directory, distance), distance, contender, use);
}

/** @type {(contender: Contender, directory: string, use: Use) => Promise<unknown>} */
export async function withKvServers(contender, directory, use) {
  const { servers: count, checkout = root } = contender;
  const all = await freeAddresses(2 * count);
  const addresses = all.slice(count);
  const distance = new Distance(contender.roundTripMs);
  const advertised = await Promise.all(all.slice(0, count).map((address) => distance.to(address)));
  const servers = advertised.map((address, i) => ({ id: `S${i + 1}`, address }));
  const config = join(directory, 'cluster.yaml');
  writeFileSync(config, JSON.stringify({ cluster: 'versus', servers })); // JSON is YAML
  const program = [join(checkout, 'apps/kv-server/bin/synod-kv-server.js'), '--config', config, '--quiet'];
  const services = servers.map(
    ({ id }, i) =>
      new Subprocess(process.execPath, [
        ...program,
        '--id',
        id,
        '--data',
        join(directory, id),
        '--listen',
        `${all[i]}`,
        '--client',
        `${addresses[i]}`,
      ]),
  );
  return withLoad({ services, addresses }, distance, contender, use);
}

/**
 * Each run goes to the server that leads when it begins. Stops the servers at the end.
 *
 * @param {{ services: Subprocess[], addresses: string[] }} cluster
 * @param {Distance} distance
 * @param {Contender} contender
 * @param {Use} use
 */
async function withLoad(cluster, distance, { via, work, inFlight, scenario, checkout = root }, use) {
  /** @type {Map<string, Awaited<ReturnType<typeof connect>>>} */
  const clients = new Map();
  try {
    await untilLeader(cluster);
    if (scenario) {
      const { openKv } = await kvOf(checkout);
      return await use(() => scenarios[scenario.name]({ ...cluster, openKv }, scenario));
    }
    return await use(async (times) => {
      const leader = await untilLeader(cluster);
      const client = clients.get(leader) ?? (await connect(via, await distance.to(leader), checkout));
      clients.set(leader, client);
      if (work === 'get' && !(await client.get('any/0'))) {
        await Promise.all(Array.from({ length: keyCount }, (_, i) => client.put(`any/${i}`, randomValue())));
      }
      const load = { inFlight, ...times };
      if (via !== 'h2load') return kvLoad(client, work, load);
      return verified(client, work, () => driveByH2load(leader, work, load));
    });
  } finally {
    for (const client of clients.values()) await client.close();
    await Promise.all(cluster.services.map((service) => service.kill()));
    distance.close();
  }
}

/** @type {(checkout: string) => Promise<typeof import('@synod/kv')>} */
const kvOf = (checkout) => import(kvUrlOf(checkout));

/**
 * With h2load, etcd3 only fills the store and reads the revision.
 *
 * @param {Contender['via']} via
 * @param {string} address
 * @param {string} checkout
 * @returns {Promise<import('./kv-load.mjs').Client & { close: () => unknown }>}
 */
async function connect(via, address, checkout) {
  // The other endpoints would lead past a relay.
  if (via === '@synod/kv') return (await kvOf(checkout)).openKv({ endpoints: address, learnEndpoints: false });
  const etcd = new Etcd3({ hosts: address, grpcOptions: { 'grpc.enable_http_proxy': 0 } });
  return {
    put: (key, value) => etcd.put(key).value(value).exec(),
    get: (key) => etcd.get(key).buffer(),
    lock: (name, task, { ttl }) => etcd.lock(name).ttl(ttl).do(task),
    revision: async () => Number((await etcd.get('lock').exec()).header.revision),
    close: () => etcd.close(),
  };
}
