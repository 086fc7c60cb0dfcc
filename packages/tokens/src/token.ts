import { isText } from '@synod/kernel';
import { invalid } from '@synod/kernel/internal/arguments';
import type { Hashed } from './arg-min.js';
import type { Domain } from './domain.js';
import { invalidField } from './invalid-field.js';

/** A token as it is read. */
export interface Token {
  readonly id: string;
  readonly name: string;
  readonly domain: Domain;
  /** The least hash of [low, mid); undefined when low = mid. */
  readonly partial: Hashed | undefined;
  /** The least hash of [low, high). */
  readonly final: Hashed;
}

const maxIdBytes = 256;
const maxNameBytes = 1024;

/**
 * Throws `invalid_argument` unless the id is text of 1 to 256 bytes in UTF-8 without control characters and U+FFFD.
 * Slashes, `..` and `__proto__` are ids like any other: no path and no property is ever named after one.
 */
export function checkId(id: string): void {
  if (id === '') throw invalidField('id', 'is empty');
  checkText(id, 'id', maxIdBytes);
  if (/\p{Cc}/u.test(id)) throw invalidField('id', 'contains a control character');
  // No register has such a key.
  if (!isText(id)) throw invalidField('id', 'contains U+FFFD, the replacement character for invalid text');
}

/** Throws `invalid_argument` unless the name is text of at most 1024 bytes in UTF-8. Any character may stand in it. */
export function checkName(name: string): void {
  checkText(name, 'name', maxNameBytes);
}

function checkText(text: string, field: 'id' | 'name', maxBytes: number): void {
  if (typeof text !== 'string') throw invalid(field, 'be a string', text);
  const bytes = Buffer.byteLength(text);
  if (bytes > maxBytes) throw invalidField(field, `has ${bytes} bytes: the limit is ${maxBytes}`);
  if (/\p{Surrogate}/u.test(text)) throw invalidField(field, 'is not well-formed Unicode');
}
