import { SynodError } from '@synod/kernel';
import { runFakeTicks } from '@synod/kernel/internal/real-time';
import { SharedDirectory } from '@synod/server/internal/shared-directory';
import { Channel } from '../client/channel.js';
import { KvClient } from '../client/kv-client.js';
import { RemoteBackend } from '../client/remote-backend.js';
import { sharedReporter } from '../client/reporter.js';
import { GrpcTransport } from '../client/transport.js';
import { realClock } from '../clock.js';
import type { BackendOptions, Method, Request, Response } from '../protocol.js';
import { checkWithoutStart, startNode, type NodeOptions } from '../server/start-node.js';
import { Ownership } from './ownership.js';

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
  const ownership: Ownership = new Ownership({
    directory,
    isOnlyCopy: options.cluster === undefined,
    start: () => startNode(options, directory.socket),
    warn: (message) => reporter.warn(message),
  });
  const leave = (): Promise<void> => ownership.close().finally(() => directory.close());
  try {
    await ownership.open(timeoutMs);
  } catch (error) {
    await leave();
    throw error;
  }
  const backend = new SocketBackend(directory.socket, ownership, leave);
  return new KvClient(backend, timeoutMs ?? quorumTimeoutMs, realClock, undefined, reporter);
}

class SocketBackend extends RemoteBackend {
  readonly #ownership: Ownership;
  readonly #leave: () => Promise<void>;

  /** `leave` runs after the client has closed, because the client needs a server to release its locks. */
  constructor(socket: string, ownership: Ownership, leave: () => Promise<void>) {
    const dial = (): Channel => new Channel(new GrpcTransport(`unix:${socket}`, undefined), realClock);
    // The endpoint only names the one connection, and is never dialled.
    super({ endpoints: 'shared.invalid:1' }, realClock, dial);
    this.#ownership = ownership;
    this.#leave = leave;
  }

  /** The owner renews its leases without the socket, which would cost a busy process two more turns of its event loop. */
  override call<M extends Method>(method: M, request: Request<M>, options: BackendOptions<M>): Promise<Response<M>> {
    runFakeTicks();
    const { node } = this.#ownership;
    if (node && method === 'leaseKeepAlive') return node.call(method, request, options);
    return super.call(method, request, options);
  }

  override async close(): Promise<void> {
    runFakeTicks();
    await super.close();
    await this.#leave();
  }
}
