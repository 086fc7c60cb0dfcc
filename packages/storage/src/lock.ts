import { closeSync, existsSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { loadFileLocks, MissingAddon } from './addons.js';

/** An empty file beside LevelDB's `LOCK`. It stays when the lock is released. */
export const LOCK_FILE = 'LOCK.synod';

/** How some platforms report a lock that someone else holds. */
const held = new Set<string | undefined>(['EBUSY', 'EACCES']);

/**
 * Locks the directory of a store. Returns the function that releases the lock, or undefined if someone else holds it.
 * Throws what `node:fs` throws.
 *
 * LevelDB's own lock belongs to the process: closing any descriptor of its file drops it, and within a process only path
 * strings are compared. This one belongs to a single open file (an OFD lock on Linux, `flock` on macOS, `LockFileEx` on
 * Windows). The system releases it when the process dies, and child processes do not inherit it.
 *
 * Where the addon or the file system has no such lock, it warns and leaves the store to LevelDB's. A caller that
 * cannot accept that passes `refuse`, which gets the reason and throws. For such a caller, a missing addon is a
 * `SynodError` `config`.
 */
export async function lockDirectory(
  directory: string,
  refuse?: (reason: string) => never,
): Promise<(() => void) | undefined> {
  const descriptor = openSync(join(directory, LOCK_FILE), 'a');
  try {
    // Deno lacks functions of libuv that the addon calls, and such a call ends the process.
    if (process.versions.deno) throw new Error('Deno cannot run fs-native-extensions');
    const locks = await loadFileLocks();
    if (locks.tryLock(descriptor)) {
      return () => {
        try {
          locks.unlock(descriptor); // a child between fork and exec shares the open file, and would keep the lock
        } finally {
          closeSync(descriptor);
        }
      };
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (!held.has(code)) {
      if (refuse) {
        closeSync(descriptor);
        if (error instanceof MissingAddon) throw error;
        refuse(message.split('\n')[0]!);
      }
      const risk = 'do not copy its files or open it twice in this process';
      process.emitWarning(`the store in ${directory} has only LevelDB's lock (${message.split('\n')[0]}): ${risk}`, {
        code: 'SYNOD_WEAK_LOCK',
      });
      return () => closeSync(descriptor);
    }
  }
  closeSync(descriptor);
  return undefined;
}

/** Whether a running process has the store of a directory open. Changes nothing; false if the lock cannot be tested. */
export async function isLocked(directory: string): Promise<boolean> {
  if (!existsSync(join(directory, LOCK_FILE))) return false;
  const unlock = await lockDirectory(directory).catch(() => () => {});
  unlock?.();
  return unlock === undefined;
}
