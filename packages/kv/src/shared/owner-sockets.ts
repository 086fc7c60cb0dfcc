// The two sockets of a shared store's owner. Workers use `frames`. Commands, backups and workers of releases up to 0.9.0
// use `socket`, which speaks gRPC. Whoever reaches them could also open the data directory, so they need neither TLS nor
// access rules.
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { SynodError } from '@synod/kernel';
import { FaultBarrier } from '@synod/rpc/internal/host/fault-barrier';
import { connectionsAtMost, defaultLimits } from '@synod/rpc/internal/server-parts';
import {
  isByOtherOwner,
  openedElsewhere,
  type Closable,
  type SharedDirectory,
  type SharedSocket,
} from '@synod/server/internal/shared-directory';
import { after, realClock } from '../common/clock.js';
import type { KvNode } from '../node/kv-node.js';
import { graceMs, maxCallsOf, openEtcdPort, type EtcdPort } from '../server/etcd-port.js';
import { EtcdServices } from '../server/etcd-services.js';
import type { NodeOptions } from '../server/node-options.js';
import { startNode, type StartedNode } from '../server/start-node.js';
import { FramePort } from './frames/frame-port.js';
import { LateLoad } from './late-load.js';

interface OwnerSockets {
  readonly directory: Pick<SharedDirectory, 'socket' | 'framesSocket'>;
  /** Whether to load gRPC before the sockets open, because that has failed before. */
  readonly loadsGrpcFirst: boolean;
  /** gRPC cannot be loaded, so this process cannot serve all clients, and its server stops. */
  readonly onUnloadable: (cause: Error) => void;
}

/** How long the clients of the gRPC socket get to read that their connections are closing. */
const goodbyeMs = 200;

/** Starts the server of a shared store. Rejects as `startNode` does. */
export function startOwner(options: NodeOptions, sockets: OwnerSockets): Promise<StartedNode> {
  return startNode(options, (node, scheme, stop) => {
    const onUnloadable = (cause: Error): void => {
      sockets.onUnloadable(cause);
      stop().catch(() => {}); // `Ownership` stops the server too, and reports a failure
    };
    return openSockets(node, scheme, { ...sockets, onUnloadable });
  });
}

/** Serves a node on both sockets, with one set of handlers and one bound on their memory. */
async function openSockets(node: KvNode, scheme: string, options: OwnerSockets): Promise<Closable> {
  const { directory, loadsGrpcFirst, onUnloadable } = options;
  const etcd = new EtcdServices(node, scheme);
  const barrier = new FaultBarrier((...event) => node.replica.log(...event));
  const limits = { ...defaultLimits, maxCalls: maxCallsOf(node) };
  const frames = new FramePort({ services: etcd.services, backlog: etcd.backlog, barrier, limits });
  const grpc = new LateLoad(async (): Promise<EtcdPort> => {
    try {
      return await openEtcdPort(node, scheme, { address: directory.socket.address, isSocket: true }, etcd);
    } catch (error) {
      onUnloadable(error as Error);
      throw error;
    }
  });
  // Above `most` connections, the gRPC host closes idle ones, which takes a moment.
  const most = connectionsAtMost();
  let framesSocket: Closable | undefined;
  // The workers learn from this reason that they must not take the store over (see `Ownership`).
  let reason: string | undefined;
  void node.replica.ended.then((error) => {
    if (isByOtherOwner(error)) reason = openedElsewhere;
  });
  const closeRest = async (): Promise<void> => {
    await framesSocket?.close();
    const closing = [frames.close(graceMs, reason), grpc.close().then((port) => port?.close())];
    etcd.close();
    await Promise.all(closing);
  };
  try {
    if (loadsGrpcFirst) await grpc.get();
    // A worker that finds `socket` served, but no `frames`, takes the owner for one of an earlier release. So `frames`
    // opens first, and closes last.
    framesSocket = await listen(directory.framesSocket, most / 2, barrier, (connection) => frames.accept(connection));
    const grpcConnections = new Set<Socket>();
    const socket = await listen(directory.socket, 1.5 * most, barrier, (connection) => {
      grpcConnections.add(connection);
      connection.once('close', () => grpcConnections.delete(connection));
      passOnWhenUsed(connection, grpc);
    });
    return {
      async close() {
        await socket.close();
        await closeRest();
        await closeWithin(grpcConnections, goodbyeMs);
      },
    };
  } catch (error) {
    await closeRest();
    throw error;
  }
}

/**
 * The gRPC host has closed its sessions, but their last frames may still be on their way. A client that missed them could
 * not tell which of its calls were never read.
 */
async function closeWithin(connections: ReadonlySet<Socket>, ms: number): Promise<void> {
  const open = [...connections];
  const cancelTimer = after(realClock, ms, () => open.forEach((connection) => connection.destroy()));
  await Promise.all(open.map((connection) => new Promise((resolve) => connection.once('close', resolve))));
  cancelTimer();
}

/** Processes connect and send nothing to find out whether the store is served, and that must not load gRPC. */
function passOnWhenUsed(connection: Socket, grpc: LateLoad<EtcdPort>): void {
  connection.on('error', () => {}); // `close` follows
  connection.once('readable', () => {
    if (connection.readableLength === 0) return void connection.destroy();
    grpc.get().then(
      (port) => port.accept(connection),
      () => connection.destroy(),
    );
  });
}

/** Closing the result ends no connection. */
function listen(
  socket: SharedSocket,
  maxConnections: number,
  barrier: FaultBarrier,
  accept: (connection: Socket) => void,
): Promise<Closable> {
  const start = async (path: string, onConnection: (connection: Socket) => void): Promise<Closable> => {
    const server: Server = createServer(onConnection);
    server.maxConnections = Math.ceil(maxConnections);
    // In a worker of `node:cluster`, as under pm2, the primary would otherwise listen.
    server.listen({ path, exclusive: true });
    await once(server, 'listening').catch((cause: Error) => {
      throw new SynodError('config', `address ${socket.address} cannot be bound: ${cause.message}`, { cause });
    });
    barrier.guardServer(server);
    return { close: async () => void server.close() };
  };
  return socket.listen(start, accept);
}
