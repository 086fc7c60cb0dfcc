// A single-node store is the only member of a cluster with a reserved name, and opens no peer port.
import type { ServerOptions } from '../options.js';

/**
 * The cluster name and the placeholder address of a single-node store. Both are written to disk, so they must not
 * change. The address stays in the membership until the server reports a real one.
 */
export const alone = { cluster: '(alone)', address: 'alone.invalid:1' };

/** The advice for a damaged store that has no peer to be refilled from. */
export const whenDamagedAlone =
  'A single-node store has no other copy: move its data directory aside, keep it, and restore the last backup with ' +
  '`synod restore FILE --data DIR --bump-revision 1000000000`. Without a backup, see docs/operating/replacing.md';

export function isAlone({ cluster }: Pick<ServerOptions, 'cluster'>): boolean {
  return cluster.id === alone.cluster && cluster.servers[0]?.address === alone.address;
}
