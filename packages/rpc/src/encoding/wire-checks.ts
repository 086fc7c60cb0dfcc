import { invariant, SynodError } from '@synod/kernel';
import { asBuffer } from './as-buffer.js';

/*
 * Protobuf decoding is lenient: a missing field reads as zero, an empty text or undefined. These checks validate
 * received values before they are used. `field` names the value in the error message.
 */

/** Throws `SynodError` `invalid_argument`. */
export function reject(field: string, problem: string): never {
  throw new SynodError('invalid_argument', `${field} ${problem}`);
}

export function required<T>(value: T | undefined, field: string): T {
  return value ?? reject(field, 'is missing');
}

export function nonEmpty(text: string, field: string): string {
  return text === '' ? reject(field, 'is empty') : text;
}

/** Checks that a number is at least 1. The decoder has already refused numbers above 2^53-1. */
export function positive(value: number, field: string): number {
  return value < 1 ? reject(field, 'must be at least 1') : value;
}

/** Checks that there are exactly `length` bytes, and returns them as lower-case hexadecimal digits. */
export function hex(bytes: Uint8Array, length: number, field: string): string {
  if (bytes.length !== length) reject(field, `has ${bytes.length} bytes instead of ${length}`);
  return asBuffer(bytes).toString('hex');
}

/** The inverse of `hex`. `text` must encode exactly `length` bytes. */
export function unhex(text: string, length: number): Buffer {
  const bytes = Buffer.from(text, 'hex');
  invariant(bytes.length === length && text.length === 2 * length, `'${text}' is hexadecimal for ${length} bytes`);
  return bytes;
}
