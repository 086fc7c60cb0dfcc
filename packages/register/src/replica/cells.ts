import { growArray, invariant } from '@synod/kernel';
import type { Cell } from './cell.js';
import { isNewer, type Timestamp } from '../timestamp.js';
import { Values } from './values.js';

/** One incarnation of one writer, and the number of a replica set: what a million cells have in common. */
interface Origin extends Pick<Timestamp, 'writer' | 'incarnation'> {
  readonly set: number;
}

/**
 * Cells by key, in columns: no cell is an object, and to write one again changes no hash table. With a key of 16 characters and a
 * value of 16 bytes each takes about 130 bytes. A key is never removed, so its place in the order of arrival lasts.
 */
export class Cells {
  readonly #places = new Map<string, number>();
  readonly #keys: string[] = [];
  /** These two lie outside of V8's heap, which takes a multiple of what lives in it. */
  #counters = new Float64Array(2);
  #originNumbers = new Uint32Array(2);
  readonly #values = new Values();
  readonly #origins: Origin[] = [];
  readonly #knownOrigins = new Map<string, number>();
  /** Cells that come one after the other are nearly always of one origin. */
  #lastOrigin = 0;
  /** What was looked at last: one step of a node looks at one cell several times. */
  #lastKey: string | undefined;
  #lastPlace: number | undefined;

  get size(): number {
    return this.#keys.length;
  }

  /** In order of arrival. */
  get keys(): readonly string[] {
    return this.#keys;
  }

  /** Instead of the one that the key had, which must be older. Its value is copied. Returns its place in the order of arrival. */
  keep(key: string, set: number, cell: Cell): number {
    invariant(this.#rises(key, cell), 'the timestamp of a cell only rises');
    const place = this.#placeOf(key) ?? this.#add(key);
    this.#originNumbers[place] = this.#numberOf(set, cell, this.#originNumbers[place]!);
    this.#counters[place] = cell.counter;
    this.#values.set(place, cell.value);
    return place;
  }

  /** Number of its replica set; undefined: there is no such cell. */
  setOf(key: string): number | undefined {
    const place = this.#placeOf(key);
    return place === undefined ? undefined : this.#originAt(place).set;
  }

  /** Every key with the number of its replica set. */
  *sets(): Iterable<readonly [key: string, set: number]> {
    for (let place = 0; place < this.size; place++) yield [this.#keys[place]!, this.#originAt(place).set];
  }

  timestamp(key: string): Timestamp | undefined {
    const place = this.#placeOf(key);
    if (place === undefined) return undefined;
    const { writer, incarnation } = this.#originAt(place);
    return { counter: this.#counters[place]!, writer, incarnation };
  }

  cell(key: string): Cell | undefined {
    const place = this.#placeOf(key);
    if (place === undefined) return undefined;
    const { writer, incarnation } = this.#originAt(place);
    return { counter: this.#counters[place]!, writer, incarnation, value: this.#values.get(place) };
  }

  /** The counter nearly always decides, and needs no object. */
  #rises(key: string, timestamp: Timestamp): boolean {
    const place = this.#placeOf(key);
    if (place === undefined || timestamp.counter > this.#counters[place]!) return true;
    return isNewer(timestamp, this.timestamp(key));
  }

  #placeOf(key: string): number | undefined {
    if (key === this.#lastKey) return this.#lastPlace;
    this.#lastKey = key;
    return (this.#lastPlace = this.#places.get(key));
  }

  /** The key that was looked at last. */
  #add(key: string): number {
    const place = this.#keys.push(key) - 1;
    this.#places.set(key, place);
    if (place === this.#counters.length) {
      this.#counters = growArray(this.#counters, 2);
      this.#originNumbers = growArray(this.#originNumbers, 2);
    }
    return (this.#lastPlace = place);
  }

  #originAt(place: number): Origin {
    return this.#origins[this.#originNumbers[place]!]!;
  }

  /** Returns the number of an origin. `former` is the likely one. */
  #numberOf(set: number, timestamp: Timestamp, former: number): number {
    if (isOrigin(this.#origins[former], set, timestamp)) return former;
    if (isOrigin(this.#origins[this.#lastOrigin], set, timestamp)) return this.#lastOrigin;
    const { writer, incarnation } = timestamp;
    const name = `${set} ${incarnation} ${writer}`;
    const number = this.#knownOrigins.get(name) ?? this.#origins.push({ set, writer, incarnation }) - 1;
    this.#knownOrigins.set(name, number);
    return (this.#lastOrigin = number);
  }
}

function isOrigin(origin: Origin | undefined, set: number, { writer, incarnation }: Timestamp): boolean {
  return origin?.set === set && origin.incarnation === incarnation && origin.writer === writer;
}
