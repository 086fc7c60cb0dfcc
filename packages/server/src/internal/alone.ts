// A server that runs alone is the only founder of a cluster with a reserved name, and opens no port.
import { LevelStorage } from '@synod/storage';
import { storeErrors } from '@synod/storage/internal/error-fields';
import { DataDirectoryError, openStore, storeIn, type StoreConfiguration } from '../data-directory.js';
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

/**
 * For a server that runs alone or as an instance. A store that began alone takes the name of the instance's cluster
 * before any peer can join it, and from then on cannot be opened alone. Rejects with `DataDirectoryError`.
 */
export async function claimStore(options: ServerOptions, configuration: StoreConfiguration): Promise<void> {
  const { cluster, id, dataDirectory } = options;
  // Opening the store reports why it cannot be read.
  const found = await LevelStorage.identityIn(storeIn(dataDirectory)).catch(() => undefined);
  if (!found || found.cluster === cluster.id) return;
  if (isAlone(options)) {
    const what = `${dataDirectory} belongs to ${found.node} of the cluster "${found.cluster}"`;
    throw new DataDirectoryError(
      'config',
      `${what}, and cannot be opened alone: give the options of that cluster, such as \`--discover\` with \`--cluster=${found.cluster}\`, or \`cluster: '${found.cluster}'\` in a program`,
    );
  }
  if (found.cluster !== alone.cluster) return;
  const storage = await openStore(dataDirectory, { cluster: alone.cluster, node: id }, configuration);
  await storage.setCluster(cluster.id).finally(() => storage.close());
}

/** Says how to open a store that was refused for the name of its cluster. Returns any other error unchanged. */
export function withNameAdvice(error: unknown, isInstance: boolean): unknown {
  if (!(error instanceof DataDirectoryError)) return error;
  const { storedCluster: name } = storeErrors.of(error.cause);
  if (name === undefined) return error;
  return new DataDirectoryError(error.code, `${error.message}: ${howToOpen(name, isInstance)}`, { cause: error.cause });
}

function howToOpen(name: string, isInstance: boolean): string {
  if (name === alone.cluster) return 'it has run alone, so open it without `servers` or `join`, or with `discover`';
  const option = `the option \`cluster: '${name}'\` in a program`;
  if (isInstance) return `open it with \`--cluster=${name}\`, or with ${option}`;
  return `open it with \`cluster: ${name}\` in the file that \`--config\` names, or with ${option}`;
}
