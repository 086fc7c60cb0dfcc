import { SynodError } from '@synod/kernel';
import { jsonOf } from '@synod/kernel/internal/arguments';
import { cannotLoad, lateImport } from '@synod/kernel/internal/late-import';
import { runFakeTicks } from '@synod/kernel/internal/real-time';
import { checkPlaceFor, SharedDirectory } from '@synod/server/internal/shared-directory';
import { KvClient } from '../client/kv-client.js';
import type { Transport } from '../client/remote/transport.js';
import { withJobs } from '../jobs/client-jobs.js';
import { sharedReporter } from '../protocol/reporter.js';
import { realClock } from '../common/clock.js';
import { checkWithoutStart, type NodeOptions } from '../server/node-options.js';
import type { StartedNode } from '../server/start-node.js';
import { LateLoad } from './late-load.js';
import { OwnStore } from './own-store.js';
import { Ownership } from './ownership.js';
import { SocketBackend } from './socket-backend.js';
import { SocketTransport } from './socket-transport.js';

const serverPart = "the store's server";
/** Most processes never own the store, and need not load its server. */
const importOwner = lateImport(serverPart, () => import('./owner-sockets.js'), { neededFiles: 16 });

/**
 * Opens a store that the processes of one host share. One of them, the owner, runs the server. Every process, the owner
 * included, is a remote client of the server's socket, so a change of owner looks to them like the restart of a server.
 */
export async function openShared(given: NodeOptions, timeoutMs: number | undefined): Promise<KvClient> {
  if (typeof given.dataDirectory !== 'string' || given.dataDirectory === '') {
    throw new SynodError('config', `shared: needs a \`dataDirectory\`, got ${jsonOf(given.dataDirectory)}`);
  }
  // Check the server's options now. Otherwise a mistake would show only when this process has to take over the store.
  const { quorumTimeoutMs } = checkWithoutStart(given);
  runFakeTicks();
  const directory = await SharedDirectory.open(given.dataDirectory);
  const { dataDirectory } = directory;
  const options = { ...given, dataDirectory };
  const reporter = sharedReporter(dataDirectory, () => ownership.node?.replica.status().problem, options.logger);
  const warn = (message: string): void => reporter.warn(message);
  const ownStore = new OwnStore(directory, warn);
  let hasGrpcFailed = false;
  const onUnloadable = (cause: Error): void => {
    if (!hasGrpcFailed)
      warn(`this process gives up the store in ${dataDirectory}: ${cannotLoad(serverPart, cause).message}`);
    hasGrpcFailed = true;
  };
  const start = async (): Promise<StartedNode> => {
    const { startOwner } = await importOwner();
    return startOwner(options, { directory, loadsGrpcFirst: hasGrpcFailed, onUnloadable });
  };
  const ownership: Ownership = new Ownership({ directory, ownStore, start, warn });
  const leave = (): Promise<void> =>
    ownership.close().finally(() => Promise.all([ownStore.close(), directory.close()]));
  // Only a single-node store must be guarded against the replacement of its directory. In a cluster, the locks do not
  // depend on one disk, and the peers refill an empty one.
  const isOnlyCopy = options.cluster === undefined;
  const openedAt = realClock.wall!();
  try {
    await ownership.open(timeoutMs);
    if (isOnlyCopy) await ownStore.bind(checkPlaceFor(options.diskIo));
  } catch (error) {
    await leave();
    throw error;
  }
  const grpc = new LateLoad(() => import('../client/remote/grpc-transport.js'));
  const openGrpc = async (): Promise<Transport> => {
    const { GrpcTransport } = await grpc.get().catch((cause: Error) => {
      const problem = `the store's owner takes only gRPC, which this process cannot load: ${cause.message}`;
      throw new SynodError('unavailable', problem, { cause });
    });
    return new GrpcTransport(directory.socket, undefined);
  };
  const backend = new SocketBackend({
    socket: directory.socket,
    connect: () => new SocketTransport(directory, openGrpc),
    ownStore,
    ownNode: () => ownership.node,
    leave: () => grpc.close().then(leave),
  });
  ownership.onServedAgain = () => backend.retryNow();
  if (isOnlyCopy && ownership.node) backend.startedAt = openedAt;
  return withJobs(new KvClient(backend, timeoutMs ?? quorumTimeoutMs, realClock, undefined, reporter));
}
