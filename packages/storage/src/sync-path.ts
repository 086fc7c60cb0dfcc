import { open, realpath, stat } from 'node:fs/promises';
import { dirname } from 'node:path';

/**
 * The errors that are ignored for an ancestor directory. If this process may not read or sync it, the process has not
 * created it either.
 */
const foreign = new Set<string | undefined>(['EACCES', 'EPERM', 'EINVAL', 'EROFS']);

/**
 * Makes the names in a directory durable, and the path to it: syncs it and its ancestors on the same file system. Any
 * of them may be new, created by the caller or by a process that died before it could sync. An ancestor that this
 * process may not read or sync is skipped. Does nothing on Windows. Rejects with what `node:fs` throws.
 */
export async function syncPath(directory: string): Promise<void> {
  if (process.platform === 'win32') return;
  let path = await realpath(directory);
  const { dev } = await stat(path);
  await syncDirectory(path);
  while (path !== dirname(path)) {
    path = dirname(path);
    try {
      if ((await stat(path)).dev !== dev) return;
      await syncDirectory(path);
    } catch (error) {
      if (!foreign.has((error as NodeJS.ErrnoException).code)) throw error;
    }
  }
}

/** Like `syncPath`, for a directory whose own name is durable already. */
export async function syncDirectory(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
