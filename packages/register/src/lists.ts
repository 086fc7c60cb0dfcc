import type { Limits } from './options.js';

/** Splits items into lists that each fit into one message, within the limits `pageCells` and `pageBytes`. */
export class Lists<I> {
  readonly all: I[][] = [];
  readonly #limits: Limits;
  #last: I[] = [];
  #bytes = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** `bytes` is the size of the item's value. A list has at least one item, whatever its size. */
  add(item: I, bytes: number): void {
    const { pageCells, pageBytes } = this.#limits;
    this.#bytes += bytes;
    if (this.#last.length > 0 && this.#last.length < pageCells && this.#bytes <= pageBytes) {
      this.#last.push(item);
    } else {
      this.all.push((this.#last = [item]));
      this.#bytes = bytes;
    }
  }
}
