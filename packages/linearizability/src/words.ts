import type { Value } from './operation.js';

/** The number of a key, a value or a writer within one history. Two are equal exactly if what they stand for is. */
export type Word = number;

/** That of `null`. */
export const noWord: Word = 0;

/** Numbers the words of a history in the order in which they are met. */
export class Words {
  readonly #byValue = new Map<Value, Word>([[null, noWord]]);
  protected readonly values: (Value | undefined)[] = [null];
  /** All words are less. */
  size = 1;

  of(value: Value): Word {
    let word = this.#byValue.get(value);
    if (word !== undefined) return word;
    this.#byValue.set(value, (word = this.number?.(value) ?? this.size++));
    this.values[word] = value;
    return word;
  }

  value(word: Word): Value {
    return this.values[word] as Value;
  }

  /** Numbers a value that `of` has not been given before, where that is more than to count. */
  protected number?(value: Value): Word;
}
