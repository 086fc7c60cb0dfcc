import { Damage } from './damage.js';

/**
 * Reads varints and byte slices in sequence from LevelDB's encoding. Throws `Damage` if the data is truncated or
 * malformed.
 */
export class Cursor {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get atEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  /**
   * Reads a base 128 varint, least significant group first. The result is exact below 2^53, which no size or file
   * number reaches. LevelDB always writes the shortest form (`EncodeVarint64`), so a superfluous last byte of zero
   * means damage.
   */
  varint(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined || scale > 2 ** 63) throw new Damage('a number is truncated');
      value += (byte & 0x7f) * scale;
      if (byte === 0 && scale > 1) throw new Damage('a number is not in its shortest form');
      if (byte < 0x80) return value;
    }
  }

  byte(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw new Damage('a slice extends past the end of the data');
    return byte;
  }

  /** Returns the next `length` bytes as a view, without copying them. */
  take(length: number): Uint8Array {
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new Damage('a slice extends past the end of the data');
    const slice = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return slice;
  }
}
