import { isLaterTag, type Tag } from '@synod/register';
import type { Findings } from '../findings.js';

/** The latest acknowledged state of one register. */
interface Known {
  readonly tag: Tag;
  readonly value: Uint8Array | undefined;
}

/**
 * Tracks the acknowledged state of registers and checks later responses against it. A read must return nothing older
 * than what was known when it began, a write must be newer than that, and a tag must have only one value.
 */
export class KnownCells {
  readonly #keys: readonly string[];
  /** Indexed like `#keys`. */
  readonly #cells: (Known | undefined)[];
  readonly #findings: Findings;

  constructor(keys: readonly string[], findings: Findings) {
    this.#keys = keys;
    this.#cells = keys.map(() => undefined);
    this.#findings = findings;
  }

  /** The indexes of the registers that have a known state. */
  get places(): number[] {
    return this.#cells.flatMap((known, place) => (known ? [place] : []));
  }

  /** The oldest tag that an operation which begins now may observe. */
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
