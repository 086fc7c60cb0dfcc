import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { addressPattern } from '@synod/cluster/vocabulary';
import { SynodError } from '@synod/kernel';
import { startReplica, type InstanceOptions } from '@synod/replica';
import { checkOptions, usableOptions } from '@synod/replica/internal/check-options';
import { startMemoryReplica } from '@synod/replica/internal/memory';
import { DataDirectoryError } from '@synod/server/embed';
import { alone } from '@synod/server/internal/alone';
import { gaugeSources } from '@synod/server/internal/gauges';
import { instanceIdIn } from '@synod/server/internal/instance-store';
import { isInUse, listenOnSocket } from '@synod/server/internal/shared-directory';
import { ownHeapLimit } from '../node/heap-limit.js';
import { KvNode, type KvNodeOptions } from '../node/kv-node.js';
import { clusterOptionNames, defaults, memoryOptionNames } from '../options.js';
import type { EmbeddedOptions, MemoryOptions } from '../options.js';
import { commandCodec, format } from '../store/commands.js';
import { openEtcdPort, type EtcdPort } from './etcd-port.js';
import { storeGauges } from './store-gauges.js';

/** The options that are not passed on to the replica. */
const ownOptionNames = ['client', 'advertiseClient', 'clientCertificate', 'quotaBytes', 'keepRevisions'] as const;

export type NodeOptions = Omit<EmbeddedOptions, 'timeoutMs'> & Partial<InstanceOptions & MemoryOptions>;

export interface StartedNode {
  readonly node: KvNode;
  readonly clientAddress: string | undefined;
  readonly stop: () => Promise<void>;
}

/** The options that bound a node's memory. */
function sizesOf(options: NodeOptions): Omit<KvNodeOptions, 'cluster' | 'id'> {
  const { quotaBytes, keepRevisions = defaults.keepRevisions } = options;
  const showsLog = Boolean(options.logger) || Boolean(options.console);
  const warnProcess = (message: string): void => process.emitWarning(message, { code: 'SYNOD_HEAP_TOO_SMALL' });
  return { quotaBytes, keepRevisions, heapBytes: ownHeapLimit(), onWarning: showsLog ? undefined : warnProcess };
}

async function startInMemory(options: NodeOptions): Promise<StartedNode> {
  const id = 'memory';
  const node = new KvNode({ ...sizesOf(options), cluster: alone.cluster, id });
  const { apply, snapshot, restore } = node;
  const replica: KvNode['replica'] = await startMemoryReplica({
    id,
    machine: { apply, snapshot, restore, codec: commandCodec, version: format },
    quorumTimeoutMs: 60_000,
    logger: options.logger,
  });
  node.attach(replica);
  return { node, clientAddress: undefined, stop: () => replica.stop() };
}

/** Starts the replica, and serves the client port and a shared store's `socket`. Rejects as `startReplica` does. */
export async function startNode(options: NodeOptions, socket?: string): Promise<StartedNode> {
  checkOwnOptions(options);
  const { dataDirectory, discover } = options;
  if (isInMemory(options)) return startInMemory(options);
  const namesItself = isAlone(options) || discover !== undefined;
  const id = namesItself ? (options.id ?? (await instanceIdIn(dataDirectory))) : options.id;
  const place = replicaOptionsOf(options, id);
  const { cluster, onDivergence } = place;
  const node = new KvNode({ ...sizesOf(options), cluster, id, onDivergence, dataDirectory: resolve(dataDirectory) });
  const { apply, snapshot, restore, digest } = node;
  const replica = await startReplica({ ...place, apply, snapshot, restore, digest }).catch(async (error: unknown) => {
    throw await withSharingAdvice(error, dataDirectory);
  });
  node.attach(replica);
  gaugeSources.set(replica, () => storeGauges(node));
  return serve(node, options, socket);
}

