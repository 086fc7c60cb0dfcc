/** The zones of one key's values as plain numbers: enough to say whether two of them conflict (zones.ts), not which. */
export class ZoneEnds {
  /** Forward zones from the front, backward ones from the back. */
  readonly #firstEnds: Float64Array;
  readonly #lastStarts: Float64Array;
  #forward = 0;
  #backward = 0;

  /** `most`: zones that it has room for. */
  constructor(most: number) {
    this.#firstEnds = new Float64Array(most);
    this.#lastStarts = new Float64Array(most);
  }

  clear(): void {
    this.#forward = this.#backward = 0;
  }

  add(firstEnd: number, lastStart: number): void {
    const at = firstEnd < lastStart ? this.#forward++ : this.#firstEnds.length - ++this.#backward;
    this.#firstEnds[at] = firstEnd;
    this.#lastStarts[at] = lastStart;
  }

  /**
   * Gibbons and Korach 1997: forward zones do not overlap, and no backward zone lies inside a forward one. Intervals that do not overlap
   * close in the order in which they open, so both ends are sorted by themselves, without a function to compare.
   */
  lieApart(): boolean {
    const firstEnds = this.#firstEnds;
    const lastStarts = this.#lastStarts;
    const opens = firstEnds.subarray(0, this.#forward).sort();
    const closes = lastStarts.subarray(0, this.#forward).sort();
    for (let i = 1; i < opens.length; i++) if (opens[i]! < closes[i - 1]!) return false;
    for (let i = firstEnds.length - this.#backward; i < firstEnds.length; i++) {
      const opened = countBelow(opens, lastStarts[i]!);
      if (opened > 0 && firstEnds[i]! < closes[opened - 1]!) return false;
    }
    return true;
  }
}

function countBelow(sorted: Float64Array, time: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! < time) low = middle + 1;
    else high = middle;
  }
  return low;
}
