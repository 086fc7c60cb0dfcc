import { growArray } from '@synod/kernel';
import type { Value } from './operation.js';
import { noWord, Words, type Word } from './words.js';

/** The initial value of FNV-1a (Fowler, Noll, Vo). `hashWith` adds one byte. */
export const emptyHash = 0x811c9dc5 | 0;
export function hashWith(hash: number, byte: number): number {
  return Math.imul(hash ^ byte, 0x01000193);
}

/** Texts of printable ASCII that JSON writes without escapes. Only these may also come as bytes. */
const plain = /^[ !#-[\]-~]*$/;

/**
 * Words that can be looked up by the bytes of a file. They are stored as bytes, in a hash table with linear probing, so
 * most never become a string and the garbage collector has nothing to copy.
 */
export class SpelledWords extends Words {
  /** All spellings, one after the other; where each ends, and its hash. */
  #bytes = new Uint8Array(256);
  #ends = new Uint32Array(32);
  #hashes = new Int32Array(32);
  /** The hash table, with two slots per word of capacity. `noWord` marks a free slot. */
  #slots = new Int32Array(64);
  /** A scratch buffer for the bytes of a text that is looked up. */
  #spelling = new Uint8Array(64);

  /** Finds or adds the word for the plain text from `from` to `to`. `hash` is the hash of those bytes. */
  spelled(bytes: Uint8Array, from: number, to: number, hash: number): Word {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = hash & mask;
    for (let word = slots[slot]!; word !== noWord; word = slots[(slot = (slot + 1) & mask)]!) {
      if (this.#hashes[word] === hash && this.#says(word, bytes, from, to)) return word;
    }
    slots[slot] = this.size;
    return this.#add(bytes, from, to, hash);
  }

  override value(word: Word): Value {
    if (this.values[word] === undefined) {
      this.values[word] = Buffer.from(this.#bytes.buffer).toString('latin1', this.#ends[word - 1], this.#ends[word]);
    }
    return super.value(word);
  }

  protected override number(value: Value): Word {
    if (typeof value !== 'string' || !plain.test(value)) return this.#add(this.#spelling, 0, 0, emptyHash);
    while (value.length > this.#spelling.length) this.#spelling = growArray(this.#spelling);
    let hash = emptyHash;
    for (let i = 0; i < value.length; i++) hash = hashWith(hash, (this.#spelling[i] = value.charCodeAt(i)));
    return this.spelled(this.#spelling, 0, value.length, hash);
  }

  #says(word: Word, bytes: Uint8Array, from: number, to: number): boolean {
    const own = this.#bytes;
    let at = this.#ends[word - 1]!;
    if (this.#ends[word]! - at !== to - from) return false;
    for (let i = from; i < to; i++) if (own[at++] !== bytes[i]) return false;
    return true;
  }

  #add(bytes: Uint8Array, from: number, to: number, hash: number): Word {
    const word = this.size++;
    let at = this.#ends[word - 1]!;
    while (at + to - from > this.#bytes.length) this.#bytes = growArray(this.#bytes);
    for (let i = from; i < to; i++) this.#bytes[at++] = bytes[i]!;
    this.#ends[word] = at;
    this.#hashes[word] = hash;
    if (this.size === this.#ends.length) this.#grow();
    return word;
  }

  #grow(): void {
    this.#ends = growArray(this.#ends);
    this.#hashes = growArray(this.#hashes);
    const former = this.#slots;
    const slots = (this.#slots = new Int32Array(2 * this.#ends.length));
    const mask = slots.length - 1;
    for (let i = 0; i < former.length; i++) {
      const word = former[i]!;
      if (word === noWord) continue;
      let slot = this.#hashes[word]! & mask;
      while (slots[slot] !== noWord) slot = (slot + 1) & mask;
      slots[slot] = word;
    }
  }
}
