import { isText } from '@synod/kernel';
import { reject } from './wire-checks.js';

/** The limit that ledger_service.proto sets for names, in UTF-16 code units. */
const maxNameLength = 128;

/** The limit that register_service.proto sets for keys, in UTF-16 code units. */
export const maxKeyLength = 512;

/*
 * Control characters would forge lines in logs and terminals. U+FFFD is what a decoder makes of bytes that are not
 * UTF-8, and lone surrogates are what an encoder would turn into it: two such names could become one.
 */
const forbidden = /[\p{Cc}\p{Cs}\uFFFD]/u;

/** A name of an account, a server or a transfer. Throws `SynodError` `invalid_argument`, naming the field. */
export function checkName(name: string, field: string): string {
  if (name === '') reject(field, 'is empty');
  if (name.length > maxNameLength) reject(field, `is longer than ${maxNameLength} characters`);
  if (forbidden.test(name)) reject(field, 'has control characters, or is not valid Unicode');
  return name;
}

/**
 * U+FFFD is what a decoder makes of bytes that are not UTF-8, and lone surrogates are what an encoder would turn into
 * it: two such keys could become one. Throws `SynodError` `invalid_argument`, naming the field.
 */
export function checkKey(key: string, field = 'key'): string {
  if (key === '') reject(field, 'is empty');
  if (key.length > maxKeyLength) reject(field, `is longer than ${maxKeyLength} characters`);
  if (!isText(key)) reject(field, 'is not valid Unicode');
  return key;
}
