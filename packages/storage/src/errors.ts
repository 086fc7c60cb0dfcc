// Converts the failures of LevelDB and of the file system into `SynodError`s.
import { SynodError, type ErrorCode } from '@synod/kernel';
import { corruptStore } from './files/damage.js';

/**
 * The system errors that mean a failing, full or read-only disk. `openError` counts other errors of Node's system
 * calls, such as a denied permission, as configuration errors.
 */
const ofTheDisk = new Set<string | undefined>(['EIO', 'ENOSPC', 'EROFS', 'EDQUOT']);

export function locked(directory: string, cause?: Error): SynodError {
  return new SynodError('config', `the store in ${directory} is locked: a running process has it open`, { cause });
}

/** Converts a failure to open a store into a `SynodError`. */
export function openError(directory: string, error: unknown): SynodError {
  const cause = rootOf(error);
  if (cause.code === 'LEVEL_LOCKED') return locked(directory, cause);
  if (cause.code === 'LEVEL_CORRUPTION') {
    return corruptStore(directory, `is damaged: ${cause.message}`, { cause });
  }
  const code: ErrorCode = cause.syscall === undefined || ofTheDisk.has(cause.code) ? 'storage_failed' : 'config';
  return new SynodError(code, `cannot open the store in ${directory}: ${cause.message}`, { cause });
}

/**
 * Converts a failed read into a `SynodError`, unless it is one already: `corrupt` if LevelDB found damage,
 * `unavailable` if the store is closed, and otherwise `storage_failed`.
 */
export function readError(what: string, error: unknown): SynodError {
  if (error instanceof SynodError) return error;
  const cause = rootOf(error);
  if (cause.code === 'LEVEL_CORRUPTION') {
    return new SynodError('corrupt', `stored bytes of ${what} are damaged: ${cause.message}`, { cause });
  }
  const code: ErrorCode = cause.code?.endsWith('NOT_OPEN') ? 'unavailable' : 'storage_failed';
  return new SynodError(code, `cannot read ${what}: ${cause.message}`, { cause });
}

/** The innermost cause of an error. abstract-level wraps LevelDB's errors in errors of its own. */
export function rootOf(error: unknown): NodeJS.ErrnoException {
  let root = error as NodeJS.ErrnoException;
  while (root.cause) root = root.cause as NodeJS.ErrnoException;
  return root;
}

/** The first line of what was thrown. */
export function firstLineOf(error: unknown): string {
  const message = String((error as Partial<Error> | undefined)?.message ?? error);
  return message.trim().split('\n')[0]!;
}
