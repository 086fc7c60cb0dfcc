import { Buffer, isUtf8 } from 'node:buffer';
import { SynodError } from '../errors.js';
import { checkString } from '../input/arguments.js';
import { bytes as checkBytes } from '../input/shapes.js';
import { invariant } from '../invariant.js';
import { stringInterner } from './string-interner.js';
import { isOneByte, writeVarint } from './varint.js';

/** What a writer has room for at first, bytes. */
const usual = 256;
/** What a writer that is used again takes at a time, bytes: each piece of memory is dear, however small. */
const slab = 1 << 16;

const UINT64_MAX = 0xffff_ffff_ffff_ffffn;
/** Converts between a bigint and its halves. Arithmetic on a bigint would allocate a new one at each step. */
const halves = new DataView(new ArrayBuffer(8));

/**
 * The one binary form of records and hashed content: varints (LEB128, base 128 little-endian) and length-prefixed
 * UTF-8, written in a fixed order. Two nodes that hold the same value write the same bytes.
 */
export class ByteWriter {
  #bytes: Buffer;
  #length = 0;

  constructor(capacity = usual) {
    this.#bytes = Buffer.allocUnsafe(capacity);
  }

  /** How many bytes were written. */
  get length(): number {
    return this.#length;
  }

  /** A whole number from 0 to 2^53-1. */
  number(value: number): this {
    if (isOneByte(value) && this.#length < this.#bytes.length) this.#bytes[this.#length++] = value;
    else this.#varint(value);
    return this;
  }

  /** A whole number from 0 to 2^64-1. */
  uint64(value: bigint): this {
    const small = Number(value);
    if (small <= Number.MAX_SAFE_INTEGER) return this.number(small);
    invariant(value <= UINT64_MAX, 'a number to write is at most 2^64-1');
    this.#reserve(10);
    halves.setBigUint64(0, value);
    const low = halves.getUint32(4);
    // Four bytes take the lowest 28 bits, and the other 36 fit into a number.
    for (let shift = 0; shift < 28; shift += 7) this.#bytes[this.#length++] = ((low >>> shift) & 0x7f) | 0x80;
    this.#length = writeVarint(this.#bytes, this.#length, halves.getUint32(0) * 16 + (low >>> 28));
    return this;
  }

  boolean(value: boolean): this {
    return this.number(value ? 1 : 0);
  }

  /** Well-formed Unicode: a lone surrogate has no UTF-8 and is written as U+FFFD. */
  text(value: string): this {
    if (typeof value !== 'string') return this.text(checkString('text', value));
    if (value.length < 128 && this.#ascii(value)) return this;
    return this.bytes(Buffer.from(value, 'utf8'));
  }

  bytes(value: Uint8Array): this {
    const checked = checkBytes('value', value);
    return this.number(checked.length).raw(checked);
  }

  /** What another writer has finished, without its length. */
  raw(written: Uint8Array): this {
    // Without this check, `set` would store a zero for each letter of a string.
    const checked = checkBytes('value', written);
    const { length } = checked;
    this.#reserve(length);
    this.#bytes.set(checked, this.#length);
    this.#length += length;
    return this;
  }

  /** What was written. Nothing more may be. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** What was written, which stays as it is; the writer is empty then, and goes on in the memory behind it. */
  take(): Uint8Array {
    const taken = this.finish();
    const isWorthKeeping = this.#bytes.length - this.#length > this.#length;
    this.#bytes = isWorthKeeping ? this.#bytes.subarray(this.#length) : Buffer.allocUnsafe(slab);
    this.#length = 0;
    return taken;
  }

  /** @internal Begins again in the same memory, with room for `capacity` bytes. That overwrites what `finish` has returned. */
  restart(capacity: number): this {
    this.#length = 0;
    this.#reserve(capacity);
    return this;
  }

  #varint(value: number): void {
    invariant(Number.isSafeInteger(value) && value >= 0, 'a number to write is whole and from 0 to 2^53-1');
    this.#reserve(8);
    this.#length = writeVarint(this.#bytes, this.#length, value);
  }

  /** Names and keys are written here in less time than it takes to ask Node. Whether all of it is ASCII, and so is written. */
  #ascii(value: string): boolean {
    const { length } = value;
    this.#reserve(length + 1);
    const bytes = this.#bytes;
    const start = this.#length + 1;
    for (let i = 0; i < length; i++) {
      const code = value.charCodeAt(i);
      if (code > 0x7f) return false;
      bytes[start + i] = code;
    }
    this.#bytes[this.#length] = length;
    this.#length = start + length;
    return true;
  }

  #reserve(more: number): void {
    if (this.#length + more > this.#bytes.length) this.#grow(more);
  }

