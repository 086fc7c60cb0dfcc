import { SynodError } from '@synod/kernel';
import { storeErrors } from '../error-fields.js';

/**
 * An internal error that describes damage to a store's files. `damagedStore` converts it into the error that callers
 * see.
 */
export class Damage extends Error {
  override readonly name = 'Damage';
}

/** Runs `use`, and puts the file's name in front of the message of any `Damage` that it throws. */
export function inFile<T>(file: string, use: () => T): T {
  try {
    return use();
  } catch (error) {
    throw error instanceof Damage ? new Damage(`${file}: ${error.message}`) : error;
  }
}

/** Converts `Damage` into the `SynodError` `corrupt` that names the store's directory. */
export function damagedStore(directory: string, { message }: Damage): SynodError {
  return corruptStore(directory, `is damaged: ${message}`);
}

/** A `corrupt` error that names its store. `what` completes `the store in …`. */
export function corruptStore(directory: string, what: string, options?: ErrorOptions): SynodError {
  return storeErrors.with(new SynodError('corrupt', `the store in ${directory} ${what}`, options), {
    store: directory,
  });
}
