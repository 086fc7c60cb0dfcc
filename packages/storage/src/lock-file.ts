// Definitions that are shared by the two ways to lock a directory, which lock.ts describes.
import { firstLineOf } from './errors.js';

/** The empty file that is locked in order to lock its directory. The file stays when the lock is released. */
export const LOCK_FILE = 'LOCK.synod';

/** Releases a lock. It must be called only once. */
export type Unlock = () => Promise<void>;

/** The directory's file system cannot lock `LOCK_FILE`, or lacks the symbolic links that process-lock.ts needs. */
export class LocksUnavailable extends Error {
  /** The first line of the underlying error's message. */
  readonly reason: string;

  constructor(cause: unknown) {
    const reason = firstLineOf(cause);
    super(`the file system has no locks (${reason})`, { cause });
    this.reason = reason;
  }
}
