import { invariant } from '../invariant.js';

/** The initial and the largest size of the ring, both powers of two. */
const fewest = 16;
const most = 8192;

/**
 * A map with increasing numbers as keys, such as requests in flight. Recent entries are in a ring buffer, which needs
 * no hashing and is not resized with each burst. An entry that outlasts a full turn of the ring moves to a `Map`.
 */
export class SequenceMap<V extends object> {
  #ring = ringOf<V>(fewest);
  readonly #older = new Map<number, V>();
  /** The ring holds those from `first` to `last`. */
  #first = 1;
  #last = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(number: number): V | undefined {
    if (number > this.#last) return undefined;
    if (number >= this.#first) return this.#ring[number & (this.#ring.length - 1)];
    return this.#older.size === 0 ? undefined : this.#older.get(number);
  }

  /** `number` must be a whole number from 1, and above all earlier ones. */
  add(number: number, value: V): void {
    invariant(number > this.#last, 'numbers are given in rising order');
    while (number - this.#first >= this.#ring.length) this.#makeRoom(number);
    this.#ring[number & (this.#ring.length - 1)] = value;
    this.#last = number;
    this.#size++;
  }

  /** Removes and returns an entry; undefined if there is none. */
  take(number: number): V | undefined {
    const value = this.get(number);
    if (value === undefined) return undefined;
    if (number >= this.#first) this.#ring[number & (this.#ring.length - 1)] = undefined;
    else this.#older.delete(number);
    this.#size--;
    return value;
  }

  /** In the order of their numbers. */
  values(): V[] {
    const values = [...this.#older.values()];
    for (let number = this.#first; number <= this.#last; number++) {
      const value = this.get(number);
      if (value !== undefined) values.push(value);
    }
    return values;
  }

  clear(): void {
    this.#ring = ringOf(fewest);
    this.#older.clear();
    this.#first = this.#last + 1;
    this.#size = 0;
  }

  #makeRoom(number: number): void {
    if (this.#first > this.#last) {
      this.#first = number;
      return;
    }
    const place = this.#first & (this.#ring.length - 1);
    const oldest = this.#ring[place];
    if (oldest !== undefined) {
      if (this.#ring.length < most) return this.#grow();
      this.#older.set(this.#first, oldest);
      this.#ring[place] = undefined;
    }
    this.#first++;
  }

  #grow(): void {
    const ring = ringOf<V>(2 * this.#ring.length);
    for (let number = this.#first; number <= this.#last; number++) ring[number & (ring.length - 1)] = this.get(number);
    this.#ring = ring;
  }
}

function ringOf<V>(places: number): (V | undefined)[] {
  return new Array<V | undefined>(places).fill(undefined);
}
