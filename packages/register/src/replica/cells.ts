import { growArray, invariant } from '@synod/kernel';
import type { Cell } from './cell.js';
import { isNewer, type Timestamp } from '../timestamp.js';
import { Values } from './values.js';

/**
 * The fields that many cells have in common, and that are kept only once: writer, incarnation and replica set number.
 */
interface Origin extends Pick<Timestamp, 'writer' | 'incarnation'> {
  readonly set: number;
}

/**
 * A compact map from keys to cells. Each field has its own array, indexed by the key's *place*, which is its position
 * in insertion order. A cell thus needs no object, and overwriting it changes no hash table. With a key of 16
 * characters and a value of 16 bytes, a cell takes about 130 bytes. Keys are never removed, so places are stable.
 */
export class Cells {
  readonly #places = new Map<string, number>();
  readonly #keys: string[] = [];
  /**
   * Counters and origin numbers are in typed arrays, outside V8's heap, because that heap grows to several times its
   * live data.
   */
  #counters = new Float64Array(2);
  #originNumbers = new Uint32Array(2);
  readonly #values = new Values();
  readonly #origins: Origin[] = [];
  readonly #knownOrigins = new Map<string, number>();
  /**
   * The origin that was last looked up. It is tried early, because consecutive cells nearly always have the same one.
   */
  #lastOrigin = 0;
  /** Caches the last lookup of a key, because one step of a node accesses the same cell several times. */
  #lastKey: string | undefined;
  #lastPlace: number | undefined;

  get size(): number {
    return this.#keys.length;
  }

  /** All keys, in insertion order. */
  get keys(): readonly string[] {
    return this.#keys;
  }

  /**
   * Stores a copy of the cell, which must be newer than the key's current one. Returns the key's index in insertion
   * order.
   */
  keep(key: string, set: number, cell: Cell): number {
    invariant(this.#rises(key, cell), 'the timestamp of a cell only rises');
    const place = this.#placeOf(key) ?? this.#add(key);
    this.#originNumbers[place] = this.#numberOf(set, cell, this.#originNumbers[place]!);
    this.#counters[place] = cell.counter;
    this.#values.set(place, cell.value);
    return place;
  }

  /** The number of the replica set under which the key was stored, or undefined if the key has no cell. */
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

  /**
   * Whether the timestamp is newer than the key's current one. The counters are compared first, which usually avoids an
   * allocation.
   */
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

  /**
   * Appends a new key, and returns its place. `#placeOf` must just have looked it up, because this updates that cached
   * result.
   */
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

  /**
   * Returns the index of an origin in `#origins`, and adds it if it is new. `former`, the cell's previous origin, is
   * tried first.
   */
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
