import type { Value } from './operation.js';
import { field, kinds, type PackedHistory, type Row } from './packed-history.js';
import type { Word } from './words.js';
import { ZoneEnds } from './zone-ends.js';

/** When the initial value was written: no instant of a history is negative. */
const beforeAll = -1;

/**
 * Passes registers with unique writes, as nearly all are, by the zones of their values alone (zones.ts). Operations are needed only to show a
 * violation, or to search.
 */
export class FastCheck {
  readonly #history: PackedHistory;
  readonly #initial: Word;
  /** By value, of the key that is looked at; NaN: nothing of the kind was met. */
  readonly #firstEnd: Float64Array;
  readonly #lastStart: Float64Array;
  readonly #writeStart: Float64Array;
  readonly #zones: ZoneEnds;

  constructor(history: PackedHistory, initial: Value) {
    this.#history = history;
    this.#initial = history.words.of(initial);
    const { size } = history.words;
    this.#firstEnd = new Float64Array(size).fill(NaN);
    this.#lastStart = new Float64Array(size);
    this.#writeStart = new Float64Array(size);
    this.#zones = new ZoneEnds(size);
  }

  /** True: the register of these operations is linearizable. False: it is not, a value was written twice, it has a `cas` or `append`, or numbers are rounded. */
  passes(rows: readonly Row[]): boolean {
    if (!this.#history.isExact) return false;
    const values = [this.#initial];
    this.#firstEnd[this.#initial] = this.#lastStart[this.#initial] = this.#writeStart[this.#initial] = beforeAll;
    const isUnique = this.#meet(rows, values);
    return this.#leave(values) && isUnique && this.#zones.lieApart();
  }

  /**
   * Finds the zones, and adds their values to `values`; false if one is written twice, or by a `cas` or `append`. A write of unknown outcome never ends: unless it is
   * read, it need not stand before anything.
   */
  #meet(rows: readonly Row[], values: Word[]): boolean {
    const { numbers } = this.#history;
    const [firstEnd, lastStart, writeStart] = [this.#firstEnd, this.#lastStart, this.#writeStart];
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i]!;
      const kind = numbers[row + field.kind]!;
      if (kind >= kinds.cas) return false;
      if (kind & kinds.fail || kind === kinds.info) continue; // it did not happen, or is a read without a result
      const value = numbers[row + field.value]! | 0;
      const start = numbers[row + field.start]!;
      const end = numbers[row + field.end]!;
      if (Number.isNaN(firstEnd[value])) {
        values.push(value);
        firstEnd[value] = end;
        lastStart[value] = start;
        writeStart[value] = NaN;
      }
      if (end < firstEnd[value]!) firstEnd[value] = end;
      if (start > lastStart[value]!) lastStart[value] = start;
      if (!(kind & kinds.write)) continue;
      if (!Number.isNaN(writeStart[value])) return false;
      writeStart[value] = start;
    }
    return true;
  }

  /** Hands the zones over, and is ready for the next key. False unless each value has a write that began before its reads ended. */
  #leave(values: readonly Word[]): boolean {
    let areWrittenInTime = true;
    this.#zones.clear();
    for (let i = 0; i < values.length; i++) {
      const value = values[i]!;
      areWrittenInTime &&= this.#writeStart[value]! <= this.#firstEnd[value]!;
      this.#zones.add(this.#firstEnd[value]!, this.#lastStart[value]!);
      this.#firstEnd[value] = NaN;
    }
    return areWrittenInTime;
  }
}
