import { lookup } from 'node:dns/promises';
import { isIP, isIPv4 } from 'node:net';
import { inspect } from 'node:util';
import { addressPattern } from '@synod/cluster/vocabulary';
import type { Discover } from '../options.js';

export function isAddress(value: unknown): value is string {
  return typeof value === 'string' && addressPattern.test(value);
}

export function hostOf(address: string): string {
  return address.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
}

/** Resolves the option `discover` to addresses. `own` is this server's address, and `listen` the one that it binds. */
export async function addressesOf(discover: Discover, own: string, listen: string = own): Promise<readonly string[]> {
  if (typeof discover === 'string') {
    // If this server's addresses show which IP version it uses, look up only that one. No instance would answer at the
    // addresses of the other version, and a listed address that stays silent prevents the bootstrap of a cluster.
    const version = isIPv4(hostOf(listen)) ? 4 : isIP(hostOf(own));
    const found = await lookup(hostOf(discover), { all: true, family: version });
    const port = discover.slice(discover.lastIndexOf(':'));
    return found.map(({ address, family }) => (family === 6 ? `[${address}]` : address) + port);
  }
  const addresses: unknown = typeof discover === 'function' ? await discover() : discover;
  if (Array.isArray(addresses) && addresses.every(isAddress)) return [...addresses];
  throw new TypeError(`expected a list of host:port, got ${inspect(addresses, { breakLength: Infinity })}`);
}
