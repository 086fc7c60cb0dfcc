import { inspect } from 'node:util';
import { readOptions, SynodError, type GivenOptions } from '@synod/kernel';
import { connectOptions, warnOfUnknownOptions } from './option-names.js';
import type { ConnectOptions } from './options.js';
import { SynodClient } from './synod-client.js';

/**
 * Creates a client for a cluster of ledger, register or token servers. It opens no connection until the first call, so
 * an unreachable server shows only then. Call `close()` when you are done, to let the process exit.
 *
 * @param options - The servers to contact, and defaults for calls. Or only the servers: one `host:port`, several
 *   separated by commas, or a list.
 * @throws {@link SynodError} `invalid_argument` if an option is invalid. A bad `timeoutMs` fails the calls instead.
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
export function connect(
  options: GivenOptions<ConnectOptions, 'tls' | 'useProxy'> | ConnectOptions['servers'] | string,
): SynodClient {
  const isShortForm = typeof options === 'string' || Array.isArray(options);
  const given = readOptions(isShortForm ? { servers: options } : options, connectOptions, 'tls') as Partial<
    Record<keyof ConnectOptions, unknown>
  >;
  warnOfUnknownOptions('connect', given, connectOptions);
  const servers = typeof given.servers === 'string' ? given.servers.split(',').map((it) => it.trim()) : given.servers;
  if (!Array.isArray(servers) || !Array.from(servers).every(isServer)) {
    const problem = `servers: expected 'host:port' or a list of addresses, got ${inspect(servers ?? options)}`;
    throw new SynodError('invalid_argument', problem);
  }
  return new SynodClient({ ...given, servers } as ConnectOptions);
}

function isServer(server: unknown): boolean {
  return typeof server === 'string' || typeof (server as { address?: unknown } | null)?.address === 'string';
}
