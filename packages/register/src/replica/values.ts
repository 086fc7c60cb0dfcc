import { growArray } from '@synod/kernel';

/** The size of a slot in bytes. Its first byte is the value's length or a marker, and the others hold a short value. */
const slotBytes = 32;
const longestShort = slotBytes - 1;
/** Markers for a slot's first byte, in place of a length: the value is kept in `#long`, or the register was deleted. */
const [long, tombstone] = [0xfe, 0xff];

/**
 * Stores the values of cells compactly, by cell index. Even a small `Uint8Array` takes 200 bytes, so no value is kept
 * as one. A short value is copied into a fixed slot of one large buffer outside V8's heap, which makes no work for the
 * garbage collector. A long value is kept as a Latin-1 string, with one character for each byte.
 */
export class Values {
  #slots = new Uint8Array(2 * slotBytes);
  /**
   * The values that do not fit into a slot, by cell index. The array grows only up to the highest index that has needed
   * it.
   */
  readonly #long: (string | undefined)[] = [];

  /**
   * Stores a copy of the value, or a tombstone if it is undefined. `place` must be an index in use, or the next free
   * one.
   */
  set(place: number, value: Uint8Array | undefined): void {
    const at = place * slotBytes;
    if (at === this.#slots.length) this.#slots = growArray(this.#slots, 2);
    const slots = this.#slots;
    if (slots[at] === long) this.#long[place] = undefined;
    if (value === undefined) {
      slots[at] = tombstone;
    } else if (value.length <= longestShort) {
      slots[at] = value.length;
      slots.set(value, at + 1);
    } else {
      slots[at] = long;
      // Gaps are filled, because V8 turns an array with wide gaps into a hash table.
      while (this.#long.length < place) this.#long.push(undefined);
      this.#long[place] = asText(value);
    }
  }

  /** Returns a copy of the value at this index, or undefined for a tombstone. */
  get(place: number): Uint8Array | undefined {
    const slots = this.#slots;
    const at = place * slotBytes;
    const length = slots[at]!;
    if (length === tombstone) return undefined;
    if (length === long) return Buffer.from(this.#long[place]!, 'latin1');
    const value = Buffer.allocUnsafe(length);
    for (let i = 0; i < length; i++) value[i] = slots[at + 1 + i]!;
    return value;
  }
}

/**
 * Values of up to 64 bytes are converted through this buffer. V8 keeps such small typed arrays inside its heap, and
 * reading their `buffer` property would force a slow move out of it.
 */
const scratch = Buffer.allocUnsafeSlow(64);

function asText(value: Uint8Array): string {
  const { length } = value;
  if (length > scratch.length) return Buffer.from(value.buffer, value.byteOffset, length).toString('latin1');
  scratch.set(value);
  return scratch.toString('latin1', 0, length);
}
