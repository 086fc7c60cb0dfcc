import { inspect } from 'node:util';
import { SynodError } from '@synod/kernel';
import { connectOptions, warnOfUnknownOptions } from './option-names.js';
import type { ConnectOptions } from './options.js';
import { SynodClient } from './synod-client.js';

/**
 * Creates a client. It opens no connection until the first call.
 *
 * @param options - The servers to contact, and defaults for calls.
 * @throws {@link SynodError} `invalid_argument` if an option is invalid.
 *
 * @example
 * ```ts
 * import { connect } from '@synod/client';
 *
 * const client = connect({ servers: ['127.0.0.1:7001', '127.0.0.1:7002'], timeoutMs: 5_000 });
 * try {
 *   console.log(await client.ledger.balance('S1'));
 * } finally {
 *   client.close();
 * }
 * ```
 */
export function connect(options: ConnectOptions): SynodClient;
/**
 * Creates a client with default options.
 *
 * @param servers - One `host:port`, several separated by commas, or a list.
 * @throws {@link SynodError} `invalid_argument` if an address is invalid.
 */
export function connect(servers: ConnectOptions['servers'] | string): SynodClient;
export function connect(options: ConnectOptions | ConnectOptions['servers'] | string): SynodClient {
  const given = (typeof options === 'string' || Array.isArray(options) ? { servers: options } : options) as
    Partial<Record<keyof ConnectOptions, unknown>> | undefined;
  warnOfUnknownOptions('connect', given, connectOptions);
  const servers = typeof given?.servers === 'string' ? given.servers.split(',').map((it) => it.trim()) : given?.servers;
  if (!Array.isArray(servers) || !servers.every(isServer)) {
    const problem = `servers: expected 'host:port' or a list of addresses, got ${inspect(servers ?? options)}`;
    throw new SynodError('invalid_argument', problem);
  }
  return new SynodClient((servers === given?.servers ? given : { ...given, servers }) as ConnectOptions);
}

function isServer(server: unknown): boolean {
  return typeof server === 'string' || typeof (server as { address?: unknown } | null)?.address === 'string';
}
