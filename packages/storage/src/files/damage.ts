import { SynodError } from '@synod/kernel';
import { storeErrors } from '../error-fields.js';

/** What is wrong with the files of a database, in words. */
export class Damage extends Error {
  override readonly name = 'Damage';
}

/** Names the file in whatever damage `use` finds in it. */
export function inFile<T>(file: string, use: () => T): T {
  try {
    return use();
  } catch (error) {
    throw error instanceof Damage ? new Damage(`${file}: ${error.message}`) : error;
  }
}

/** What it means for the store that it is in. */
export function damagedStore(directory: string, { message }: Damage): SynodError {
  return corruptStore(directory, `is damaged: ${message}`);
}

/** A `corrupt` error that names its store. `what` completes `the store in …`. */
export function corruptStore(directory: string, what: string, options?: ErrorOptions): SynodError {
  return storeErrors.with(new SynodError('corrupt', `the store in ${directory} ${what}`, options), {
    store: directory,
  });
}
