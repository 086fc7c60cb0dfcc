// File operations whose plain forms fail on Windows.
import { lstatSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { realTime } from '@synod/kernel/internal/real-time';

/** What distinguishes a file from another one at the same path. */
export interface FileIdentity {
  readonly dev: bigint;
  readonly ino: bigint;
}

/**
 * Whether two results of `stat` or `fstat` describe one file. On Windows the device does not count, because libuv 1.49
 * and 1.50 can give 0 for a path, and the volume's number for a descriptor of the same file.
 */
export function isSameFile(one: FileIdentity, other: FileIdentity): boolean {
  return one.ino === other.ino && (process.platform === 'win32' || one.dev === other.dev);
}

/**
 * Removes a file, a link, or a folder with its contents, unless it is absent. Throws the errors of `node:fs`.
 *
 * Node's `rmSync` will not do. On Windows, from Node 23 to 24.13.0, it silently removes nothing below a folder whose
 * name is not ASCII, such as `José`.
 */
export function removeSync(path: string): void {
  try {
    if (!lstatSync(path).isDirectory()) return unlinkSync(path);
    for (const name of readdirSync(path)) removeSync(join(path, name));
    rmdirSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}

const retries = { everyMs: 20, forMs: 2_000 };
const heldCodes = new Set<string | undefined>(['EPERM', 'EBUSY', 'EACCES']);

/** Whether an error of `node:fs` may mean that another program holds the file. A lack of rights looks the same. */
function mayBeHeld(error: unknown): boolean {
  return heldCodes.has((error as NodeJS.ErrnoException).code);
}

/**
 * On Windows, repeats `attempt` for up to two seconds while its error passes `isHeld`. Elsewhere it is made once.
 *
 * Windows refuses to rename a file, or its folder, while another program has that file or the target open. Virus
 * scanners and indexers do that for a moment with each file that was just written.
 */
export async function whenFree<T>(attempt: () => T | Promise<T>, isHeld = mayBeHeld): Promise<T> {
  const endsAt = realTime.now() + retries.forMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      const mayPass = process.platform === 'win32' && isHeld(error);
      if (!mayPass || realTime.now() >= endsAt) throw error;
    }
    await realTime.sleep(retries.everyMs);
  }
}

export function renameWhenFree(from: string, to: string): Promise<void> {
  return whenFree(() => rename(from, to));
}
