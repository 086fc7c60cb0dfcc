import type { SynodClient } from '@synod/client';
import { SynodError, type NodeId } from '@synod/kernel';
import { ServerConnection } from '@synod/transport/client';
import type { StatusBoard } from '@synod/lab/internal/cluster';

/** How long a server may take to send its first report before it counts as down. */
const timeoutMs = 2000;

/** Connections to servers that were started elsewhere. Each follows its server's current address. */
export class RemoteServers {
  readonly #client: SynodClient;
  readonly #connections = new Map<NodeId, ServerConnection>();

  /** `client` supplies the current addresses. */
  constructor(client: SynodClient) {
    this.#client = client;
  }

  connection(server: NodeId): ServerConnection {
    const { address } = this.#client.servers.find(({ id }) => id === server)!;
    const known = this.#connections.get(server);
    if (known?.address === address) return known;
    known?.close();
    const connection = new ServerConnection(address);
    this.#connections.set(server, connection);
    return connection;
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
  }
}

/** Starts to follow these servers, and waits a limited time for the first report of each. */
export async function followAll<Report>(board: StatusBoard<Report>, servers: readonly NodeId[]): Promise<void> {
  for (const server of servers) board.follow(server);
  try {
    await board.until(servers, () => true, 'answer', timeoutMs);
  } catch (error) {
    if (!(error instanceof SynodError) || error.code !== 'unavailable') throw error;
  }
}
