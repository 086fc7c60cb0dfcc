// Checks of the arguments that programs pass to the libraries. Values from JSON or from a database have whatever type they
// have, so a call checks them before it joins anything that it shares with other calls, such as a batch or a queue.
import { inspect } from 'node:util';
import { SynodError } from '../errors.js';

/** The definite error for an argument. It can show any value, which a template string cannot. */
export function invalid(name: string, must: string, value: unknown): SynodError {
  return new SynodError('invalid_argument', `${name}: must ${must}, got ${showArgument(value)}`);
}

export function showArgument(value: unknown): string {
  return inspect(value, { breakLength: Infinity, maxStringLength: 100, depth: 1 });
}

/** For an object whose fields are all optional. A number passes, because `keys.map(kv.get, kv)` gives an index. */
export function checkNotNull(name: string, value: unknown): void {
  if (value === null) throw invalid(name, 'be an object', value);
}

export function checkFunction<F>(name: string, value: F): F {
  if (typeof value !== 'function') throw invalid(name, 'be a function', value);
  return value;
}

export function checkSignal(signal: AbortSignal | undefined): void {
  if (signal !== undefined && typeof signal?.addEventListener !== 'function')
    throw invalid('signal', 'be an AbortSignal', signal);
}

/** Returns the string, also that of a `String` object. */
export function checkString(name: string, value: unknown): string {
  if (typeof value === 'string') return value;
  if (value instanceof String) return value.valueOf();
  throw invalid(name, 'be a string', value);
}

/** Returns a copy in which a hole is `undefined`, because `map` and `forEach` would skip it. */
export function checkList<T>(name: string, list: readonly T[]): T[] {
  if (typeof list?.[Symbol.iterator] !== 'function' || typeof list.map !== 'function')
    throw invalid(name, 'be an array', list);
  return [...list];
}

/** Like `String`, but it never throws. An object without a prototype reads as a plain one does. */
export function textOf(value: unknown): string {
  try {
    return String(value);
  } catch {
    return Object.prototype.toString.call(value);
  }
}

/** Shows a value as JSON in a message. Unlike `JSON.stringify`, it also takes a bigint or a circular object. */
export function jsonOf(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    return inspect(value, { breakLength: Infinity, depth: 1 });
  }
}
