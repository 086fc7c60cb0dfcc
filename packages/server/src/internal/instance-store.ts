// The data directory of a server that names itself, and that joins afresh after its removal.
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { historyRecord, type Storage, type StorageWrite } from '@synod/kernel';
import { LevelStorage, syncPath, type StoreIdentity } from '@synod/storage';
import { openStore, storeIn, write, type StoreConfiguration } from '../data-directory.js';

const asidePrefix = 'store.removed-';
/** So many stores stay aside. The cluster has all that they hold, so more would only fill the disk. */
const keptStores = 2;

/** The data directory in which the next store is prepared. That store is complete before the old one moves. */
const nextIn = (directory: string): string => join(directory, 'rejoining');

/** Puts a prepared store into place, if the old one has gone. A crash may have come between the two. */
export async function finishSettingAside(directory: string): Promise<void> {
  const next = nextIn(directory);
  if (existsSync(storeIn(directory)) || !existsSync(storeIn(next))) return;
  await rename(storeIn(next), storeIn(directory));
  await syncPath(directory);
  await rm(next, { recursive: true });
}

/** The id in the store of a data directory, or else a new one. Opening the store reports why it cannot be read. */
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

/** What an application knows about the records of the two stores. */
interface Contents {
  /** Those of the new store. */
  readonly records: readonly StorageWrite[];
  /** Whether the old store holds nothing that is worth keeping. */
  readonly isEmpty: (store: Storage) => boolean;
  /** Throws if the old store must stay in its place. */
  readonly check?: (store: Storage) => void;
}

/** Replaces a store with one that holds only `records` and its history, so that it can join no other. */
export async function setStoreAside(
  directory: string,
  owner: Pick<StoreIdentity, 'cluster' | 'node'>,
  configuration: StoreConfiguration,
  { records, isEmpty, check }: Contents,
): Promise<string | undefined> {
  const old = await openStore(directory, owner, configuration);
  const history = [historyRecord.key, historyRecord.generationKey].map((key) => ({ key, value: old.get(key) }));
  const isKept = !isEmpty(old);
  try {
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
  await rename(storeIn(directory), aside);
  await finishSettingAside(directory);
  const all = (await readdir(directory)).filter((name) => name.startsWith(asidePrefix)).sort();
  for (const name of all.slice(0, -keptStores)) await rm(join(directory, name), { recursive: true });
  return isKept ? aside : undefined;
}
