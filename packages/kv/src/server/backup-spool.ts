import { randomBytes } from 'node:crypto';
import { open, rm, statfs, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { SynodError } from '@synod/kernel';

/** A spool leaves this much of the disk to the store, or half of what was free if that is less. */
const reservedBytes = 128 << 20;

/**
 * Writes a backup to a temporary file, which the caller must close. The file lies in the data directory, because the
 * system's temporary one may be memory or read-only. It has no name, so that no crash leaves it behind.
 */
export async function spoolBackup(
  parts: AsyncIterable<Buffer>,
  directory: string,
  signal: AbortSignal,
): Promise<FileHandle> {
  const leastFreeBytes = Math.min(reservedBytes, (await freeBytesIn(directory)) / 2);
  const path = join(directory, `backup-spool-${randomBytes(8).toString('hex')}`);
  const file = await open(path, 'wx+', 0o600);
  try {
    await rm(path);
    for await (const part of parts) {
      signal.throwIfAborted();
      const freeAfterwards = (await freeBytesIn(directory)) - part.length;
      if (freeAfterwards < leastFreeBytes) throw noRoom();
      await file.appendFile(part);
    }
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function freeBytesIn(directory: string): Promise<number> {
  const { bavail, bsize, blocks } = await statfs(directory);
  // Some network file systems report no size at all.
  return blocks === 0 ? Infinity : bavail * bsize;
}

function noRoom(): SynodError {
  const problem = "the server's disk has no room for a copy of the store, which a snapshot needs";
  return new SynodError('resource_exhausted', `${problem}; free as much space as the store takes`);
}
