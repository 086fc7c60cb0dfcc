import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SynodError } from '@synod/kernel';

/** The environment variable that chooses the system's temporary directory. */
export const temporaryVariable: string = process.platform === 'win32' ? 'TEMP' : 'TMPDIR';

/**
 * Creates a directory that only its owner can read, and returns its path. If that fails, as it does in a container with
 * a read-only root, it throws a `SynodError` `config` that says how to choose another place.
 *
 * @param prefix - The start of the directory's name.
 * @param parent - Default: the system's temporary directory.
 */
export function makeTemporaryDirectory(prefix: string, parent: string = tmpdir()): string {
  try {
    return mkdtempSync(join(parent, prefix));
  } catch (cause) {
    // The environment has no say in a parent that the caller has chosen.
    if (parent !== tmpdir()) throw cause;
    // Node's message continues with the system call and the path, and no field holds the part before them.
    const [reason] = (cause as Error).message.split(',');
    const advice = `Set ${temporaryVariable} to a writable directory on disk`;
    throw new SynodError('config', `cannot create a temporary directory in ${parent}: ${reason}. ${advice}`, { cause });
  }
}
