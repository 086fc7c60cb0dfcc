/** One miss of so many is looked into: where keys come at random that is of no use. */
const missesForALook = 64;
/** So many gaps are kept, each of which every read is compared with. */
const mostGaps = 16;

/** No key from `from` on and below `to`; undefined: none at all from there on. */
interface Gap {
  readonly from: string;
  readonly to: string | undefined;
}

/**
 * Ranges of keys in which the table is known to hold nothing. Whoever counts and asks for each new key whether it was there
 * before, as the ledger does with ids of transfers, asks within one such range. That spares LevelDB's reads, and the compactions
 * that it begins for files which are searched in vain (`allowed_seeks` in its version_set.cc).
 */
export class Gaps {
  readonly #firstFrom: (key: string) => Promise<string | undefined>;
  #gaps: Gap[] = [];
  #misses = 0;
  #isLooking = false;

  /** `firstFrom`: the first key from this one on that the table holds at the call, or later; undefined: none. */
  constructor(firstFrom: (key: string) => Promise<string | undefined>) {
    this.#firstFrom = firstFrom;
  }

  /** Whether the table certainly does not hold it. */
  cover(key: string): boolean {
    for (const { from, to } of this.#gaps) if (key >= from && (to === undefined || key < to)) return true;
    return false;
  }

  /** The table was read, and does not hold it. */
  missed(key: string): void {
    if (++this.#misses >= missesForALook && !this.#isLooking && this.#gaps.length < mostGaps) void this.#look(key);
  }

  /** The table has changed. What a look finds that is under way goes to the list that is dropped here. */
  forget(): void {
    this.#gaps = [];
  }

  async #look(from: string): Promise<void> {
    const gaps = this.#gaps;
    this.#isLooking = true;
    try {
      gaps.push({ from, to: await this.#firstFrom(from) });
    } catch {
      // Then nothing is known, and reads go on asking the table: they tell what is wrong with it.
    }
    this.#misses = 0;
    this.#isLooking = false;
  }
}
