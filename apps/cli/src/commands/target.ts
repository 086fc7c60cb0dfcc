import { connect, type CallOptions, type ConnectOptions, type SynodClient } from '@synod/client';
import { SynodError } from '@synod/kernel';
import { ServerConnection } from '@synod/transport/client';
import { searchErrors } from './token-search.js';

/** Where a request goes. */
export type Target = ({ readonly kind: 'server' } & ServerTarget) | ({ readonly kind: 'cluster' } & ClusterTarget);

/** Exactly one server. */
export interface ServerTarget {
  /** `host:port` */
  readonly address: string;
  /** How long to wait for the response. */
  readonly timeoutMs: number;
}

/** A cluster, in which the client routes the request. */
interface ClusterTarget extends Pick<ConnectOptions, 'servers' | 'cluster'> {
  readonly timeoutMs: number;
}

/** How to make a request, for each kind of target. */
export interface Ways<T> {
  /** Sends it to one given server, without retries. */
  readonly server: (calls: ServerConnection, options: CallOptions) => Promise<T>;
  /** Sends it through a client, which chooses the server. */
  readonly cluster: (client: SynodClient, options: CallOptions) => Promise<T>;
}

/** Makes one request, and closes the connections afterwards. */
export async function reach<T>(target: Target, ways: Ways<T>): Promise<T> {
  if (target.kind === 'server') return reachServer(target, ways.server);
  const client = connect({ servers: target.servers, cluster: target.cluster, timeoutMs: target.timeoutMs });
  try {
    return await ways.cluster(client, { timeoutMs: target.timeoutMs });
  } finally {
    client.close();
  }
}

/** Makes one request of exactly this server. */
export async function reachServer<T>({ address, timeoutMs }: ServerTarget, make: Ways<T>['server']): Promise<T> {
  const calls = new ServerConnection(address);
  try {
    return await make(calls, { timeoutMs });
  } catch (error) {
    throw error instanceof SynodError ? withAddress(error, address, timeoutMs) : error;
  } finally {
    calls.close();
  }
}

/** Adds the address to errors for which gRPC omits it. A server's own errors stay as they are. */
function withAddress(error: SynodError, address: string, timeoutMs: number): SynodError {
  const { code, message, definite } = error;
  const again = (words: string) => new SynodError(code, words, { definite, cause: error });
  if (searchErrors.of(error).isSearchTimeout) return error;
  if (code === 'deadline') return again(`${address} did not respond within ${timeoutMs / 1000} s`);
  // The text of gRPC or of the server may name the address already, and no field says so.
  return code === 'unavailable' && !message.includes(address) ? again(`${address}: ${message}`) : error;
}
