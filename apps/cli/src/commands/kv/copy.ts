// Reads a store that no process serves from a copy of its files. Nothing in its directory is changed.
import { existsSync } from 'node:fs';
import { SynodError } from '@synod/kernel';
import type { FullKv, Kv } from '@synod/kv';
import { isKeyValueStore } from '@synod/kv/internal/restored-store';
import { clientOfCopy } from '@synod/kv/internal/store-copy';
import { storeIn } from '@synod/server';
import { isInUse, SharedDirectory } from '@synod/server/internal/shared-directory';
import { adviseOnDamage, readCopies } from '../../backup/verify.js';

/** Where `synod kv jobs` reads runs. */
export interface JobSource {
  readonly kv: Kv;
  /** The store as it is now. A copy is made again, unless nothing can have changed it. */
  readonly look: () => Promise<Kv>;
  /** Says that no process runs the store, or that its owner does not answer, if that is so. */
  readonly outage: string | undefined;
}

interface JobCopy extends JobSource {
  /** A process has taken on to serve the shared store, whether or not it answers. */
  readonly hasOwner: boolean;
}

export function hasStore(directory: string): boolean {
  return existsSync(storeIn(directory));
}

export function readCopy(directory: string, { dropsLocks }: { readonly dropsLocks: boolean }): Promise<FullKv> {
  return readCopies([directory], async (disks) => {
    if (!(await isKeyValueStore(disks))) throw new SynodError('config', `${directory} holds no key-value store`);
    return clientOfCopy(disks, dropsLocks);
  }).catch(adviseOnDamage);
}

/** The copy for `synod kv jobs`. Resolves to undefined if the directory has no store. */
export async function copyOf(directory: string): Promise<JobCopy | undefined> {
  if (!hasStore(directory)) return undefined;
  // A process may have opened the store without `shared: true`, and run its jobs.
  const isAbandoned = !(await isInUse(directory));
  const hasOwner = await SharedDirectory.hasOwner(directory);
  const copy = (): Promise<Kv> => readCopy(directory, { dropsLocks: isAbandoned });
  const kv = await copy();
  if (!isAbandoned && !hasOwner) return { kv, look: copy, outage: undefined, hasOwner };
  const problem = hasOwner
    ? `the shared store in ${directory} does not answer: restart the process that runs it, which its server.log names`
    : `no process runs the store in ${directory}, so no job runs there`;
  const outage = `${problem}; the list is from a copy of its files`;
  return { kv, look: async () => kv, outage, hasOwner };
}
