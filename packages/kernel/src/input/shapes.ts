// The shapes of the commands that programs give to a machine. An exception inside a step stops the node, so a machine
// reads each command through its shape first, and answers a wrong one with an error before it changes any state.
import { SynodError } from '../errors.js';
import { checkString, invalid } from './arguments.js';

/**
 * Returns the value of the field `name` in the form that its type declares, or throws `invalid_argument`. A value that
 * has that form already is returned itself. One with the same meaning, such as `'5'` for 5, is converted.
 */
export type Shape = (name: string, value: unknown) => unknown;

/** The shape of each field of an object. Other fields are not checked. */
export type Fields = Readonly<Record<string, Shape>>;

export const text: Shape = checkString;

export function number(name: string, value: unknown): number {
  const isConvertible = typeof value === 'bigint' || (typeof value === 'string' && value.trim() !== '');
  const converted = isConvertible ? Number(value) : value;
  if (typeof converted === 'number' && !Number.isNaN(converted)) return converted;
  throw invalid(name, 'be a number', value);
}

/** A bound of a page: a whole number of any sign, or infinity. */
export function bound(name: string, value: unknown): number {
  const converted = number(name, value);
  if (Math.floor(converted) === converted) return converted;
  throw invalid(name, 'be a whole number', value);
}

/** A number that `ByteWriter` can store. */
export function natural(name: string, value: unknown): number {
  const converted = number(name, value);
  if (Number.isSafeInteger(converted) && converted >= 0) return converted;
  throw invalid(name, 'be a whole number of at least 0', value);
}

export function bigint(name: string, value: unknown): bigint {
  if (typeof value === 'bigint') return value;
  throw invalid(name, 'be a bigint', value);
}

/** A `Uint8Array`. Any other list of bytes, such as an array or a `Uint8Array` of another realm, is copied into one. */
export function bytes(name: string, value: unknown): Uint8Array {
  if (value instanceof Uint8Array) return value;
  if (value === '') return new Uint8Array();
  if (isListOfBytes(value)) return new Uint8Array(value);
  throw invalid(name, 'be bytes, such as a Buffer or a Uint8Array', value);
}

function isListOfBytes(value: unknown): value is ArrayLike<number> {
  if (typeof value !== 'object' || value === null) return false;
  const list = value as ArrayLike<unknown> & { readonly BYTES_PER_ELEMENT?: number };
  if (!Number.isSafeInteger(list.length) || list.length < 0) return false;
  // This includes an `Int8Array`, whose negative numbers stand for the bytes that it holds.
  if (list.BYTES_PER_ELEMENT === 1) return true;
  for (let at = 0; at < list.length; at++) {
    const item = list[at];
    const isByte = typeof item === 'number' && Number.isInteger(item) && item >= 0 && item <= 255;
    if (!isByte) return false;
  }
  return true;
}

export function oneOf(...choices: readonly string[]): Shape {
  return (name, value) => {
    const choice = value instanceof String ? value.valueOf() : value;
    if (choices.includes(choice as string)) return choice;
    throw invalid(name, `be one of ${choices.join(', ')}`, value);
  };
}

/** A field that may be absent. `null` counts as absent. */
export function optional(shape: Shape): Shape {
  return (name, value) => (value === undefined || value === null ? undefined : shape(name, value));
}

export function listOf(shape: Shape): Shape {
  return (name, value) => {
    if (!Array.isArray(value)) throw invalid(name, 'be an array', value);
    // Unlike `map`, `Array.from` also visits the holes of an array.
    const items = Array.from(value, (item) => shape(name, item));
    const isUnchanged = items.every((item, at) => item === value[at]);
    return isUnchanged ? (value as unknown[]) : items;
  };
}

export function objectOf(fields: Fields): Shape {
  const entries = Object.entries(fields);
  return (name, value) => {
    const given = checkObject(name, value);
    let read = given;
    for (const [field, shape] of entries) {
      const before = given[field];
      const after = shape(field, before);
      if (after !== before) read = { ...read, [field]: after };
    }
    return read;
  };
}

/** An object whose field `type` selects its shape. */
export function unionOf<Type extends string>(types: Readonly<Record<Type, Shape>>): Shape {
  const shapes = new Map<unknown, Shape>(Object.entries(types));
  return (name, value) => {
    const { type } = checkObject(name, value);
    const shape = shapes.get(type);
    if (!shape) throw invalid('type', `be one of ${Object.keys(types).join(', ')}`, type);
    return shape(name, value);
  };
}

export function checkObject(name: string, value: unknown): Readonly<Record<string, unknown>> {
  if (typeof value === 'object' && value !== null) return value as Record<string, unknown>;
  throw invalid(name, 'be an object', value);
}

/** Returns the command in its declared form, or the error with which the machine must answer it. */
export function readCommand<Command>(shape: Shape, command: Command): Command | SynodError {
  try {
    return shape('command', command) as Command;
  } catch (cause) {
    if (cause instanceof SynodError && cause.code === 'invalid_argument') return cause;
    const why = cause instanceof Error ? `: ${cause.message}` : '';
    return new SynodError('invalid_argument', `command: cannot be read${why}`, { cause });
  }
}
