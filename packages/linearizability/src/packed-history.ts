import { growArray } from '@synod/kernel';
import type { History, Instant, Operation, Outcome, Value } from './operation.js';
import { demandValid, vouchFor } from './valid-history.js';
import { noWord, Words, type Word } from './words.js';

/** An `Operation` with words for its texts and values. `writer` is its tag's, or `noWord` without a tag. */
export interface PackedOperation extends Pick<Operation, 'process' | 'f' | 'outcome' | 'start' | 'end' | 'mismatch'> {
  readonly key: Word;
  readonly value: Word;
  /** The counter of the operation's tag. A `cas` has no tag, and stores its encoded `expected` value here instead. */
  readonly counter: number | bigint;
  readonly writer: Word;
}

/** Where an operation's numbers begin, in the order of the history. */
export type Row = number;

/** The places of an operation's numbers in its row. `end` is infinite if the outcome is unknown. */
export const field = { process: 0, kind: 1, key: 2, value: 3, start: 4, end: 5, counter: 6, writer: 7 } as const;
const width = 8;

/** `kind` is the sum of these: a read that is `ok` is 0. */
export const kinds = { write: 1, fail: 2, info: 4, cas: 8, append: 16, mismatch: 32 } as const;

/**
 * A history as numbers, 64 bytes an operation and each word once. That is enough to pass a register; its operations become objects only
 * where something is to be searched or shown. `checkHistory` and `checkTags` take it in place of a list.
 */
export class PackedHistory {
  /** @internal */
  readonly words: Words;
  /** @internal */
  numbers = new Float64Array(16 * width);
  #length = 0;
  /** The list that was packed, if it was one. */
  #list: History | undefined;
  /** Operations with a number above 2^53-1. */
  readonly #large = new Map<Row, Operation>();
  readonly #byKey = new Map<Word, KeyRows>();

  /**
   * Packs the operations of a list that satisfy `matters`, and returns a packed history unchanged. Throws `SynodError`
   * `invalid_argument` for an invalid operation.
   *
   * @internal
   */
  static of(history: History | PackedHistory, matters?: (operation: Operation) => boolean): PackedHistory {
    if (history instanceof PackedHistory) return history;
    demandValid(history);
    const words = new Words();
    const packed = new PackedHistory(words);
    // On anything but a cas, `mismatch` is a field of the caller's own.
    const list = history.map((it) => (it.mismatch && it.f !== 'cas' ? { ...it, mismatch: undefined } : it));
    packed.#list = matters ? list.filter(matters) : list;
    for (const { process, f, key, value, expected, outcome, mismatch, start, end, tag } of packed.#list) {
      const counter = f === 'cas' ? words.of(expected!) : (tag?.[0] ?? 0);
      const writer = words.of(tag?.[1] ?? null);
      packed.add({
        process,
        f,
        key: words.of(key),
        value: words.of(value),
        outcome,
        mismatch,
        start,
        end,
        counter,
        writer,
      });
    }
    return packed;
  }

  /** @internal */
  constructor(words: Words) {
    this.words = words;
  }

  /** How many operations it holds. */
  get length(): number {
    return this.#length;
  }

  unpack(): History {
    return vouchFor(Array.from({ length: this.#length }, (_, i) => this.#operation(i * width)));
  }

  /**
   * False: some of `numbers` are rounded, and prove nothing.
   *
   * @internal
   */
  get isExact(): boolean {
    return this.#large.size === 0;
  }

  /** @internal */
  add(operation: PackedOperation): void {
    const { process, f, key, value, outcome, mismatch, start, end = Infinity, counter, writer } = operation;
    const row = width * this.#length++;
    if (row === this.numbers.length) this.numbers = growArray(this.numbers);
    const { numbers } = this;
    numbers[row + field.process] = Number(process);
    numbers[row + field.kind] =
      (f === 'read' ? 0 : f === 'write' ? kinds.write : kinds[f]) +
      (outcome === 'ok' ? 0 : kinds[outcome]) +
      (mismatch ? kinds.mismatch : 0);
    numbers[row + field.key] = key;
    numbers[row + field.value] = value;
    numbers[row + field.start] = Number(start);
    numbers[row + field.end] = Number(end);
    numbers[row + field.counter] = Number(counter);
    numbers[row + field.writer] = writer;
    if (isLarge(process) || isLarge(start) || isLarge(end) || isLarge(counter)) {
      this.#large.set(row, this.#unpacked(operation));
    }
    const ofKey = this.#byKey.get(key) ?? this.#newKey(key);
    ofKey.rows.push(row);
    if (writer !== noWord) ofKey.tagged.push(row);
  }

  /**
   * What a register holds at first, unless the caller says otherwise: `null`. Stores with `append` often answer `""` for a missing key, so it
   * is `""` if the history has an append, and no operation observes `null`.
   *
   * @internal
   */
  get initial(): Value {
    const { numbers } = this;
    let appends = false;
    for (let row = 0; row < width * this.#length; row += width) {
      const kind = numbers[row + field.kind]!;
      if (kind === 0 && numbers[row + field.value] === noWord) return null;
      if (kind & kinds.cas && numbers[row + field.counter] === noWord) return null;
      if (kind & kinds.append) appends = true;
    }
    return appends ? '' : null;
  }

  /** @internal */
  operations(rows: readonly Row[]): Operation[] {
    return rows.map((row) => this.#operation(row));
  }

  /**
   * In the order in which the keys were met.
   *
   * @internal
   */
  get byKey(): readonly KeyRows[] {
    return [...this.#byKey.values()];
  }

  #newKey(key: Word): KeyRows {
    const ofKey = { key: this.words.value(key) as string, rows: [], tagged: [] };
    this.#byKey.set(key, ofKey);
    return ofKey;
  }

  #operation(row: Row): Operation {
    const known = this.#list?.[row / width] ?? this.#large.get(row);
    if (known) return known;
    const { numbers } = this;
    const kind = numbers[row + field.kind]!;
    const outcome: Outcome = kind & kinds.info ? 'info' : kind & kinds.fail ? 'fail' : 'ok';
    return this.#unpacked({
      process: numbers[row + field.process]!,
      f: kind & kinds.write ? 'write' : kind & kinds.cas ? 'cas' : kind & kinds.append ? 'append' : 'read',
      mismatch: (kind & kinds.mismatch) !== 0,
      key: numbers[row + field.key]!,
      value: numbers[row + field.value]!,
      outcome,
      start: numbers[row + field.start]!,
      end: outcome === 'info' ? undefined : numbers[row + field.end]!,
      counter: numbers[row + field.counter]!,
      writer: numbers[row + field.writer]!,
    });
  }

  #unpacked({ process, f, key, value, outcome, mismatch, start, end, counter, writer }: PackedOperation): Operation {
    const { words } = this;
    const tag = writer === noWord ? undefined : ([counter, words.value(writer) as string] as const);
    const operation = {
      process,
      f,
      key: words.value(key) as string,
      value: words.value(value),
      outcome,
      start,
      end,
      tag,
    };
    if (f !== 'cas') return operation;
    return { ...operation, expected: words.value(counter as Word), ...(mismatch && { mismatch }) };
  }
}

/** The operations of one key, in the order they have in the history. */
export interface KeyRows {
  readonly key: string;
  readonly rows: Row[];
  /** The rows that carry a tag. */
  readonly tagged: Row[];
}

function isLarge(whole: Instant): boolean {
  return typeof whole === 'bigint';
}
