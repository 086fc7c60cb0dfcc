import { hostname } from 'node:os';
import { addressPattern } from '@synod/cluster/vocabulary';
import { SynodError } from '@synod/kernel';
import { startReplica, type InstanceOptions } from '@synod/replica';
import { openClientPort, type ClientPort } from '@synod/server/embed';
import { alone } from '@synod/server/internal/alone';
import { gaugeSources } from '@synod/server/internal/gauges';
import { instanceIdIn } from '@synod/server/internal/instance-store';
import { every } from '../clock.js';
import { etcdVersion, KvNode } from '../node/kv-node.js';
import { clusterOptionNames, defaults, memoryOptionNames } from '../options.js';
import type { EmbeddedOptions, MemoryOptions } from '../options.js';
import { commandCodec, format } from '../store/commands.js';
import { whyClosed } from './availability.js';
import { EtcdServices } from './etcd-services.js';
import { storeGauges } from './store-gauges.js';

/** etcd's clients keep a stream open for each watch, and expect the server to take them all. */
const limits = { maxConcurrentStreams: 65_536, maxCalls: 65_536, maxSessionMemoryMiB: 512 };
/** How long a stop waits for the calls of clients. */
const graceMs = 1_000;
/** How often health is checked, because neither catching up nor an import causes an event. */
const healthMs = 100;

type NodeOptions = Omit<EmbeddedOptions, 'timeoutMs'> & Partial<InstanceOptions & MemoryOptions>;

export interface StartedNode {
  readonly node: KvNode;
  readonly clientAddress: string | undefined;
  readonly stop: () => Promise<void>;
}

async function startInMemory(options: NodeOptions, sizes: typeof defaults): Promise<StartedNode> {
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || ['memory', ...memoryOptionNames].includes(name)) continue;
    throw new SynodError('config', `${name}: cannot be combined with \`memory\``);
  }
  const { startTestCluster } = await import('@synod/replica/testing');
  const [id, { logger }] = ['memory', options];
  const node = new KvNode({ ...sizes, cluster: alone.cluster, id });
  const settings = { servers: [id], codec: commandCodec, quorumTimeoutMs: 60_000, logger };
  const replica = (await startTestCluster({ ...settings, machine: () => node })).replica(id);
  node.attach(replica);
  return { node, clientAddress: undefined, stop: () => replica.stop() };
}

/** Starts the replica and the client port. Rejects as `startReplica` does. */
export async function startNode(options: NodeOptions): Promise<StartedNode> {
  const { client, advertiseClient, clientCertificate, ...rest } = options;
  const { quotaBytes = defaults.quotaBytes, keepRevisions = defaults.keepRevisions, ...replicaOptions } = rest;
  const { dataDirectory, memory, tls, access, discover } = options;
  const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 1;
  const isAddress = (value: unknown): boolean => typeof value === 'string' && addressPattern.test(value);
  const demand = (name: keyof typeof options, holds: boolean, must: string): void => {
    if (holds || options[name] === undefined) return;
    throw new SynodError('config', `${name}: must ${must}, got ${JSON.stringify(options[name])}`);
  };
  demand('quotaBytes', isCount(quotaBytes), 'be a whole number of at least 1');
  demand('keepRevisions', isCount(keepRevisions) || keepRevisions === Infinity, 'be at least 1, or Infinity');
  demand('client', isAddress(String(client).replace(/:0$/, ':1')), 'be host:port, for example 127.0.0.1:2379');
  demand('advertiseClient', isAddress(advertiseClient), 'be host:port, for example db1.example.com:2379');
  demand('clientCertificate', ['required', 'optional'].includes(clientCertificate!), 'be required or optional');
  demand('clientCertificate', tls !== undefined, 'go with tls');
  demand('cluster', options.cluster !== alone.cluster, 'not be the name of a store that runs alone');

  const isAlone = clusterOptionNames.every((name) => options[name] === undefined);
  // Beside the options of a cluster, `memory` may be a setting of the program itself.
  if (memory && (isAlone || dataDirectory === undefined)) return startInMemory(options, { quotaBytes, keepRevisions });
  const cluster = isAlone ? alone.cluster : options.cluster;
  const id = isAlone || discover !== undefined ? (options.id ?? (await instanceIdIn(dataDirectory))) : options.id;
  const node = new KvNode({ cluster, id, quotaBytes, keepRevisions });
  const { apply, snapshot, restore } = node;
  const replica = await startReplica({
    ...replicaOptions,
    ...(isAlone && { cluster, servers: [{ id, address: alone.address }] }),
    id,
    apply,
    snapshot,
    restore,
    codec: commandCodec,
    version: format,
  });
  node.attach(replica);
  gaugeSources.set(replica, () => storeGauges(node, quotaBytes));
  if (client === undefined) return { node, clientAddress: undefined, stop: () => replica.stop() };

  const scheme = tls ? 'https' : 'http';
  const etcd = new EtcdServices(node, scheme);
  const events = { add: replica.log.bind(replica) };
  const probedState = () => ({
    whyClosed: whyClosed(node)?.message,
    isLearner: replica.status().members.some((member) => member.id === id && member.role !== 'voter'),
  });
  let port: ClientPort | undefined;
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> =>
    (stopped ??= (async () => {
      etcd.close();
      await port?.close(graceMs);
      await replica.stop();
    })());
  try {
    const host = { address: client, services: etcd.services, backlog: etcd.backlog, limits, etcdVersion };
    port = await openClientPort({ ...host, probedState, id, tls, access, clientCertificate, events });
  } catch (error) {
    await stop();
    throw error;
  }
  void replica.ended.then(stop);
  let wasHealthy: boolean | undefined;
  const reportHealth = (): void => {
    const { hasMajority, ready = hasMajority } = replica.status();
    const isHealthy = ready && !stopped && !whyClosed(node);
    if (isHealthy !== wasHealthy) port.setServing(isHealthy);
    wasHealthy = isHealthy;
  };
  reportHealth();
  replica.on('status', reportHealth);
  void replica.ended.then(every(node.clock, healthMs, reportHealth, { background: true }));
  const peerAddress = options.address ?? options.servers?.find((server) => server.id === id)!.address ?? hostname();
  const reachable = port.address.replace(/^(0\.0\.0\.0|\[::\])(?=:)/, () => peerAddress.replace(/:\d+$/, ''));
  node.clientUrl = `${scheme}://${advertiseClient ?? reachable}`;
  replica.log('info', 'client-port-open', `serving etcd's protocol on ${port.address}`, { address: port.address });
  return { node, clientAddress: port.address, stop };
}
