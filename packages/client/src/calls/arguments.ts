// The checks of arguments that only this library needs. Each throws `SynodError` `invalid_argument`.
import { setMaxListeners } from 'node:events';
import { checkSignal, invalid, textOf } from '@synod/kernel/internal/arguments';

export function checkObject(name: string, value: unknown): void {
  if (Object(value) !== value) throw invalid(name, 'be an object', value);
}

/**
 * Converts a name to text. It is for the names that have always been converted, so that a number or a database's id
 * object works. A plain object is refused, because all plain objects have the same text, and two transfers would count
 * as one.
 */
export function nameOf(name: string, value: unknown): string {
  if (typeof value === 'string') return value;
  const text = textOf(value);
  const lacksText = value === undefined || value === null || typeof value === 'symbol' || text.startsWith('[object ');
  if (lacksText) throw invalid(name, 'be a string', value);
  return text;
}

/** Checks an optional count that is sent as a 32-bit number. The count may be given as a string of digits. */
export function checkCount(name: string, value: unknown): void {
  if (value === undefined) return;
  const count = typeof value === 'string' ? Number(value) : value;
  const isValid = typeof count === 'number' && Number.isInteger(count) && count >= 0 && count < 2 ** 32;
  if (!isValid) throw invalid(name, 'be a whole number from 0 to 2^32-1', value);
}

/** Takes whatever converts to a number, such as the digits of an environment variable. Returns NaN for the rest. */
export function numberOf(value: unknown): number {
  try {
    return Number(value);
  } catch {
    return NaN;
  }
}

/** Lifts a signal's limit of listeners. Many calls may share one signal, and Node would warn from the eleventh on. */
export function allowManyListeners(signal: AbortSignal): void {
  checkSignal(signal);
  try {
    setMaxListeners(0, signal);
  } catch {
    throw invalid('signal', 'be an AbortSignal', signal);
  }
}

/**
 * Aborts `controller` when the signal fires, until the returned function is called. With `AbortSignal.any`, Node would
 * keep some memory for each call for as long as the signal lives.
 */
export function abortWith(controller: AbortController, signal: AbortSignal | undefined): () => void {
  if (!signal) return () => {};
  allowManyListeners(signal);
  const abort = (): void => controller.abort(signal.reason);
  if (signal.aborted) abort();
  signal.addEventListener('abort', abort);
  return () => signal.removeEventListener('abort', abort);
}

/** A signal that fires with the caller's, or with the library's own. It is for a stream; a call uses `abortWith`. */
export function eitherSignal(given: AbortSignal | undefined, own: AbortSignal): AbortSignal {
  try {
    return given ? AbortSignal.any([given, own]) : own;
  } catch {
    throw invalid('signal', 'be an AbortSignal', given);
  }
}