  /** Short fields or records usually follow a large value. Without room for them, the value would be copied once more. */
  #grow(more: number): void {
    const room = usual + Math.floor(more / 64);
    const grown = Buffer.allocUnsafe(Math.max(this.#bytes.length * 2, this.#length + more + room));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }
}

/** Reads what `ByteWriter` wrote. Throws `SynodError` `corrupt` when the bytes end early or make no sense. */
export class ByteReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /** How many bytes were read. */
  get at(): number {
    return this.#at;
  }

  get hasMore(): boolean {
    return this.#at < this.#bytes.length;
  }

  /** What was read since it stood `at` a place, where it lies. */
  since(at: number): Uint8Array {
    return this.#bytes.subarray(at, this.#at);
  }

  number(): number {
    if (this.#bytes[this.#at]! < 0x80) return this.#bytes[this.#at++]!;
    let value = 0;
    let scale = 1;
    for (let length = 1; ; length++) {
      const byte = this.#next();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return checked(value, value <= Number.MAX_SAFE_INTEGER, byte, length);
      if (length === 8) throw corrupt('a number is above 2^53-1');
      scale *= 128;
    }
  }

  uint64(): bigint {
    this.#readHalves();
    return halves.getBigUint64(0);
  }

  /** @internal What `uint64` reads, as a signed number. All zeros are the same bigint, which saves their memory. */
  int64(): bigint {
    this.#readHalves();
    return halves.getBigInt64(0) || 0n;
  }

  boolean(): boolean {
    const value = this.number();
    if (value > 1) throw corrupt(`${value} is neither true nor false`);
    return value === 1;
  }

  text(): string {
    const end = this.#end();
    return this.#isAscii(end) ? this.#latin1(end) : this.#utf8(end);
  }

  /** A text that comes again and again, as one string however often it is read: a few names stand in a million records. */
  name(): string {
    const end = this.#end();
    if (!this.#isAscii(end)) return this.#utf8(end);
    const name = stringInterner.read(this.#bytes, this.#at, end);
    this.#at = end;
    return name;
  }

  bytes(): Uint8Array {
    const end = this.#end();
    const value = Uint8Array.prototype.slice.call(this.#bytes, this.#at, end);
    this.#at = end;
    return value;
  }

  /** @internal What `bytes` reads, without a copy. */
  bytesInPlace(): Uint8Array {
    const end = this.#end();
    const value = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return value;
  }

  /** @internal What `bytes` reads, as a string with one character for each byte. */
  latin1(): string {
    return this.#latin1(this.#end());
  }

  /** Asserts that everything was read. */
  done(): void {
    if (this.#at !== this.#bytes.length) throw corrupt(`${this.#bytes.length - this.#at} bytes too many`);
  }

  /** Short names are looked through in less time than it takes to ask Node whether they are UTF-8. */
  #isAscii(end: number): boolean {
    if (end - this.#at > 64) return false;
    for (let i = this.#at; i < end; i++) if (this.#bytes[i]! > 0x7f) return false;
    return true;
  }

  /** Reads a number of up to 64 bits into `halves`. */
  #readHalves(): void {
    let low = 0;
    let high = 0;
    for (let length = 1; length <= 10; length++) {
      const byte = this.#next();
      const bits = byte & 0x7f;
      const shift = 7 * (length - 1);
      if (shift < 32) low |= bits << shift;
      else high |= bits << (shift - 32);
      // The fifth byte has bits of both halves.
      if (length === 5) high = bits >>> 4;
      if (byte >= 0x80) continue;
      const isInRange = length < 10 || bits <= 1;
      halves.setInt32(0, checked(high, isInRange, byte, length));
      halves.setInt32(4, low);
      return;
    }
    throw corrupt('a number is above 2^64-1');
  }

  #utf8(end: number): string {
    const bytes = this.#bytes.subarray(this.#at, end);
    if (!isUtf8(bytes)) throw corrupt('a string is not valid UTF-8');
    this.#at = end;
    return bytes.toString('utf8');
  }

  #latin1(end: number): string {
    const value = this.#bytes.toString('latin1', this.#at, end);
    this.#at = end;
    return value;
  }

  #next(): number {
    if (this.#at >= this.#bytes.length) throw corrupt('unexpected end of data');
    return this.#bytes[this.#at++]!;
  }

  #end(): number {
    const length = this.number();
    const end = this.#at + length;
    if (end > this.#bytes.length) throw corrupt('unexpected end of data');
    return end;
  }
}

/** Values have one form only, so that equal bytes and equal values are the same thing. */
function checked(value: number, inRange: boolean, lastByte: number, length: number): number {
  if (!inRange) throw corrupt('a number is too large');
  if (lastByte === 0 && length > 1) throw corrupt('a number is not in its shortest form');
  return value;
}

function corrupt(what: string): SynodError {
  return new SynodError('corrupt', `stored record is damaged: ${what}`);
}
