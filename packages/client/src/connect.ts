import { inspect } from 'node:util';
import { SynodError } from '@synod/kernel';
import { connectOptions, warnOfUnknownOptions } from './option-names.js';
import type { ConnectOptions } from './options.js';
import { SynodClient } from './synod-client.js';

/** Makes a client. Nothing is connected before the first call. Throws `SynodError` `invalid_argument`. */
export function connect(options: ConnectOptions): SynodClient;
/** The same from servers alone: `'host:port'`, several with commas between them, or a list. */
export function connect(servers: ConnectOptions['servers'] | string): SynodClient;
export function connect(options: ConnectOptions | ConnectOptions['servers'] | string): SynodClient {
  const given = (typeof options === 'string' || Array.isArray(options) ? { servers: options } : options) as
    Partial<Record<keyof ConnectOptions, unknown>> | undefined;
  warnOfUnknownOptions('connect', given, connectOptions);
  const servers = typeof given?.servers === 'string' ? given.servers.split(',').map((it) => it.trim()) : given?.servers;
  if (!Array.isArray(servers) || !servers.every(isServer)) {
    const problem = `servers: expected 'host:port' or a list of addresses, not ${inspect(servers ?? options)}`;
    throw new SynodError('invalid_argument', problem);
  }
  return new SynodClient((servers === given?.servers ? given : { ...given, servers }) as ConnectOptions);
}

function isServer(server: unknown): boolean {
  return typeof server === 'string' || typeof (server as { address?: unknown } | null)?.address === 'string';
}
