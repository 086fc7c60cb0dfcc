// The source of `synod kv import --from-data`.
import { SynodError } from '@synod/kernel';
import { attachShared } from '@synod/kv/internal/attach';
import type { OpenSource } from '@synod/kv/internal/import';
import { isKeyValueStore } from '@synod/kv/internal/restored-store';
import { backendOfCopy } from '@synod/kv/internal/store-copy';
import { votersIn } from '@synod/replica/internal/backup';
import { isInUse, SharedDirectory } from '@synod/server/internal/shared-directory';
import { adviseOnDamage, readDisks } from '../../backup/verify.js';

/** Reaches the shared store that runs in a directory, or reads a copy of a stopped store. It changes nothing there. */
export async function sourceInDirectory(dataDirectory: string, timeoutMs: number): Promise<OpenSource> {
  if (await SharedDirectory.hasOwner(dataDirectory)) return (await attachShared({ dataDirectory, timeoutMs })).backend;
  const copy = await readDisks([dataDirectory], async (disks) => {
    if (!(await isKeyValueStore(disks))) throw new SynodError('config', `${dataDirectory} holds no key-value store`);
    const voters = await votersIn(disks[0]!);
    const isOnlyVoter = voters.length === 1 && voters[0] === disks[0]!.server;
    if (isOnlyVoter) return backendOfCopy(disks, true);
    const problem = `${dataDirectory} is one server of a cluster, and may lack its latest writes`;
    throw new SynodError(
      'refused',
      `${problem}: start the cluster, and name its client ports with --from, or run it as a shared store (docs/operating/moving.md)`,
    );
  }).catch(adviseOnDamage);
  return {
    async call(method, request, options) {
      // A supervisor may start the program again. The copy would not show its writes.
      if (method === 'range' && (await isInUse(dataDirectory))) {
        throw new SynodError('refused', `a process has opened the store in ${dataDirectory}: stop it`);
      }
      return copy.call(method, request, options);
    },
    close: () => copy.close(),
  };
}
