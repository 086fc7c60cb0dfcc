import { escapeLine } from '@synod/kernel';

/** Escapes text for one row of the screen, including tabs and lone surrogates. */
export function clean(text: string): string {
  return escapeLine(text).replace(/[\t\p{Surrogate}]/gu, (char) => (char === '\t' ? '\\u0009' : '\ufffd'));
}
