// Writes a backup to a temporary file, and renames it only when it is complete and durable.
import { randomBytes } from 'node:crypto';
import type { Stats } from 'node:fs';
import { open, realpath, rm, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { SynodError } from '@synod/kernel';
import { checkBackupFile, refusePlaceInStore, renameWhenFree, syncPath } from '@synod/server/internal/backup-file';

/**
 * Lets `fill` write a temporary file, which then takes the place of the file that `path` leads to, with that file's mode.
 * A new file can be read only by its owner. After a failure `path` is as it was, unless only the final sync of the
 * directory has failed. Rejects with `SynodError`.
 */
export async function saveBackup(
  path: string,
  fill: (file: string) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const target = await realpath(path).catch(() => path);
  const old = await stat(target).catch(() => undefined);
  if (old && !old.isFile()) throw new SynodError('invalid_argument', `cannot write ${path}: it is not a regular file`);
  refusePlaceInStore(target);
  const partial = `${target}.${randomBytes(4).toString('hex')}.partial`;
  await writeFile(partial, '', { flag: 'wx', mode: 0o600 }).catch((cause: Error) => {
    throw new SynodError('invalid_argument', `cannot write ${path}: ${cause.message}`, { cause });
  });
  try {
    await fill(partial);
    await finish(partial, old);
    signal.throwIfAborted();
    await renameWhenFree(partial, target);
    await syncPath(dirname(target));
  } catch (cause) {
    await rm(partial, { force: true }).catch(() => {}); // the first failure is the one to report
    if (signal.aborted) throw new SynodError('cancelled', 'the backup was cancelled', { cause: signal.reason });
    if (cause instanceof SynodError) throw cause;
    throw new SynodError('storage_failed', `cannot write ${path}: ${(cause as Error).message}`, { cause });
  }
}

async function finish(partial: string, old: Stats | undefined): Promise<void> {
  const file = await open(partial, 'r+');
  try {
    await checkBackupFile(file, partial);
    if (old) await file.chmod(old.mode).catch(() => {}); // some file systems have no modes
    await file.sync();
  } finally {
    await file.close();
  }
}
