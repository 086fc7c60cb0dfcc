// Notices that another process has opened a store that this one has open.
//
// The lock does not reach across a folder that is shared with a virtual machine, nor across NFS once the owner was cut
// off for longer than its lease. But every open makes `CURRENT` name a new manifest, and reads the journal only after
// that. Say that S1 syncs an entry, and then finds its own manifest in `CURRENT`. If S2 opens the store later, it
// recovers that entry. If S1 finds another manifest, S2 may have missed the entry, so S1 must not acknowledge it.
//
// `CURRENT` is opened for each read, because on Windows an open file would block the next owner.
import { closeSync, openSync, readSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { storeErrors } from './error-fields.js';
import { CURRENT_TEXT } from './files/store-files.js';

/** The path of a store's `CURRENT`, and the name of the manifest that this process's open has written. */
export interface OwnManifest {
  readonly path: string;
  readonly name: string;
}

/** The cause for which an owner stops. Its former workers receive this text, and recognize it. */
export const openedElsewhere = 'another process has opened the store, although its owner had locked it';
export const sharedMountAdvice =
  'File locks are not reliable on NFS, SMB or a folder that is shared with a virtual machine. Keep the data directory on ' +
  'a local disk or volume of one host';
/** A copy of an older store over this one also makes `CURRENT` name another manifest. */
const copyAdvice =
  'If files were instead copied over the running store, treat it as damaged (docs/operating/replacing.md#a-damaged-store)';
export const otherOwnerProblem: string = `${openedElsewhere}. ${sharedMountAdvice}, and then restart this process. ${copyAdvice}`;

/** Whether `CURRENT` names another manifest. A file that cannot be read, or that names none, proves nothing. */
export function namesAnotherNow({ path, name }: OwnManifest): boolean {
  try {
    return namesAnother(readCurrent(path), name);
  } catch {
    return false;
  }
}

const currentBytes = Buffer.alloc(64);

/** Every write pays for this read, and `readFileSync` takes twice as long. */
function readCurrent(path: string): string {
  const descriptor = openSync(path, 'r');
  try {
    const length = readSync(descriptor, currentBytes);
    return currentBytes.toString('latin1', 0, length);
  } finally {
    closeSync(descriptor);
  }
}

/** Like `namesAnotherNow`, in Node's thread pool. */
export async function namesAnotherInPool({ path, name }: OwnManifest): Promise<boolean> {
  const text = await readFile(path, 'latin1').catch(() => '');
  return namesAnother(text, name);
}

function namesAnother(text: string, ownName: string): boolean {
  const name = CURRENT_TEXT.exec(text)?.[1];
  return name !== undefined && name !== ownName;
}

export function otherOwnerError(): Error {
  return storeErrors.with(new Error(otherOwnerProblem), { hasOtherOwner: true });
}

/** Whether an error, or one of its causes, is an `otherOwnerError`. */
export function isByOtherOwner(error: unknown): boolean {
  if (!error) return false;
  return storeErrors.of(error).hasOtherOwner === true || isByOtherOwner((error as Error).cause);
}
