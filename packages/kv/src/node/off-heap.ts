import type { Change, Revisions } from '../store/revisions.js';

/** Node keeps a string of this length outside the heap if it is made from a buffer. V8 does not copy a slice of it. */
const slabBytes = 1 << 20;
/** A slice takes 32 bytes of the heap itself, so a shorter value stays where it is. */
const leastBytes = 64;

/**
 * Moves values out of the heap while a store is larger than is safe there. No quota prevents that if the writes were taken
 * before this heap was known, or by an earlier release, and a server must apply them all the same.
 *
 * Values are copied into a slab, and each is replaced by an equal slice of it. A slab is freed with its last value.
 */
export class OffHeap {
  readonly #safeBytes: number;
  /** The changes for the next slab, and the length of their values. */
  #waiting: { value: string }[] = [];
  #waitingBytes = 0;

  /** `safeBytes`: the size of a store that may stay on the heap. */
  constructor(safeBytes: number) {
    this.#safeBytes = safeBytes;
  }

  /** Moves the values in the log from a place on. It is only for loading a store, because a value that stays keeps its slab. */
  moveWritten(store: Revisions, from: number): void {
    if (store.bytes <= this.#safeBytes) return;
    for (const change of store.log.slice(from)) this.#move(change);
  }

  /** Moves the values that the changes from a place on have replaced. Compactions drop them in this order, slab by slab. */
  moveReplaced(store: Revisions, from: number): void {
    if (store.bytes <= this.#safeBytes) return;
    for (const { key, mod } of store.log.slice(from)) {
      const replaced = store.get(key, mod - 1);
      if (replaced) this.#move(replaced);
    }
  }

  /** Passes on the chunks of a snapshot that is being read into `store`, and moves the values that each has brought. */
  async *whileReading(chunks: AsyncIterable<Uint8Array>, store: Revisions): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      const logged = store.log.length;
      yield chunk;
      this.moveWritten(store, logged);
    }
  }

  #move(change: Change): void {
    const { length } = change.value;
    if (length < leastBytes || length >= slabBytes) return;
    this.#waiting.push(change);
    this.#waitingBytes += length;
    if (this.#waitingBytes >= slabBytes) this.#makeSlab();
  }

  #makeSlab(): void {
    const buffer = Buffer.allocUnsafe(this.#waitingBytes);
    let end = 0;
    for (const { value } of this.#waiting) end += buffer.write(value, end, 'latin1');
    const slab = buffer.toString('latin1');
    let start = 0;
    for (const change of this.#waiting) {
      const { length } = change.value;
      change.value = slab.slice(start, start + length);
      start += length;
    }
    this.#waiting = [];
    this.#waitingBytes = 0;
  }
}
