// Reaches a shared store that other processes run, for the command `synod`. The attached client creates no file in the
// data directory, and never runs the store itself.
import { SynodError } from '@synod/kernel';
import type { LocalSocket } from '@synod/rpc/internal/connection/local-socket';
import { Connection } from '@synod/rpc/internal/etcd-connection';
import { alone } from '@synod/server/internal/alone';
import { SharedDirectory } from '@synod/server/internal/shared-directory';
import type { FullKv } from '../protocol/api.js';
import { KvClient } from '../client/kv-client.js';
import { GrpcTransport } from '../client/remote/grpc-transport.js';
import { sharedReporter } from '../protocol/reporter.js';
import { realClock } from '../common/clock.js';
import { isTransient } from '../protocol/errors.js';
import { pb, type Backend } from '../protocol/protocol.js';
import { OwnStore } from './own-store.js';
import { SocketBackend } from './socket-backend.js';

export interface AttachOptions {
  readonly dataDirectory: string;
  /** How long the first contact and each request may take, in milliseconds. */
  readonly timeoutMs: number;
}

export interface AttachedStore {
  readonly kv: FullKv;
  /** The backend of `kv`. */
  readonly backend: Backend;
  /** The socket that speaks gRPC. It is valid until `kv` is closed. */
  readonly socket: LocalSocket;
  /** The peer addresses of the members of the store's cluster. Empty for a single-node store. */
  readonly peers: readonly string[];
}

/**
 * Connects to the shared store in a data directory. Rejects with `SynodError`: `unavailable` if no shared store runs
 * there, and `permission_denied` if it belongs to another user.
 */
export async function attachShared({ dataDirectory, timeoutMs }: AttachOptions): Promise<AttachedStore> {
  const directory = await SharedDirectory.find(dataDirectory, timeoutMs);
  const reporter = sharedReporter(directory.dataDirectory, () => undefined);
  const ownStore = new OwnStore(directory, (message) => reporter.warn(message));
  const leave = (): Promise<void> => ownStore.close().finally(() => directory.close());
  try {
    const { socket } = directory;
    const peers = await peersAt(socket, timeoutMs).catch((cause: unknown) => {
      if (!isTransient(cause)) throw cause;
      const finding = `a process listens for the shared store in ${dataDirectory}, but does not answer`;
      const advice =
        'It may be frozen, busy, or blocked by its disk; the last `store-shared` line of server.log names it';
      throw new SynodError(cause.code, `${finding}. ${advice}`, { cause });
    });
    if (peers.length === 0) await ownStore.bind('pool');
    const connect = (): GrpcTransport => new GrpcTransport(socket, undefined);
    const backend = new SocketBackend({ socket, connect, ownStore, leave });
    const kv = new KvClient(backend, timeoutMs, realClock, undefined, reporter);
    return { kv, backend, socket, peers };
  } catch (error) {
    await leave();
    throw error;
  }
}

async function peersAt(socket: LocalSocket, timeoutMs: number): Promise<string[]> {
  const connection = new Connection(socket.address, { localSocket: socket });
  try {
    const request = { linearizable: false };
    const { members } = await connection.unary(pb.ClusterService.memberList, request, { readOnly: true, timeoutMs });
    const urls = members.flatMap(({ peerURLs }) => peerURLs);
    return urls.map((url) => url.replace(/^https?:\/\//, '')).filter((peer) => peer !== alone.address);
  } finally {
    connection.close();
  }
}
