import { SynodError } from '@synod/kernel';

/** Returns what `make` returns, or the `SynodError` that it throws. So an invalid item of a batch fails alone. */
export function resultOrError<T>(make: () => T): T | SynodError {
  try {
    return make();
  } catch (error) {
    if (error instanceof SynodError) return error;
    throw error;
  }
}

/** Returns the `SynodError` that `check` throws, if any. */
export function validationError(check: () => void): SynodError | undefined {
  const result = resultOrError(check);
  return result instanceof SynodError ? result : undefined;
}
