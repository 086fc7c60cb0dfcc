import type { LevelStorage, StoreIdentity } from '@synod/storage';
import { storeErrors } from '@synod/storage/internal/error-fields';
import { DataDirectoryError, openStore, type StoreConfiguration } from './data-directory.js';
import { alone, isAlone } from './internal/alone.js';
import type { ServerOptions } from './options.js';

/**
 * Opens a server's store. If a single-node store is opened with `discover` (`isInstance`), it is renamed to the new
 * cluster before any peer can join, and can never be opened as a single-node store again. Rejects with
 * `DataDirectoryError`; for the store of another cluster, the message says how to open it.
 */
export async function claimStore(
  options: ServerOptions,
  configuration: StoreConfiguration,
  isInstance: boolean,
): Promise<LevelStorage> {
  const { cluster, id, dataDirectory, diskIo } = options;
  const openAs = (name: string): Promise<LevelStorage> =>
    openStore(dataDirectory, { cluster: name, node: id }, configuration, diskIo);
  try {
    return await openAs(cluster.id);
  } catch (error) {
    if (!(error instanceof DataDirectoryError)) throw error;
    const { storedIdentity: found } = storeErrors.of(error.cause);
    if (found === undefined) throw error;
    if (isAlone(options)) throw cannotOpenAlone(dataDirectory, found);
    if (found.cluster === alone.cluster && isInstance) {
      const storage = await openAs(alone.cluster);
      await storage.setCluster(cluster.id).finally(() => storage.close());
      return openAs(cluster.id);
    }
    throw new DataDirectoryError(error.code, `${error.message}: ${howToOpen(found.cluster, isInstance)}`, {
      cause: error.cause,
    });
  }
}

function cannotOpenAlone(dataDirectory: string, { cluster, node }: Omit<StoreIdentity, 'format'>): DataDirectoryError {
  const what = `${dataDirectory} belongs to ${node} of the cluster "${cluster}"`;
  return new DataDirectoryError(
    'config',
    `${what}, and cannot be opened alone: give the options of that cluster, such as \`--discover\` with \`--cluster=${cluster}\`, or \`cluster: '${cluster}'\` in a program`,
  );
}

function howToOpen(name: string, isInstance: boolean): string {
  if (name === alone.cluster) return 'it has run alone, so open it without `servers` or `join`, or with `discover`';
  const option = `the option \`cluster: '${name}'\` in a program`;
  if (isInstance) return `open it with \`--cluster=${name}\`, or with ${option}`;
  return `open it with \`cluster: ${name}\` in the file that \`--config\` names, or with ${option}`;
}
