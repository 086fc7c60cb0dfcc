import type { Change, Revisions } from '../store/revisions.js';

/**
 * The minimum length of a slab, a long string that holds many values. Node keeps a string of this length outside the
 * heap if it is made from a buffer, and V8 does not copy a slice of it.
 */
const slabBytes = 1 << 20;
/**
 * The shortest value that is worth moving off the heap. The string slice that replaces it takes 32 bytes of the heap
 * itself.
 */
const leastBytes = 64;

/**
 * Moves values out of V8's heap while the store is too large to be safe there. This server's quota cannot prevent such
 * a size, because the server must also apply the writes that were accepted with a larger heap, or by an earlier
 * release.
 *
 * Values are copied into a slab, a long string outside the heap, and each is replaced by an equal slice of the slab. A
 * slab is freed with its last value.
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

  /**
   * Moves the values in `store.log` from the index `from` on off the heap. Use this only while loading a store: a value
   * that is never overwritten keeps its whole slab in memory.
   */
  moveWritten(store: Revisions, from: number): void {
    if (store.bytes <= this.#safeBytes) return;
    for (const change of store.log.slice(from)) this.#move(change);
  }

  /**
   * Moves off the heap the old values that were replaced by the changes in `store.log` from the index `from` on.
   * Compactions drop old values in the same order, so they free whole slabs.
   */
  moveReplaced(store: Revisions, from: number): void {
    if (store.bytes <= this.#safeBytes) return;
    for (const { key, mod } of store.log.slice(from)) {
      const replaced = store.get(key, mod - 1);
      if (replaced) this.#move(replaced);
    }
  }

  /**
   * Passes on the chunks of a snapshot that is being read into `store`. After each chunk, calls `moveWritten` for the
   * values that were read from it.
   */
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
