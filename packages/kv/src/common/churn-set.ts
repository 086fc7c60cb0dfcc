import { ChurnMap } from '@synod/kernel';

/** A long-lived set of short-lived items, such as calls in flight. A `Set` would promote them (see `ChurnMap`). */
export class ChurnSet<T> {
  readonly #map = new ChurnMap<T, true>();

  constructor(items: Iterable<T> = []) {
    for (const item of items) this.add(item);
  }

  get size(): number {
    return this.#map.size;
  }

  add(item: T): void {
    this.#map.set(item, true);
  }

  delete(item: T): boolean {
    return this.#map.delete(item);
  }

  /** In order of arrival. An item that is added meanwhile may be left out, and one that is deleted meanwhile is. */
  *[Symbol.iterator](): IterableIterator<T> {
    for (const item of this.#map.keys()) {
      if (this.#map.has(item)) yield item;
    }
  }
}
