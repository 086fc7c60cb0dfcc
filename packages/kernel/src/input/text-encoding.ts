import { Buffer, isUtf8 } from 'node:buffer';
import { SynodError } from '../errors.js';

/** Enough to recognise an encoding or a file format. */
export const headBytes = 4;

/**
 * The text of a file in UTF-8 or UTF-16, without its byte order mark. Throws `SynodError` `invalid_argument` if it is not
 * text. `format` is suggested in errors. With `lenient`, bytes that are not UTF-8 become U+FFFD.
 */
export function textOf(bytes: Uint8Array, { format, lenient }: { format: string; lenient: boolean }): string {
  const encoding = encodingOf(bytes, format);
  if (encoding === 'utf-8' && !lenient && !isUtf8(bytes)) throw notUtf8(format);
  const text = decoderFor(encoding, format)(bytes, true);
  if (text.includes('\0')) throw refusal(`contains binary data, not text: save it as ${format}`);
  return text;
}

export type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';
export type Decoder = (bytes: Uint8Array, isLast: boolean) => string;

/** Our formats begin with ASCII, so a zero byte shows UTF-16 without a byte order mark. */
export function encodingOf(bytes: Uint8Array, format: string): Encoding {
  const head = Buffer.from(bytes.subarray(0, headBytes)).toString('hex');
  if (head === '504b0304' || head === 'd0cf11e0') {
    throw refusal(`this is a workbook or another archive, not text: save it as ${format}`);
  }
  if (head.startsWith('1f8b')) throw refusal('is compressed with gzip: unpack it first');
  if (head === '25504446' || head === '7b5c7274') throw refusal(`is a PDF or RTF document: save it as ${format}`);
  if (head === 'fffe0000' || head === '0000feff') throw notUtf8(format);
  if (/^(fffe|(?!00)..00(?!00)..00)/.test(head)) return 'utf-16le';
  return /^(feff|00(?!00)..00(?!00))/.test(head) ? 'utf-16be' : 'utf-8';
}

export function decoderFor(encoding: Encoding, format: string): Decoder {
  const decoder = new TextDecoder(encoding, { fatal: encoding !== 'utf-8' });
  return (bytes, isLast) => {
    try {
      return decoder.decode(bytes, { stream: !isLast });
    } catch {
      throw refusal(`is damaged UTF-16 text: save it as ${format} in UTF-8`);
    }
  };
}

export function notUtf8(format: string): SynodError {
  return refusal(`is not UTF-8 text: save it as ${format} in UTF-8`);
}

export function refusal(what: string): SynodError {
  return new SynodError('invalid_argument', what);
}
