// A transfer id that is not a string is converted to text. If two ids get the same text, the second payment is reported
// as paid, but moves no money.
import { invalid, showArgument } from '@synod/kernel/internal/arguments';
import { nameOf } from '../calls/arguments.js';

/** The text that results from a failed conversion to a number, a `Date`, or a date of the common libraries. */
const failedConversion = /^(NaN|Invalid Date(Time)?)$/i;
const mostWarnings = 100;
const warned = new Set<string>();

/**
 * Returns the text of an id, and warns if other ids could have the same text. Throws `SynodError` `invalid_argument` if
 * the value cannot identify a transfer, such as `NaN` or a plain object.
 */
export function transferIdOf(name: string, id: unknown): string {
  if (typeof id === 'string') return id;
  const text = nameOf(name, id);
  if (failedConversion.test(text)) throw invalid(name, 'be a string', id);
  if (losesInformation(id, text) && !warned.has(text) && warned.size < mostWarnings) {
    warned.add(text);
    const risk = 'which other values become too, so two transfers may count as one';
    const message = `${name}: ${showArgument(id)} becomes the id ${JSON.stringify(text)}, ${risk}; pass a string`;
    process.emitWarning(message, { code: 'SYNOD_LOSSY_ID' });
  }
  return text;
}

/**
 * Whether different ids could have this text. Objects that are not listed here, such as a database's id, are trusted.
 */
function losesInformation(id: unknown, text: string): boolean {
  // A number beyond the safe integers may have been rounded already.
  if (typeof id === 'number' || id instanceof Number) return Math.abs(Number(id)) > Number.MAX_SAFE_INTEGER;
  if (Buffer.isBuffer(id)) return text.includes('\ufffd');
  if (typeof id !== 'object') return typeof id === 'function';
  // The text of a date has no milliseconds, and that of a list does not show where its items end.
  return 'toISOString' in id! || Array.isArray(id) || id instanceof Error;
}
