import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { SynodError } from '@synod/kernel';
import { jsonOf } from '@synod/kernel/internal/arguments';
import { startReplica } from '@synod/replica';
import { startMemoryReplica } from '@synod/replica/internal/memory';
import { DataDirectoryError } from '@synod/server/embed';
import { alone } from '@synod/server/internal/alone';
import { instanceIdIn } from '@synod/server/internal/instance-store';
import { isInUse } from '@synod/server/internal/shared-directory';
import { ownHeapLimit } from '@synod/kernel/internal/own-heap';
import { warnProcess } from '../protocol/reporter.js';
import { ownMemoryLimit } from '../common/heap-limit.js';
import { KvNode, type KvNodeOptions } from '../node/kv-node.js';
import { writeWarning } from '../node/write-warning.js';
import { defaults } from '../protocol/options.js';
import { commandCodec, format, knownLevel } from '../store/commands.js';
import { openEtcdPort, type EtcdPort } from './etcd-port.js';
import { checkOwnOptions, isAlone, isInMemory, replicaOptionsOf, type NodeOptions } from './node-options.js';
import { storeGauges } from './store-gauges.js';

export interface StartedNode {
  readonly node: KvNode;
  readonly clientAddress: string | undefined;
  /** Stops the server, and resolves as soon as another one can take its ports and its store. */
  readonly release: () => Promise<void>;
  /** Like `release`, but also waits up to a second for the last files to close, such as the log. */
  readonly stop: () => Promise<void>;
}

/** Serves a node on the sockets of a shared store. `stop` stops the whole server. */
type OpenSockets = (node: KvNode, scheme: string, stop: StartedNode['stop']) => Promise<Pick<EtcdPort, 'close'>>;

/** The options that bound a node's memory. */
function sizesOf(options: NodeOptions): Omit<KvNodeOptions, 'cluster' | 'id'> {
  const { quotaBytes, keepRevisions = defaults.keepRevisions } = options;
  const showsLog = Boolean(options.logger) || Boolean(options.console);
  const onWarning = showsLog ? undefined : warnProcess;
  return { quotaBytes, keepRevisions, heapBytes: ownHeapLimit(), memoryBytes: ownMemoryLimit(), onWarning };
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
  return { node, clientAddress: undefined, release: () => replica.release(), stop: () => replica.stop() };
}

/** Starts the replica, and serves the client port and a shared store's sockets. Rejects as `startReplica` does. */
export async function startNode(options: NodeOptions, openSockets?: OpenSockets): Promise<StartedNode> {
  checkOwnOptions(options);
  const { dataDirectory, discover } = options;
  if (isInMemory(options)) return startInMemory(options);
  if (typeof dataDirectory !== 'string')
    throw new SynodError('config', `dataDirectory: must be a path, got ${jsonOf(dataDirectory)}`);
  const namesItself = isAlone(options) || discover !== undefined;
  const id = namesItself ? (options.id ?? (await instanceIdIn(dataDirectory))) : options.id;
  const place = replicaOptionsOf(options, id);
  const { cluster, onDivergence } = place;
  const node = new KvNode({
    ...sizesOf(options),
    cluster,
    id,
    onDivergence,
    dataDirectory: resolve(dataDirectory),
    isAlone: isAlone(options),
  });
  const { apply, snapshot, restore, digest } = node;
  const replica = await startReplica({ ...place, apply, snapshot, restore, digest }).catch(async (error: unknown) => {
    throw await withSharingAdvice(error, dataDirectory);
  });
  node.attach(replica);
  if (isAlone(options)) enableLevelIfNew(replica);
  replica.additions = {
    gauges: () => storeGauges(node),
    warning: () => writeWarning(node),
    oldestLinkVersion: () => oldestLinkVersionFor(node.machine.state.level ?? 1),
  };
  return serve(node, options, openSockets);
}

/**
 * Enables the latest feature level at once in a new single-node store, which has no peers to ask. If this were left to
 * `Upkeep`, a short-lived program could exit first, and its next start would wrongly warn of an upgrade. If the command
 * fails, `Upkeep` enables the level later.
 */
function enableLevelIfNew(replica: KvNode['replica']): void {
  if (replica.status().index > 0) return;
  replica.submit({ type: 'enable', level: knownLevel }).catch(() => {});
}

/**
 * Returns the oldest version of the peer protocol to accept at a feature level. Level 5 must shut out release 0.4.0,
 * which speaks at most version 9: it would skip the commands of locks, and then grant a lock that is held.
 */
function oldestLinkVersionFor(level: number): number | undefined {
  return level >= 5 ? 10 : undefined;
}

/**
 * Adds the advice to use `shared: true` to a startup error, if the data directory is in use. A second process fails at
 * the directory's lock, or before that at a port. Under pm2, that happens to every worker but one.
 */
async function withSharingAdvice(error: unknown, dataDirectory: string): Promise<unknown> {
  // A lock or a port that is taken gives a `config` error with a `cause`. Most errors for invalid options have none.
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

async function serve(node: KvNode, options: NodeOptions, openSockets: OpenSockets | undefined): Promise<StartedNode> {
  const { replica } = node;
  const { client, clientCertificate, tls, access } = options;
  const scheme = tls ? 'https' : 'http';
  const ports: Pick<EtcdPort, 'close'>[] = [];
  const closeAll = async (): Promise<void> => {
    if (ports.length > 0) await Promise.all(ports.map((port) => port.close()));
    await replica.release();
  };
  let released: Promise<void> | undefined;
  const release = (): Promise<void> => {
    released ??= closeAll();
    return released;
  };
  const stop = async (): Promise<void> => {
    await release();
    await replica.stop();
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
    if (openSockets) ports.push(await openSockets(node, scheme, stop));
  } catch (error) {
    await release(); // the caller may hold the lock of a shared store
    throw error;
  }
  void replica.ended.then(release);
  return { node, clientAddress, release, stop };
}

/**
 * Returns the client address to advertise. A wildcard host is replaced by the host of the peer address, or else by the
 * host name.
 */
function reachableAt(bound: string, id: string, { address, servers }: NodeOptions): string {
  const peerAddress = address ?? servers?.find((server) => server.id === id)!.address ?? hostname();
  return bound.replace(/^(0\.0\.0\.0|\[::\])(?=:)/, () => peerAddress.replace(/:\d+$/, ''));
}
