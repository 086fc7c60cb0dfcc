/**
 * Turns the bytes of files that people save into text. It is an entry point of its own, because it reads files.
 *
 * @packageDocumentation
 */
import { Buffer, isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { decoderFor, encodingOf, headBytes, notUtf8, refusal, textOf } from './input/text-encoding.js';
import type { Decoder, Encoding } from './input/text-encoding.js';

const mebibyte = 2 ** 20;
const maxLineMiB = 64;

export interface TextFileOptions {
  /** The size limit of the file. */
  readonly maxMiB: number;
  /** The format to suggest in errors, such as `CSV`. */
  readonly format: string;
  /** Bytes that are not UTF-8 become U+FFFD instead of an error. For files with parts that are ignored. */
  readonly lenient?: boolean;
}

/**
 * Reads a file in UTF-8 or UTF-16, and removes its byte order mark. Rejects with `SynodError` `invalid_argument` if it
 * is too large or not text, and with the system's error if it cannot be read.
 */
export async function readTextFile(path: string, options: TextFileOptions): Promise<string> {
  const { maxMiB, format, lenient = false } = options;
  const checkSize = (size: number): void => {
    if (size > maxMiB * mebibyte) throw refusal(`is larger than the limit of ${maxMiB} MiB`);
  };
  checkSize((await stat(path)).size);
  const pieces: Buffer[] = [];
  let size = 0;
  // A pipe has no size in advance.
  for await (const piece of createReadStream(path, { highWaterMark: mebibyte }) as AsyncIterable<Buffer>) {
    checkSize((size += piece.length));
    pieces.push(piece);
  }
  return textOf(Buffer.concat(pieces), { format, lenient });
}

/**
 * Converts a stream of lines in UTF-8 or UTF-16 to UTF-8. A piece is valid until the next one is requested. Throws
 * `SynodError` `invalid_argument` if the stream is not text, or if a line is longer than 64 MiB.
 */
export async function* utf8Pieces(
  source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  format: string,
): AsyncGenerator<Uint8Array> {
  let encoding: Encoding | undefined;
  let decode: Decoder | undefined;
  let held: Uint8Array = Buffer.alloc(0);
  let lineBytes = 0;
  const convert = (bytes: Uint8Array, isLast: boolean): Uint8Array => {
    encoding ??= encodingOf(bytes, format);
    const end = isLast || encoding !== 'utf-8' ? bytes.length : wholeCharacters(bytes);
    held = Buffer.from(bytes.subarray(end));
    if (encoding !== 'utf-8') return Buffer.from((decode ??= decoderFor(encoding, format))(bytes, isLast));
    if (!isUtf8(bytes.subarray(0, end))) throw notUtf8(format);
    return bytes.subarray(0, end);
  };
  for await (const piece of source) {
    const bytes = held.length > 0 ? Buffer.concat([held, piece]) : piece;
    // A short line in ASCII is complete: its writer may be waiting for the answer.
    if (encoding === undefined && bytes.length < headBytes && bytes.at(-1) !== 0x0a) {
      held = Buffer.from(bytes);
      continue;
    }
    const converted = convert(bytes, false);
    const lineFeed = converted.lastIndexOf(0x0a);
    lineBytes = lineFeed === -1 ? lineBytes + converted.length : converted.length - lineFeed - 1;
    if (lineBytes > maxLineMiB * mebibyte) throw refusal(`has a line longer than the limit of ${maxLineMiB} MiB`);
    yield converted;
  }
  yield convert(held, true);
}

/** The form in which names are compared when they do not match exactly: lower case, Unicode NFC. */
export function foldName(name: string): string {
  return name.toLowerCase().normalize('NFC');
}

/** The length of `bytes` without a last UTF-8 character that may continue in the next piece. */
function wholeCharacters(bytes: Uint8Array): number {
  for (let at = bytes.length - 1; at >= Math.max(0, bytes.length - 3) && bytes[at]! >= 0x80; at--) {
    if (bytes[at]! >= 0xc0) return at;
  }
  return bytes.length;
}
