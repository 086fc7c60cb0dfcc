// The prelude of a snapshot: the library's part, which comes before the application's bytes.
//
// The prelude is a Map of primitives and two more primitives, in version 15 of V8's serialization format. The bytes are
// written and read here, because a runtime's own serializer is no stable format: Bun has another one, and a newer V8
// writes a header that an older one refuses.
import { ByteWriter, SynodError } from '@synod/kernel';
import type { SavedLibraryState } from './saved-library-state.js';
import { portableHeader } from './serializer.js';
import type { VersionTag } from './version-tag.js';

export type Primitive = number | boolean | bigint | null | undefined | string;

export interface Prelude {
  /** The remembered results by the ids of their commands, oldest first. */
  readonly results: Map<string, Primitive>;
  /** The application's version that wrote the snapshot. Undefined if release 0.2.0 took it. */
  readonly version: VersionTag | undefined;
  /** Undefined in the snapshots of releases up to 0.4.0, and in those that `fillWithState` makes from a backup. */
  readonly library: SavedLibraryState | undefined;
}

/** The type tags of V8's format. One precedes each value. */
const tags = {
  padding: 0x00,
  undefined: 0x5f,
  null: 0x30,
  true: 0x54,
  false: 0x46,
  int32: 0x49,
  double: 0x4e,
  bigint: 0x5a,
  oneByteString: 0x22,
  twoByteString: 0x63,
  beginMap: 0x3b,
  endMap: 0x3a,
};
/** A BigInt is written in digits of so many bytes. */
const digitBytes = 8;
const beyondAscii = /[\x80-\uffff]/;
const beyondLatin1 = /[\u0100-\uffff]/;

/**
 * Encodes the library's part of a snapshot. The version and the library's state come last, so that a release which does
 * not know them can ignore them.
 */
export function writePrelude({ results, version, library }: Prelude): Uint8Array {
  const writer = new ByteWriter().raw(portableHeader);
  writer.number(tags.beginMap);
  for (const [id, result] of results) {
    writeString(writer, id);
    writeValue(writer, result);
  }
  writer.number(tags.endMap).number(2 * results.size);
  writeValue(writer, version);
  writeValue(writer, JSON.stringify(library));
  return writer.finish();
}

function writeValue(writer: ByteWriter, value: Primitive): void {
  if (typeof value === 'string') writeString(writer, value);
  else if (typeof value === 'number') writeNumber(writer, value);
  else if (typeof value === 'bigint') writeBigInt(writer, value);
  else if (typeof value === 'boolean') writer.number(value ? tags.true : tags.false);
  else writer.number(value === null ? tags.null : tags.undefined);
}

function writeString(writer: ByteWriter, value: string): void {
  if (!beyondAscii.test(value)) {
    writer.number(tags.oneByteString).text(value);
  } else if (!beyondLatin1.test(value)) {
    writer.number(tags.oneByteString).bytes(Buffer.from(value, 'latin1'));
  } else {
    const units = Buffer.from(value, 'utf16le');
    const start = new ByteWriter().number(tags.twoByteString).number(units.length).finish();
    // V8 aligns UTF-16 text to an even offset, so insert a padding byte if needed.
    if ((writer.length + start.length) % 2 === 1) writer.number(tags.padding);
    writer.raw(start).raw(units);
  }
}

function writeNumber(writer: ByteWriter, value: number): void {
  const isInt32 = Object.is(value, value | 0);
  if (isInt32) {
    const zigzag = value < 0 ? -2 * value - 1 : 2 * value;
    writer.number(tags.int32).number(zigzag);
  } else {
    const bytes = Buffer.allocUnsafe(8);
    bytes.writeDoubleLE(value);
    writer.number(tags.double).raw(bytes);
  }
}

/** Writes a BigInt: a header of twice its length in bytes, plus one if negative, then its little-endian magnitude. */
function writeBigInt(writer: ByteWriter, value: bigint): void {
  const isNegative = value < 0n;
  const hex = value === 0n ? '' : (isNegative ? -value : value).toString(16);
  const length = Math.ceil(hex.length / 2 / digitBytes) * digitBytes;
  const magnitude = Buffer.from(hex.padStart(2 * length, '0'), 'hex').reverse();
  writer.number(tags.bigint).number(2 * length + Number(isNegative));
  writer.raw(magnitude);
}

/** Decodes the library's part of a snapshot. Throws `SynodError` `corrupt` if its V8 encoding is malformed. */
export function readPrelude(bytes: Uint8Array): Prelude {
  const reader = new PreludeReader(bytes);
  reader.skipHeader();
  const results = reader.map();
  const version = reader.hasMore ? (reader.value() as VersionTag) : undefined;
  const json = reader.hasMore ? (reader.value() as string | undefined) : undefined;
  const library = json === undefined ? undefined : (JSON.parse(json) as SavedLibraryState);
  return { results, version, library };
}

class PreludeReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  get hasMore(): boolean {
    return this.#at < this.#bytes.length;
  }

  /**
   * Skips V8's header without checking its version. Earlier releases wrote the version of their runtime, and the values
   * in a prelude are encoded the same way in all of those.
   */
  skipHeader(): void {
    if (this.#byte() !== portableHeader[0]) throw damaged('has no header');
    this.#varint();
  }

  map(): Map<string, Primitive> {
    if (this.#tag() !== tags.beginMap) throw damaged('does not begin with the results');
    const map = new Map<string, Primitive>();
    while (this.#bytes[this.#at] !== tags.endMap) {
      const key = this.value() as string;
      map.set(key, this.value());
    }
    this.#byte();
    if (this.#varint() !== 2 * map.size) throw damaged('has a wrong number of results');
    return map;
  }

  value(): Primitive {
    const tag = this.#tag();
    switch (tag) {
      case tags.undefined:
        return undefined;
      case tags.null:
        return null;
      case tags.true:
        return true;
      case tags.false:
        return false;
      case tags.int32: {
        const zigzag = this.#varint();
        return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
      }
      case tags.double:
        return this.#bytes.readDoubleLE(this.#skip(8));
      case tags.bigint:
        return this.#bigint();
      case tags.oneByteString:
        return this.#string('latin1');
      case tags.twoByteString:
        return this.#string('utf16le');
      default:
        throw damaged(`has a value of the unknown kind ${tag}`);
    }
  }

  #bigint(): bigint {
    const lengthAndSign = this.#varint();
    const start = this.#skip(Math.floor(lengthAndSign / 2));
    const bigEndian = Buffer.from(this.#bytes.subarray(start, this.#at)).reverse();
    const magnitude = BigInt(`0x0${bigEndian.toString('hex')}`);
    return lengthAndSign % 2 === 1 ? -magnitude : magnitude;
  }

  #string(encoding: BufferEncoding): string {
    const start = this.#skip(this.#varint());
    return this.#bytes.toString(encoding, start, this.#at);
  }

  #tag(): number {
    let tag = this.#byte();
    while (tag === tags.padding) tag = this.#byte();
    return tag;
  }

  #varint(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  }

  #byte(): number {
    return this.#bytes[this.#skip(1)]!;
  }

  /** Moves past so many bytes, and returns where they begin. */
  #skip(length: number): number {
    const start = this.#at;
    this.#at += length;
    if (!(this.#at <= this.#bytes.length)) throw damaged('ends early');
    return start;
  }
}

function damaged(problem: string): SynodError {
  return new SynodError('corrupt', `stored record is damaged: the library's part of the snapshot ${problem}`);
}
