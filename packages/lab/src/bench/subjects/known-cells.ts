import { isLaterTag, type Tag } from '@synod/register';
import type { Findings } from '../findings.js';

/** The latest that was acknowledged of one register. */
interface Known {
  readonly tag: Tag;
  readonly value: Uint8Array | undefined;
}

/**
 * What is known of registers from what was acknowledged, and whether later answers agree: no read returns less than what
 * was known when it began, every write is later than that, and one tag has one value.
 */
export class KnownCells {
  readonly #keys: readonly string[];
  /** Of the key at the same place. */
  readonly #cells: (Known | undefined)[];
  readonly #findings: Findings;

  constructor(keys: readonly string[], findings: Findings) {
    this.#keys = keys;
    this.#cells = keys.map(() => undefined);
    this.#findings = findings;
  }

  /** The places of the registers that something is known of. */
  get places(): number[] {
    return this.#cells.flatMap((known, place) => (known ? [place] : []));
  }

  /** What an operation that begins now must not go back behind. */
  floor(place: number): Tag | undefined {
    return this.#cells[place]?.tag;
  }

  wrote(place: number, tag: Tag, value: Uint8Array, floor: Tag | undefined): void {
    if (!isLaterTag(tag, floor)) this.#lose(place, `written as ${show(tag)} after ${show(floor)} was known`);
    this.#learn(place, tag, value);
  }

  read(place: number, tag: Tag | undefined, value: Uint8Array | undefined, floor: Tag | undefined): void {
    if (isLaterTag(floor, tag)) this.#lose(place, `read as ${show(tag)} after ${show(floor)} was known`);
    if (tag) this.#learn(place, tag, value);
  }

  #learn(place: number, tag: Tag, value: Uint8Array | undefined): void {
    const known = this.#cells[place];
    if (!known || isLaterTag(tag, known.tag)) this.#cells[place] = { tag, value };
    else if (!isLaterTag(known.tag, tag) && !isSame(value, known.value)) {
      this.#lose(place, `two different values with tag ${show(tag)}`);
    }
  }

  #lose(place: number, what: string): void {
    this.#findings.lose(`${this.#keys[place]}: ${what}`);
  }
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : Buffer.compare(a, b) === 0;
}

function show(tag: Tag | undefined): string {
  return tag ? `${tag[0]}@${tag[1]}` : 'never written';
}
