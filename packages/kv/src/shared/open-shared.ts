import { SynodError } from '@synod/kernel';
import { runFakeTicks } from '@synod/kernel/internal/real-time';
import { SharedDirectory } from '@synod/server/internal/shared-directory';
import { KvClient } from '../client/kv-client.js';
import { sharedReporter } from '../client/reporter.js';
import { realClock } from '../clock.js';
import type { BackendOptions, Method, Request, Response } from '../protocol.js';
import { checkWithoutStart, startNode, type NodeOptions, type StartedNode } from '../server/start-node.js';
import { OwnStore } from './own-store.js';
import { Ownership } from './ownership.js';
import { SocketBackend, socketTransport } from './socket-backend.js';

/**
 * Opens a store that the processes of one host share. Each is a remote client of the socket, the owner included, so a
 * change of owner is to all of them the restart of a server.
 */
export async function openShared(given: NodeOptions, timeoutMs: number | undefined): Promise<KvClient> {
  if (typeof given.dataDirectory !== 'string' || given.dataDirectory === '') {
    throw new SynodError('config', `shared: needs a \`dataDirectory\`, got ${JSON.stringify(given.dataDirectory)}`);
  }
  // A process with a wrong option must fail now, and not when it is the last one that could take over.
  const { quorumTimeoutMs } = checkWithoutStart(given);
  runFakeTicks();
  const directory = await SharedDirectory.open(given.dataDirectory);
  const { dataDirectory } = directory;
  const options = { ...given, dataDirectory };
  const reporter = sharedReporter(dataDirectory, () => ownership.node?.replica.status().problem, options.logger);
  const warn = (message: string): void => reporter.warn(message);
  const ownStore = new OwnStore(directory, warn);
  const start = (): Promise<StartedNode> => startNode(options, directory.socket);
  const ownership: Ownership = new Ownership({ directory, ownStore, start, warn });
  const leave = (): Promise<void> =>
    ownership.close().finally(() => Promise.all([ownStore.close(), directory.close()]));
  try {
    await ownership.open(timeoutMs);
    // In a cluster the locks do not depend on one disk, and the peers fill an empty store.
    const isOnlyCopy = options.cluster === undefined;
    if (isOnlyCopy) await ownStore.bind();
  } catch (error) {
    await leave();
    throw error;
  }
  const backend = new SharingBackend(directory.socket, ownership, ownStore, leave);
  return new KvClient(backend, timeoutMs ?? quorumTimeoutMs, realClock, undefined, reporter);
}

/** The backend of a process that may own the store. */
class SharingBackend extends SocketBackend {
  readonly #ownership: Ownership;
  readonly #ownStore: OwnStore;

  constructor(socket: string, ownership: Ownership, ownStore: OwnStore, leave: () => Promise<void>) {
    super(() => ownStore.guard(socketTransport(socket)), leave);
    this.#ownership = ownership;
    this.#ownStore = ownStore;
  }

  override call<M extends Method>(method: M, request: Request<M>, options: BackendOptions<M>): Promise<Response<M>> {
    runFakeTicks();
    const refusal = this.#ownStore.refusal();
    if (refusal) return Promise.reject(refusal);
    // The owner renews its leases without the socket, which would cost a busy process two more turns of its event loop.
    const { node } = this.#ownership;
    if (node && method === 'leaseKeepAlive') return node.call(method, request, options);
    return super.call(method, request, options);
  }

  onStoreGone(listener: () => void): () => void {
    const { listeners } = this.#ownStore;
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }

  override close(): Promise<void> {
    runFakeTicks();
    return super.close();
  }
}
