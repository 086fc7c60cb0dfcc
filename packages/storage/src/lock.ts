// The lock of a directory is a lock on its file `LOCK.synod`, which the system releases when the process dies. There are
// two ways to take it, and they exclude each other, so processes with and without the addon can use one directory.
//
// - The addon fs-native-extensions takes a lock that belongs to a single open file: an OFD lock on Linux, `flock` on
//   macOS, `LockFileEx` on Windows. Nothing else that the process does can drop it.
// - On Linux without that addon, LevelDB takes a lock that belongs to the process (process-lock.ts).
import { closeSync, constants, existsSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { loadFileLocks, MissingAddon, type FileLocks } from './addons.js';
import { LOCK_FILE, LocksUnavailable, type Unlock } from './lock-file.js';
import { hasProcessLocks, isProcessLockHeld, takeProcessLock } from './process-lock.js';

export { LOCK_FILE, LocksUnavailable, type Unlock };

/** The error codes by which some platforms report that a lock is already held. */
const held = new Set<string | undefined>(['EBUSY', 'EACCES']);

let hasWarnedOfProcessLock = false;

/**
 * Locks a directory. Resolves to the function that releases the lock, or to undefined if someone else holds it, in this
 * process or in another. Child processes do not inherit the lock.
 *
 * Rejects with `LocksUnavailable` if the file system has no locks, with `MissingAddon` if the platform needs an addon
 * that cannot be loaded, or with an error of `node:fs` or LevelDB.
 */
export async function lockDirectory(directory: string): Promise<Unlock | undefined> {
  const addon = await addonOrItsError();
  if (!(addon instanceof MissingAddon)) return lockWithAddon(addon, directory);
  if (!hasProcessLocks()) throw addon;
  const unlock = await takeProcessLock(directory);
  if (unlock && !hasWarnedOfProcessLock) {
    hasWarnedOfProcessLock = true;
    const risk =
      'This process loses the lock of a data directory if it reads the lock files, so do not let it copy one';
    warnOfWeakLock(`the native addon fs-native-extensions is not available (${addon.reason}). ${risk}`);
  }
  return unlock;
}

/**
 * Like `lockDirectory`, for the directory of a LevelDB. If the platform or the file system does not support that lock,
 * it warns and leaves the store to LevelDB's own, which a second open in the same process drops.
 */
export async function lockStore(directory: string): Promise<Unlock | undefined> {
  try {
    return await lockDirectory(directory);
  } catch (error) {
    if (!(error instanceof LocksUnavailable || error instanceof MissingAddon)) throw error;
    // The file marks the directory as a store, and `StoreWatch` expects it to be open.
    const descriptor = openLockFile(directory);
    const risk = 'do not copy its files or open it twice in this process';
    warnOfWeakLock(`the store in ${directory} has only LevelDB's lock (${error.reason}): ${risk}`);
    return async () => closeSync(descriptor);
  }
}

/**
 * Whether a running process holds the lock of a directory, such as that of an open store. Changes none of a store's
 * files. Resolves to false if the lock cannot be tested.
 */
export async function isLocked(directory: string): Promise<boolean> {
  if (!existsSync(join(directory, LOCK_FILE))) return false;
  try {
    const addon = await addonOrItsError();
    if (addon instanceof MissingAddon) return hasProcessLocks() && (await isProcessLockHeld(directory));
    const unlock = lockWithAddon(addon, directory);
    await unlock?.();
    return unlock === undefined;
  } catch {
    return false;
  }
}

function addonOrItsError(): Promise<FileLocks | MissingAddon> {
  return loadFileLocks().catch((error: unknown) => {
    if (error instanceof MissingAddon) return error;
    throw error;
  });
}

/**
 * Opens or creates the lock file, for writing only. Windows refuses to lock a file that is open only for appending, and
 * process-lock.ts takes one that is also open for reading as inherited from a parent process.
 */
function openLockFile(directory: string): number {
  return openSync(join(directory, LOCK_FILE), constants.O_WRONLY | constants.O_CREAT);
}

function lockWithAddon(addon: FileLocks, directory: string): Unlock | undefined {
  const descriptor = openLockFile(directory);
  let isTaken = false;
  try {
    isTaken = addon.tryLock(descriptor);
  } catch (error) {
    if (!held.has((error as NodeJS.ErrnoException).code)) throw new LocksUnavailable(error);
  } finally {
    if (!isTaken) closeSync(descriptor);
  }
  if (!isTaken) return undefined;
  return async () => {
    try {
      addon.unlock(descriptor); // a child between fork and exec shares the open file, and would keep the lock
    } finally {
      closeSync(descriptor);
    }
  };
}

function warnOfWeakLock(message: string): void {
  process.emitWarning(message, { code: 'SYNOD_WEAK_LOCK' });
}
