import { pack, unpack, type Cell, type PackedValue } from './cell.js';
import type { Timestamp } from './timestamp.js';

/** One life of one writer, and the number of a replica set: what a million cells have in common. */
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
  readonly #origins: Origin[] = [];
  readonly #counters: number[] = [];
  /** Undefined: a tombstone. */
  readonly #values: (PackedValue | undefined)[] = [];
  readonly #knownOrigins = new Map<string, Origin>();
  /** Cells that come one after the other are nearly always of one origin. */
  #lastOrigin: Origin | undefined;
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

  /** Instead of the one that the key had. Returns the value as it rests from now on. */
  keep(
    key: string,
    set: number,
    timestamp: Timestamp,
    value: Uint8Array | PackedValue | undefined,
  ): PackedValue | undefined {
    const place = this.#placeOf(key) ?? this.#add(key);
    this.#origins[place] = this.#originOf(set, timestamp, this.#origins[place]);
    this.#counters[place] = timestamp.counter;
    return (this.#values[place] = typeof value === 'object' ? pack(value) : value);
  }

  /** Number of its replica set; undefined: there is no such cell. */
  setOf(key: string): number | undefined {
    const place = this.#placeOf(key);
    return place === undefined ? undefined : this.#origins[place]!.set;
  }

  /** Every key with the number of its replica set. */
  *sets(): Iterable<readonly [key: string, set: number]> {
    for (let place = 0; place < this.size; place++) yield [this.#keys[place]!, this.#origins[place]!.set];
  }

  timestamp(key: string): Timestamp | undefined {
    const place = this.#placeOf(key);
    if (place === undefined) return undefined;
    const { writer, incarnation } = this.#origins[place]!;
    return { counter: this.#counters[place]!, writer, incarnation };
  }

  cell(key: string): Cell | undefined {
    const place = this.#placeOf(key);
    if (place === undefined) return undefined;
    const { writer, incarnation } = this.#origins[place]!;
    const packed = this.#values[place];
    const value = packed === undefined ? undefined : unpack(packed);
    return { counter: this.#counters[place]!, writer, incarnation, value };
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
    return (this.#lastPlace = place);
  }

  #originOf(set: number, timestamp: Timestamp, former: Origin | undefined): Origin {
    if (former && isOrigin(former, set, timestamp)) return former;
    if (this.#lastOrigin && isOrigin(this.#lastOrigin, set, timestamp)) return this.#lastOrigin;
    const { writer, incarnation } = timestamp;
    const name = `${set} ${incarnation} ${writer}`;
    let origin = this.#knownOrigins.get(name);
    if (!origin) this.#knownOrigins.set(name, (origin = { set, writer, incarnation }));
    return (this.#lastOrigin = origin);
  }
}

function isOrigin(origin: Origin, set: number, { writer, incarnation }: Timestamp): boolean {
  return origin.set === set && origin.incarnation === incarnation && origin.writer === writer;
}
