import { isText } from '@synod/kernel';
import { reject } from './wire-checks.js';

/** The limit that ledger_service.proto sets for names, in UTF-16 code units. */
const maxNameLength = 128;

/** The limit that register_service.proto sets for keys, in UTF-16 code units. */
export const maxKeyLength = 512;

/*
 * The characters that a name must not contain. Control characters could forge lines in logs and terminals. A decoder
 * turns invalid UTF-8 into U+FFFD, and an encoder does the same with lone surrogates, so two different names that
 * contain either could become the same name.
 */
const forbidden = /[\p{Cc}\p{Cs}\uFFFD]/u;

/** Checks the name of an account, a server or a transfer. Throws `SynodError` `invalid_argument`, naming the field. */
export function checkName(name: string, field: string): string {
  if (name === '') reject(field, 'is empty');
  if (name.length > maxNameLength) reject(field, `is longer than ${maxNameLength} characters`);
  if (forbidden.test(name)) reject(field, 'has control characters, or is not valid Unicode');
  return name;
}

/**
 * Checks a key. It must not contain U+FFFD or lone surrogates: a decoder turns invalid UTF-8 into U+FFFD, and an
 * encoder does the same with lone surrogates, so two different keys could become the same key. Throws `SynodError`
 * `invalid_argument`, naming the field.
 */
export function checkKey(key: string, field = 'key'): string {
  if (key === '') reject(field, 'is empty');
  if (key.length > maxKeyLength) reject(field, `is longer than ${maxKeyLength} characters`);
  if (!isText(key)) reject(field, 'is not valid Unicode');
  return key;
}
