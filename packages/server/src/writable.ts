import { constants, mkdir, mkdtemp, open, rmdir, stat, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { SynodError } from '@synod/kernel';

/**
 * Creates a directory if it is missing, and checks that it is writable. Rejects with `SynodError` `invalid_argument`.
 */
export async function ensureWritable(name: string, path: string): Promise<void> {
  try {
    await make(path);
    // Try a real write, because permissions do not tell enough: the disk may be read-only, and not even root can create
    // a directory in /proc.
    await rmdir(await mkdtemp(join(path, '.synod-')));
  } catch (error) {
    throw refused(`${name} ${path}`, error, 'a writable directory');
  }
}

/**
 * Opens or creates an output file without truncating it, so that a wrong path is noticed early. Call `emptied` before
 * writing. Rejects with `SynodError` `invalid_argument`.
 */
export async function openWritable(name: string, path: string): Promise<FileHandle> {
  try {
    return await open(path, constants.O_WRONLY | constants.O_CREAT);
  } catch (error) {
    throw refused(`${name} ${path}`, error, 'a writable file');
  }
}

/** Truncates the file, unless it is a pipe or a device. */
export async function emptied(file: FileHandle): Promise<FileHandle> {
  if ((await file.stat()).isFile()) await file.truncate();
  return file;
}

/**
 * Creates a directory and its parents. Avoids Node's `recursive` option, which retries for ever below a directory that
 * refuses new entries, such as /proc.
 */
async function make(path: string, hasParent = false): Promise<void> {
  try {
    await mkdir(path);
  } catch (error) {
    if (await isFolder(path)) return;
    if (hasParent || (error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    const parent = dirname(path);
    if (!(await isFolder(parent))) await make(parent);
    await make(path, true); // the parent may have been made by another server just now
  }
}

async function isFolder(path: string): Promise<boolean> {
  return stat(path).then(
    (found) => found.isDirectory(),
    () => false,
  );
}

const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'the parent directory does not exist',
  EEXIST: 'it is a file or a broken symbolic link',
  EISDIR: 'it is a directory',
  ENOTDIR: 'a part of its path is a file',
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EROFS: 'the file system is read-only',
};

function refused(what: string, error: unknown, needed: string): SynodError {
  const { code = '', message } = error as NodeJS.ErrnoException;
  return new SynodError('invalid_argument', `${what}: ${reasons[code] ?? message}; expected ${needed}`, {
    cause: error,
  });
}
