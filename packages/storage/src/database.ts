import { mkdir } from 'node:fs/promises';
import { SynodError } from '@synod/kernel';
import { loadLevel } from './addons.js';
import { locked, openError } from './errors.js';
import { checkFiles, removeUnfinished } from './files/check-files.js';
import { Damage, damagedStore } from './files/damage.js';
import { lockStore, type Unlock } from './lock.js';
import { keysToMend, mend } from './mending.js';
import { Table, type Database } from './table.js';

export type { Database };

const DATABASE_ENCODING = { keyEncoding: 'utf8', valueEncoding: 'view' } as const;

/** The fewest that LevelDB accepts. It maps every open table into memory, where all that was read counts as resident. */
const FEW_OPEN_FILES = 74;

/**
 * Opens the LevelDB database of a directory; makes both if they are absent and `create` says so. It mends what
 * an earlier release has left in it (mending.ts).
 *
 * Throws `SynodError`: `config` if it is absent, locked by a running process or no directory, or LevelDB is missing, `corrupt` if LevelDB
 * finds it damaged, `storage_failed` otherwise.
 */
export async function openDatabase(directory: string, create: boolean, sequential = false): Promise<Database> {
  const exists = await checkFiles(directory);
  if (!exists && !create) throw absent(directory);
  const ClassicLevel = await loadLevel();
  const unlock = await lock(directory);
  try {
    // Another process may have made the store before this one got the lock.
    const isNew = !exists && !(await checkFiles(directory));
    if (isNew) await removeUnfinished(directory);
    const misplaced = isNew ? [] : await keysToMend(directory);
    const database: Database = new ClassicLevel(directory, {
      ...DATABASE_ENCODING,
      createIfMissing: create,
      ...(sequential && { maxOpenFiles: FEW_OPEN_FILES }),
    });
    await database.open();
    await closingOnError(database, () => mend(new Table(database), misplaced));
    return unlockingOnClose(database, unlock);
  } catch (error) {
    await unlock();
    if (error instanceof Damage) throw damagedStore(directory, error);
    throw error instanceof SynodError ? error : openError(directory, error);
  }
}

/** Makes `close` wait for the release of the lock too, so that the store can be opened again at once. */
function unlockingOnClose(database: Database, unlock: Unlock): Database {
  const close = database.close.bind(database);
  let unlocked: Promise<void> | undefined;
  database.close = async (): Promise<void> => {
    await close();
    unlocked ??= unlock();
    await unlocked;
  };
  return database;
}

/** Comes before LevelDB's lock: a second open in one process makes LevelDB drop the lock of the first. */
async function lock(directory: string): Promise<Unlock> {
  const unlock = await mkdir(directory, { recursive: true })
    .then(() => lockStore(directory))
    .catch((error: unknown) => {
      throw openError(directory, error);
    });
  if (!unlock) throw locked(directory);
  return unlock;
}

/** Throws `SynodError` as `openDatabase` does if there is no sound store. Touches nothing, where LevelDB leaves a lock. */
export async function requireStore(directory: string): Promise<void> {
  if (!(await checkFiles(directory))) throw absent(directory);
}

function absent(directory: string): SynodError {
  return new SynodError('config', `there is no store in ${directory}`);
}

/** Runs what follows on an opened database; closes it if that throws. */
export async function closingOnError<T>(database: Database, use: () => Promise<T>): Promise<T> {
  try {
    return await use();
  } catch (error) {
    await database.close();
    throw error;
  }
}
