import { Buffer } from 'node:buffer';
import { invariant, isOneByte, stringInterner, writeVarint } from '@synod/kernel';
import { reject } from './wire-checks.js';

/**
 * Texts up to this length are written, and bytes up to twice this length are copied, by a loop in JavaScript. For
 * longer ones, Node's native functions are faster.
 */
const short = 64;

/**
 * Writes packed binary messages, one at a time, and reuses its buffer for each. Numbers and texts have the same
 * encoding as in Protobuf.
 */
export class PackedWriter {
  #bytes = Buffer.allocUnsafeSlow(4096);
  #length = 0;

  /** Starts a new message, and discards what was written before. If `type` is given, it becomes the first byte. */
  begin(type?: number): void {
    this.#length = 0;
    if (type !== undefined) this.byte(type);
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
  }

  /** Writes a whole number from 0 to 2^53-1 as a varint. */
  number(value: number): void {
    if (isOneByte(value)) this.byte(value);
    else this.#varint(value);
  }

  /** Writes the length of a text in bytes, and then the text as UTF-8. */
  text(value: string): void {
    this.#reserve(3 * value.length + 8);
    if (value.length <= short && this.#ascii(value)) return;
    const written = Buffer.byteLength(value);
    this.number(written);
    this.#length += this.#bytes.write(value, this.#length, 'utf8');
  }

  /** Writes the bytes as they are, without a length before them. */
  raw(value: Uint8Array): void {
    const { length } = value;
    this.#reserve(length);
    this.#bytes.set(value, this.#length);
    this.#length += length;
  }

  /** Begins a part that is prefixed with its length. Returns the offset of the part, to be passed to `close`. */
  open(): number {
    this.#reserve(1);
    return ++this.#length;
  }

  /** Ends the part that was opened last. */
  close(start: number): void {
    const length = this.#length - start;
    // `open` reserved one byte for the length, which is enough for nearly all parts. A longer part is moved.
    if (length < 0x80) return void (this.#bytes[start - 1] = length);
    let size = 1;
    for (let limit = 0x80; length >= limit; limit *= 0x80) size++;
    this.#reserve(size + 8);
    this.#bytes.copyWithin(start + size - 1, start, this.#length);
    this.#length = start - 1;
    this.number(length);
    this.#length += length;
  }

  /** Returns a copy of the message, which later writes do not change. */
  finish(): Buffer {
    return copyOf(this.#bytes, 0, this.#length);
  }

  #varint(value: number): void {
    invariant(Number.isSafeInteger(value) && value >= 0, 'a number to send is whole and from 0 to 2^53-1');
    this.#reserve(8);
    this.#length = writeVarint(this.#bytes, this.#length, value);
  }

  /** Writes a short text with its length if all of it is ASCII, and returns whether it did. */
  #ascii(value: string): boolean {
    const bytes = this.#bytes;
    const start = this.#length + 1;
    for (let i = 0; i < value.length; i++) {
      const code = value.charCodeAt(i);
      if (code > 0x7f) return false;
      bytes[start + i] = code;
    }
    this.#bytes[this.#length] = value.length;
    this.#length = start + value.length;
    return true;
  }

  #reserve(more: number): void {
    if (this.#length + more > this.#bytes.length) this.#grow(more);
  }

  #grow(more: number): void {
    const grown = Buffer.allocUnsafeSlow(2 * (this.#length + more));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }
}

/** Reads a packed message. Throws `SynodError` `invalid_argument`. */
export class PackedReader {
  readonly #bytes: Buffer;
  #at: number;

  /**
   * `bytes` holds one message, and `at` is the offset at which reading begins. The default skips the first byte, which
   * the caller has already looked at.
   */
  constructor(bytes: Buffer, at = 1) {
    this.#bytes = bytes;
    this.#at = at;
  }

  /** The offset of the next byte to read. */
  get at(): number {
    return this.#at;
  }

  get hasMore(): boolean {
    return this.#at < this.#bytes.length;
  }

  byte(): number {
    if (this.#at >= this.#bytes.length) cutShort();
    return this.#bytes[this.#at++]!;
  }

  /** Consumes the next byte if it has this value, and returns whether it did. */
  take(value: number): boolean {
    if (this.#bytes[this.#at] !== value) return false;
    this.#at++;
    return true;
  }

  number(): number {
    if (this.#bytes[this.#at]! < 0x80) return this.#bytes[this.#at++]!;
    let value = 0;
    for (let scale = 1; scale <= 2 ** 49; scale *= 128) {
      const byte = this.byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return Number.isSafeInteger(value) ? value : tooLarge();
    }
    return tooLarge();
  }

  text(): string {
    const end = this.end();
    const start = this.#at;
    this.#at = end;
    return stringInterner.read(this.#bytes, start, end);
  }

  /**
   * Reads a text that is unlikely to occur again. It bypasses the cache of strings, so that it does not evict a
   * frequent one.
   */
  rareText(): string {
    return this.#bytes.toString('utf8', this.skip(this.number()), this.#at);
  }

  /** Skips `length` bytes, and returns the offset at which they begin. */
  skip(length: number): number {
    const start = this.#at;
    this.#at = this.#end(length);
    return start;
  }

  /** Reads `length` bytes, and returns a view of them without copying. */
  part(length: number): Buffer {
    return this.#bytes.subarray(this.skip(length), this.#at);
  }

  /** Reads `length` bytes, and returns a copy of them. */
  raw(length: number): Buffer {
    return copyOf(this.#bytes, this.skip(length), length);
  }

  /** Reads the length prefix of a part, and returns the offset at which that part ends. */
  end(): number {
    return this.#end(this.number());
  }

  /** Throws unless the whole message has been read. */
  done(): void {
    if (this.#at !== this.#bytes.length) reject('message', `has ${this.#bytes.length - this.#at} bytes too many`);
  }

  #end(length: number): number {
    const end = this.#at + length;
    return end > this.#bytes.length ? cutShort() : end;
  }
}

function copyOf(bytes: Buffer, start: number, length: number): Buffer {
  const copy = Buffer.allocUnsafe(length);
  if (length > 2 * short) bytes.copy(copy, 0, start, start + length);
  else for (let i = 0; i < length; i++) copy[i] = bytes[start + i]!;
  return copy;
}

function cutShort(): never {
  return reject('message', 'is cut short');
}

function tooLarge(): never {
  return reject('message', 'holds a number above 2^53-1');
}
