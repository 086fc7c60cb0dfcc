import { escapeLine } from '@synod/kernel';

/** Escapes text for one row of the screen, where tabs and halves of characters do harm too. */
export function clean(text: string): string {
  return escapeLine(text).replace(/[\t\p{Surrogate}]/gu, (char) => (char === '\t' ? '\\u0009' : '\ufffd'));
}
