import { constants, mkdir, mkdtemp, open, rmdir, stat, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { SynodError } from '@synod/kernel';

/**
 * Makes a folder that an operator names, unless it is there, and sees whether it takes anything. Rejects with `SynodError`
 * `invalid_argument`.
 */
export async function ensureWritable(name: string, path: string): Promise<void> {
  try {
    await make(path);
    // Permissions do not tell it all: a disk may be read-only, and /proc takes nothing from anybody.
    await rmdir(await mkdtemp(join(path, '.synod-')));
  } catch (error) {
    throw refused(`${name} ${path}`, error, 'a writable directory');
  }
}

/**
 * Opens a file that an operator names, before there is anything to write: what it holds stays until it is `emptied`. Rejects
 * with `SynodError` `invalid_argument`.
 */
export async function openWritable(name: string, path: string): Promise<FileHandle> {
  try {
    return await open(path, constants.O_WRONLY | constants.O_CREAT);
  } catch (error) {
    throw refused(`${name} ${path}`, error, 'a writable file');
  }
}

/** The same file, without what it held. A pipe, or a device, holds nothing. */
export async function emptied(file: FileHandle): Promise<FileHandle> {
  if ((await file.stat()).isFile()) await file.truncate();
  return file;
}

/** Not `recursive`: where a folder is there but takes none, as /proc, Node would try for ever. */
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
