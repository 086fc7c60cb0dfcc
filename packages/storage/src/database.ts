import { mkdir } from 'node:fs/promises';
import { SynodError, type ErrorCode } from '@synod/kernel';
import { ClassicLevel } from 'classic-level';
import { checkFiles } from './files/check-files.js';
import { corruptStore } from './files/damage.js';
import { lockDirectory } from './lock.js';

/** Errors of the operating system that say nothing of who asks, or for what. */
const ofTheDisk = new Set<string | undefined>(['EIO', 'ENOSPC', 'EROFS', 'EDQUOT']);

/** LevelDB with keys as text and values as bytes. */
export type Database = ClassicLevel<string, Uint8Array>;

const DATABASE_ENCODING = { keyEncoding: 'utf8', valueEncoding: 'view' } as const;

/** The fewest that LevelDB accepts. It maps every open table into memory, where all that was read counts as resident. */
const FEW_OPEN_FILES = 74;

/**
 * Opens the LevelDB database of a directory; makes both if they are absent and `create` says so.
 * Throws `SynodError`: `config` if it is absent, locked by a running process or no directory, `corrupt` if LevelDB
 * finds it damaged, `storage_failed` otherwise.
 */
export async function openDatabase(directory: string, create: boolean, sequential = false): Promise<Database> {
  if (!(await checkFiles(directory)) && !create) throw absent(directory);
  const unlock = await lock(directory);
  const database: Database = new ClassicLevel(directory, {
    ...DATABASE_ENCODING,
    createIfMissing: create,
    ...(sequential && { maxOpenFiles: FEW_OPEN_FILES }),
  });
  try {
    await database.open();
    return database.once('closed', unlock);
  } catch (error) {
    unlock();
    throw openError(directory, error);
  }
}

/** Comes before LevelDB's lock: a second open in one process makes LevelDB drop the lock of the first. */
async function lock(directory: string): Promise<() => void> {
  const unlock = await mkdir(directory, { recursive: true })
    .then(() => lockDirectory(directory))
    .catch((error: unknown) => {
      throw openError(directory, error);
    });
  if (!unlock) throw locked(directory);
  return unlock;
}

function locked(directory: string, cause?: Error): SynodError {
  return new SynodError('config', `the store in ${directory} is locked: a running process has it open`, { cause });
}

/** Throws `SynodError` as `openDatabase` does if there is no sound store. Touches nothing, where LevelDB leaves a lock. */
export async function requireStore(directory: string): Promise<void> {
  if (!(await checkFiles(directory))) throw absent(directory);
}

function absent(directory: string): SynodError {
  return new SynodError('config', `there is no store in ${directory}`);
}

/** Converts a failure to open a store into a `SynodError`. */
export function openError(directory: string, error: unknown): SynodError {
  const cause = rootOf(error);
  if (cause.code === 'LEVEL_LOCKED') return locked(directory, cause);
  if (cause.code === 'LEVEL_CORRUPTION') {
    return corruptStore(directory, `is damaged: ${cause.message}`, { cause });
  }
  const code: ErrorCode = cause.syscall === undefined || ofTheDisk.has(cause.code) ? 'storage_failed' : 'config';
  return new SynodError(code, `cannot open the store in ${directory}: ${cause.message}`, { cause });
}

/** What a failed read means: damage that LevelDB noticed itself, a closed store, or a disk that does not answer. */
export function readError(what: string, error: unknown): SynodError {
  if (error instanceof SynodError) return error;
  const cause = rootOf(error);
  if (cause.code === 'LEVEL_CORRUPTION') {
    return new SynodError('corrupt', `stored bytes of ${what} are damaged: ${cause.message}`, { cause });
  }
  const code: ErrorCode = cause.code?.endsWith('NOT_OPEN') ? 'unavailable' : 'storage_failed';
  return new SynodError(code, `cannot read ${what}: ${cause.message}`, { cause });
}

/** abstract-level wraps what LevelDB says in errors of its own. */
function rootOf(error: unknown): NodeJS.ErrnoException {
  let root = error as NodeJS.ErrnoException;
  while (root.cause) root = root.cause as NodeJS.ErrnoException;
  return root;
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
