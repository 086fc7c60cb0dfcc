import { growArray } from '@synod/kernel';

/** The bytes of a slot. The first describes its content, and the others hold a short value. */
const slotBytes = 32;
const longestShort = slotBytes - 1;
/** In place of a length. */
const [long, tombstone] = [0xfe, 0xff];

/**
 * The values of cells, by their places. A small `Uint8Array` takes 200 bytes, so none rests as one. A short value lies in a slot outside
 * of V8's heap: to write it makes nothing that the collector would have to move. A long one rests as a text of one character a byte.
 */
export class Values {
  #slots = new Uint8Array(2 * slotBytes);
  /** Only as long as it must be. */
  readonly #long: (string | undefined)[] = [];

  /** Copies it. `place`: one that was set before, or the next. `value` undefined: a tombstone. */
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
      while (this.#long.length < place) this.#long.push(undefined); // with wide gaps V8 makes a hash table of it
      this.#long[place] = asText(value);
    }
  }

  /** A copy. */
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

/** V8 keeps arrays up to this length within its heap, and moves one out, slowly, when its memory is asked for. */
const scratch = Buffer.allocUnsafeSlow(64);

function asText(value: Uint8Array): string {
  const { length } = value;
  if (length > scratch.length) return Buffer.from(value.buffer, value.byteOffset, length).toString('latin1');
  scratch.set(value);
  return scratch.toString('latin1', 0, length);
}