/** Throws `SynodError` `config` for what can be found wrong without the data directory and the ports. */
export function checkWithoutStart(options: NodeOptions): { readonly quorumTimeoutMs: number } {
  checkOwnOptions(options);
  const unused = (): never => {
    throw new SynodError('internal', 'the options were only to be checked');
  };
  const place = replicaOptionsOf(options, options.id ?? 'unnamed');
  return checkOptions(usableOptions({ ...place, apply: unused, snapshot: unused, restore: unused }));
}

function checkOwnOptions(options: NodeOptions): void {
  const { client, advertiseClient, clientCertificate, tls } = options;
  const { quotaBytes = defaults.quotaBytes, keepRevisions = defaults.keepRevisions } = options;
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
  if (!isInMemory(options)) return;
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || ['memory', ...memoryOptionNames].includes(name)) continue;
    throw new SynodError('config', `${name}: cannot be combined with \`memory\``);
  }
}

function isAlone(options: NodeOptions): boolean {
  return clusterOptionNames.every((name) => options[name] === undefined);
}

/** Beside the options of a cluster, `memory` may be a setting of the program itself. */
function isInMemory(options: NodeOptions): boolean {
  return Boolean(options.memory) && (isAlone(options) || options.dataDirectory === undefined);
}

/** The options of the store's replica, except for the functions of its state machine. */
function replicaOptionsOf(
  options: NodeOptions,
  id: string,
): NodeOptions & { codec: typeof commandCodec; version: string } {
  const replicaOptions = { ...options, id, codec: commandCodec, version: format };
  for (const name of ownOptionNames) delete replicaOptions[name];
  if (!isAlone(options)) return replicaOptions;
  return { ...replicaOptions, cluster: alone.cluster, servers: [{ id, address: alone.address }] };
}

/** A second process fails at the store's lock, or before that at a port. Under pm2, that is every worker but one. */
async function withSharingAdvice(error: unknown, dataDirectory: string): Promise<unknown> {
  // An error about an option has no cause.
  const isFromSystem = error instanceof SynodError && error.code === 'config' && error.cause !== undefined;
  if (isFromSystem && (await isInUse(dataDirectory))) {
    const advice =
      'To use one data directory from several processes, give `openKv` the option `shared: true` in all of them';
    const message = `${error.message}. ${advice}`;
    const Kind = error instanceof DataDirectoryError ? DataDirectoryError : SynodError;
    return new Kind('config', message, { cause: error.cause });
  }
  return error;
}

async function serve(node: KvNode, options: NodeOptions, socket: string | undefined): Promise<StartedNode> {
  const { replica } = node;
  const { client, clientCertificate, tls, access } = options;
  const scheme = tls ? 'https' : 'http';
  const ports: Pick<EtcdPort, 'close'>[] = [];
  const closeAll = async (): Promise<void> => {
    if (ports.length > 0) await Promise.all(ports.map((port) => port.close()));
    await replica.stop();
  };
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> => {
    stopped ??= closeAll();
    return stopped;
  };
  let clientAddress: string | undefined;
  try {
    if (client !== undefined) {
      const port = await openEtcdPort(node, scheme, { address: client, tls, access, clientCertificate });
      ports.push(port);
      clientAddress = port.address;
      node.clientUrl = `${scheme}://${options.advertiseClient ?? reachableAt(port.address, replica.id, options)}`;
      replica.log('info', 'client-port-open', `serving etcd's protocol on ${port.address}`, { address: port.address });
    }
    if (socket !== undefined) {
      // Whoever reaches the socket could also open the data directory, so it needs neither TLS nor access rules.
      ports.push(await listenOnSocket(socket, (address) => openEtcdPort(node, scheme, { address, isSocket: true })));
    }
  } catch (error) {
    await stop();
    throw error;
  }
  void replica.ended.then(stop);
  return { node, clientAddress, stop };
}

/** A port that is bound on all interfaces is reached at the host that the peers use. */
function reachableAt(bound: string, id: string, { address, servers }: NodeOptions): string {
  const peerAddress = address ?? servers?.find((server) => server.id === id)!.address ?? hostname();
  return bound.replace(/^(0\.0\.0\.0|\[::\])(?=:)/, () => peerAddress.replace(/:\d+$/, ''));
}
