import { decodeToken, SynodError, tokenIn, type KeyedCell } from '@synod/client';
import type { NodeCell } from '../model/node-cell.js';

/** Formats a cell for display: a token by name, domain and state, and other values as text if they are UTF-8. */
export function nodeCellOf({ key, cell: { counter, writer, value } }: KeyedCell): NodeCell {
  const token = tokenIn(key);
  const tag = [counter, writer] as const;
  if (token !== undefined && value) return { key, token, tag, ...describeToken(value) };
  return { key, token, tag, value: value && showValue(value) };
}

/** `abc [1, 5, 10)  partial x=4 hash 2207634929195471568` */
function describeToken(value: Uint8Array): Pick<NodeCell, 'value' | 'written'> {
  try {
    const token = decodeToken(value);
    if (token.kind === 'created') return { value: 'created, not written' };
    const { name, domain, partial } = token;
    const state = partial ? `x=${partial.x} hash ${partial.hash}` : 'none';
    const text = `${name} [${domain.low}, ${domain.mid}, ${domain.high})  partial ${state}`;
    return { value: text, written: { name, domain, partial } };
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    return { value: `unreadable: ${error.message}` };
  }
}

/** Characters of a long value that are kept: more than any screen is wide. */
const shownCharacters = 500;

function showValue(value: Uint8Array): string {
  const start = Buffer.from(value.buffer, value.byteOffset, value.byteLength).subarray(0, 4 * shownCharacters);
  const text = start.toString();
  if (text.includes('\ufffd')) return `${value.length} bytes: ${start.subarray(0, 32).toString('hex')}`;
  return text.slice(0, shownCharacters);
}
