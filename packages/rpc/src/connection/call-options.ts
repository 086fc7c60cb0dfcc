import type { TlsOptions, TlsSource } from '../tls/tls-source.js';
import type { LocalSocket } from './local-socket.js';
import type { ServedMethods } from './served-methods.js';

/** The timeout and cancellation of a call. */
export interface CallOptions {
  /** Milliseconds; default 10,000 for calls, none for streams. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export interface ConnectionOptions {
  /** Cluster id; a server of another cluster refuses. */
  readonly cluster?: string;
  /** A connection with an open call is dropped after this many milliseconds without a sign of life. Default 15,000. */
  readonly lifeSignMs?: number;
  /**
   * Connects through the HTTP proxy that `grpc_proxy`, `https_proxy` or `http_proxy` names, except to hosts in
   * `no_grpc_proxy` or `no_proxy`. Default: only if the environment variable `SYNOD_USE_PROXY` is `1` or `true`.
   */
  readonly useProxy?: boolean;
  /** Connects with TLS. Default: plain text, unless `setDefaultTls` says otherwise. */
  readonly tls?: TlsOptions | TlsSource;
  /**
   * Accepts any server certificate that the CA has signed, whatever name it has. A server uses this while it looks for
   * its peers.
   */
  readonly anyServer?: boolean;
  /** A call waits at most this long for the connection, so that the caller has time left for another server. */
  readonly connectTimeoutMs?: number;
  /** A larger response fails its call with `resource_exhausted`. Default 64 MiB. */
  readonly maxResponseBytes?: number;
  /** Called whenever a call cannot connect to the server, or ends with `UNAVAILABLE`. */
  readonly unreachable?: () => void;
  /** @internal If the connection's address is that of this socket, it follows the socket's path, and has no TLS. */
  readonly localSocket?: LocalSocket | undefined;
  /** @internal What the client's other connections have learned. Default: only what this one learns. */
  readonly served?: ServedMethods | undefined;
}

/** Whether a connection with these options follows the proxy variables. */
export function usesProxy({ useProxy }: ConnectionOptions): boolean {
  return useProxy ?? ['1', 'true'].includes(process.env['SYNOD_USE_PROXY'] ?? '');
}

let defaultTls: (address: string) => TlsOptions | undefined = () => undefined;

/**
 * Sets the function that chooses the TLS options of all later connections in this process that have no `tls` option. It
 * affects the whole process, so only executables should call it, and not libraries.
 */
export function setDefaultTls(choose: (address: string) => TlsOptions | undefined): void {
  defaultTls = choose;
}

/** The TLS of a connection to this address; undefined for plain text. */
export function tlsOf({ tls }: ConnectionOptions, address: string): ConnectionOptions['tls'] {
  if ((tls as unknown) === false) return undefined;
  if (tls !== undefined) return tls;
  const isLocalSocket = address.startsWith('unix:/'); // the permissions of its directory protect it
  return isLocalSocket ? undefined : defaultTls(address);
}

/** The timeout of a call that does not set `timeoutMs`. */
export const defaultTimeoutMs = 10_000;
