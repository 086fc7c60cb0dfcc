// Manages the data directory of an instance, a server that finds its peers through `discover`. An instance can choose
// its own id. If it is removed from its cluster, it moves its store aside and joins again with an empty one.
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { historyRecord, type Storage, type StorageWrite } from '@synod/kernel';
import { LevelStorage, syncPath, type StoreIdentity } from '@synod/storage';
import { renameWhenFree } from '@synod/storage/internal/portable-files';
import { openStore, storeIn, write, type StoreConfiguration } from '../data-directory.js';

const asidePrefix = 'store.removed-';
/**
 * How many old stores are kept after removals. The cluster has their committed data, and keeping all of them would fill
 * the disk.
 */
const keptStores = 2;

/**
 * The directory in which the replacement for a store is prepared. The replacement is complete before the old store is
 * moved aside.
 */
const nextIn = (directory: string): string => join(directory, 'rejoining');

/**
 * Moves the prepared store into place if the old one has been moved aside. This also completes a `setStoreAside` that
 * crashed between those two renames.
 */
export async function finishSettingAside(directory: string): Promise<void> {
  const next = nextIn(directory);
  if (existsSync(storeIn(directory)) || !existsSync(storeIn(next))) return;
  await renameWhenFree(storeIn(next), storeIn(directory));
  await syncPath(directory);
  await rm(next, { recursive: true });
}

/**
 * Returns the server id from a data directory's store, or else a new random id. Errors are ignored, because opening the
 * store reports them later.
 */
export async function instanceIdIn(directory: string): Promise<string> {
  try {
    return (await LevelStorage.nodeIn(storeIn(directory))) ?? newInstanceId();
  } catch {
    return newInstanceId();
  }
}

export function newInstanceId(): string {
  return `i-${randomBytes(6).toString('hex')}`;
}

/** The application's part in `setStoreAside`: how to fill the new store, and how to judge the old one. */
interface Contents {
  /** The records to write to the new store. */
  readonly records: readonly StorageWrite[];
  /** Whether the old store holds nothing that is worth keeping. */
  readonly isEmpty: (store: Storage) => boolean;
  /** Throws if the old store must stay in its place. */
  readonly check?: (store: Storage) => void;
}

/**
 * Replaces a store with a new one that gets `records` and the old cluster's identity, so that it cannot join another
 * cluster. Resolves to the path to which the old store was moved, or to undefined if that store was empty and has been
 * deleted.
 */
export async function setStoreAside(
  directory: string,
  owner: Pick<StoreIdentity, 'cluster' | 'node'>,
  configuration: StoreConfiguration,
  { records, isEmpty, check }: Contents,
): Promise<string | undefined> {
  const old = await openStore(directory, owner, configuration);
  let history: { key: string; value: Uint8Array | undefined }[];
  let isKept: boolean;
  try {
    history = [historyRecord.key, historyRecord.generationKey].map((key) => ({ key, value: old.get(key) }));
    isKept = !isEmpty(old);
    check?.(old);
  } finally {
    await old.close();
  }
  const next = nextIn(directory);
  await rm(next, { recursive: true, force: true });
  const fresh = await openStore(next, owner, configuration);
  try {
    for (const { key, value } of [...records, ...history]) if (value) await write(fresh, key, value);
  } finally {
    await fresh.close();
  }
  await syncPath(next);
  const aside = join(isKept ? directory : next, asidePrefix + new Date().toISOString().replaceAll(':', ''));
  await renameWhenFree(storeIn(directory), aside);
  await finishSettingAside(directory);
  const all = (await readdir(directory)).filter((name) => name.startsWith(asidePrefix)).sort();
  // The names hold the time of day. The store that was just moved is the newest, even if the clock has gone back.
  const oldestFirst = all.map((name) => join(directory, name)).filter((path) => path !== aside);
  if (isKept) oldestFirst.push(aside);
  for (const path of oldestFirst.slice(0, -keptStores)) await rm(path, { recursive: true });
  return isKept ? aside : undefined;
}
