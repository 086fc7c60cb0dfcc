import { SynodError } from '@synod/kernel';
import { decodeToken } from './token-codec.js';
import { tokenIn } from './token-key.js';

/** How many bytes of a value that is no token are shown. */
const shownBytes = 60;

/** The value of a register in one short line: a token by name, domain and state, and anything else as text or hex. */
export function showValue(key: string, value: Uint8Array): string {
  if (tokenIn(key) === undefined) return showBytes(value);
  try {
    const token = decodeToken(value);
    if (token.kind === 'created') return 'created, not written';
    const { name, domain, partial } = token;
    const state = partial ? `x=${partial.x}` : 'none';
    return `${JSON.stringify(name)} [${domain.low}, ${domain.mid}, ${domain.high}) partial ${state}`;
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    return showBytes(value);
  }
}

function showBytes(value: Uint8Array): string {
  const start = value.subarray(0, shownBytes);
  const isCut = value.length > shownBytes;
  // A stream may end inside a character.
  const text = new TextDecoder().decode(start, { stream: isCut });
  const isText = !text.includes('\ufffd');
  const shown = isText ? JSON.stringify(text) : `0x${Array.from(start, hexOf).join('')}`;
  return isCut ? `${shown}… (${value.length} bytes)` : shown;
}

function hexOf(byte: number): string {
  return byte.toString(16).padStart(2, '0');
}
