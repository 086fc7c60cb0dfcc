// Checks of backup files, shared by the command `synod` and by the `backup` method that programs call.
import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { SynodError } from '@synod/kernel';
import { LOCK_FILE } from '@synod/storage/internal/lock';
import { backupFormat } from '../backup-encoder.js';

export { syncPath } from '@synod/storage';
export { renameWhenFree } from '@synod/storage/internal/portable-files';

const checksumBytes = 32;
/** The magic number of a bbolt database and its offset in the file. etcd's snapshots have that format. */
const bolt = { magic: '\xed\xda\x0c\xed', at: 16 };

/** Whether a file that begins with these bytes is a snapshot of etcd. */
export function isEtcdSnapshot(start: Buffer): boolean {
  return start.toString('latin1', bolt.at, bolt.at + bolt.magic.length) === bolt.magic;
}

/**
 * Verifies the format and the checksum of an open file. Resolves to the backup's id, and to where its frames end. Rejects
 * with `SynodError`: `corrupt` if the file is damaged or cut short, `config` if it is no backup of this version.
 */
export async function checkBackupFile(file: FileHandle, path: string): Promise<{ id: string; end: number }> {
  const { version } = backupFormat;
  const stats = await file.stat();
  const start = stats.isFile() ? await readAt(file, 0, 32) : Buffer.alloc(0);
  if (isEtcdSnapshot(start)) {
    const advice = 'start an etcd from it, and copy that with synod kv import';
    throw new SynodError('config', `${path} is a snapshot of etcd, not a Synod backup file: ${advice}`);
  }
  const found = /^synod backup (\d+)\n/.exec(start.toString('latin1'))?.[1];
  if (found === undefined) throw new SynodError('config', `${path} is not a Synod backup file`);
  if (found !== String(version)) {
    throw new SynodError('config', `${path} has backup format ${found}, but this version reads ${version}`);
  }
  const end = Math.max(stats.size - checksumBytes, 1);
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path, { end: end - 1 })) hash.update(chunk as Buffer);
  const checksum = await readAt(file, end, checksumBytes);
  if (!hash.digest().equals(checksum)) {
    const problem = `the backup ${path} is damaged or cut short: its checksum does not match`;
    throw new SynodError('corrupt', `${problem}. Use another copy`);
  }
  return { id: checksum.toString('hex', 0, 8), end };
}

/** Throws `SynodError` `invalid_argument` for a path among the files of a store, one of which the backup might replace. */
export function refusePlaceInStore(path: string): void {
  if (!existsSync(join(dirname(path), LOCK_FILE))) return;
  throw new SynodError('invalid_argument', `cannot write ${path}: that folder belongs to a store`);
}

/** Reads `length` bytes from the offset `at`. The result is shorter only if the file ends first. */
export async function readAt(file: FileHandle, at: number, length: number): Promise<Buffer> {
  const buffer = Buffer.alloc(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await file.read(buffer, filled, length - filled, at + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return buffer.subarray(0, filled);
}
