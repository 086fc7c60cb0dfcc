// A server that runs alone is the only founder of a cluster with a reserved name, and opens no port.
import type { ServerOptions } from '../options.js';

/** Both are stored. The address stands in the membership until the server reports a real one. */
export const alone = { cluster: '(alone)', address: 'alone.invalid:1' };

/** What to do about a damaged store that has no peer to be refilled from. */
export const whenDamagedAlone =
  'A single-node store has no other copy: move its data directory aside, keep it, and restore the last backup with ' +
  '`synod restore FILE --data DIR --bump-revision 1000000000`. Without a backup, see docs/operating/replacing.md';

export function isAlone({ cluster }: Pick<ServerOptions, 'cluster'>): boolean {
  return cluster.id === alone.cluster && cluster.servers[0]?.address === alone.address;
}
