// The calls of a disk thread, for callers that block the event loop or use Node's thread pool instead.
import { fdatasync, statSync, write } from 'node:fs';
import { stat } from 'node:fs/promises';
import { promisify } from 'node:util';
import { namesAnotherInPool } from '../other-owner.js';
import type { FileIdentity } from '../portable-files.js';
import type { OpenedFile, WriteResult } from './thread-source.js';

/** The file at a path, if there is one. */
export type Found = FileIdentity | undefined;

export async function writeInPool(
  { descriptor, manifest }: OpenedFile,
  bytes: Uint8Array,
  at: number,
): Promise<WriteResult> {
  if (manifest && (await namesAnotherInPool(manifest))) return 'otherManifest';
  for (let done = 0; done < bytes.length;) {
    const { bytesWritten } = await promisify(write)(descriptor, bytes, done, bytes.length - done, at + done);
    done += bytesWritten;
  }
  await promisify(fdatasync)(descriptor);
  return manifest && (await namesAnotherInPool(manifest)) ? 'otherManifest' : undefined;
}

export function findInPool(paths: readonly string[]): Promise<Found[]> {
  return Promise.all(paths.map((path) => stat(path, { bigint: true }).catch(unlessAbsent)));
}

export function findNow(path: string): Found {
  try {
    return statSync(path, { bigint: true });
  } catch (error) {
    return unlessAbsent(error);
  }
}

function unlessAbsent(error: unknown): undefined {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'ENOENT' && code !== 'ENOTDIR') throw error;
  return undefined;
}
