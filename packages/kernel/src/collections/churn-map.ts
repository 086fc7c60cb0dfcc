/** The least number of insertions before the entries move to a fresh `Map`. */
const fewest = 512;

/**
 * A map for short-lived entries, such as requests in flight. When a V8 `Map` is full it moves to a new table, and the
 * old table keeps its entries and a pointer to the new one. Once such a table is in the old generation, it keeps all
 * later tables and their entries alive until a full garbage collection: a third of short requests were promoted that
 * way. This map avoids that by regularly switching to a fresh `Map`, to which no old table points.
 */
export class ChurnMap<K, V> {
  #map = new Map<K, V>();
  #came = 0;

  get size(): number {
    return this.#map.size;
  }

  get(key: K): V | undefined {
    return this.#map.size === 0 ? undefined : this.#map.get(key);
  }

  /** A key that is here already keeps its place in the order. */
  set(key: K, value: V): void {
    if (++this.#came > fewest + 2 * this.#map.size) {
      this.#map = new Map(this.#map);
      this.#came = this.#map.size;
    }
    this.#map.set(key, value);
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  delete(key: K): boolean {
    return this.#map.size > 0 && this.#map.delete(key);
  }

  clear(): void {
    if (this.#came === 0 && this.#map.size === 0) return;
    this.#map = new Map();
    this.#came = 0;
  }

  keys(): IterableIterator<K> {
    return this.#map.keys();
  }

  /** In order of arrival. */
  values(): IterableIterator<V> {
    return this.#map.values();
  }

  [Symbol.iterator](): IterableIterator<[K, V]> {
    return this.#map[Symbol.iterator]();
  }
}
