import { asSynodError } from '../errors/wire-errors.js';

/** Rethrows an error, unless it is the cancellation that the watcher's own signal caused. */
export function endQuietly(error: unknown, signal: AbortSignal | undefined): void {
  if (!(signal?.aborted && asSynodError(error).code === 'cancelled')) throw error;
}
