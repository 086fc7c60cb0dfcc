import { observedBy, type Operation, type Value } from './operation.js';

/** What an append extends. */
export function textOf(value: Value): string {
  return String(value ?? '');
}

/** What the observed texts of one register reveal about its appends. Without it, n concurrent appends would give n! states. */
export class AppendedTexts {
  /** Observed, in sorted order. */
  readonly #texts: string[];
  /** By the text of an append that occurs once: the text that it certainly extended. */
  readonly #extended = new Map<string, string>();
  /** The parts of all observed texts; undefined if one of those can be split in several ways. */
  readonly #parts: Set<string> | undefined = new Set();

  constructor(operations: readonly Operation[], initial: Value) {
    this.#texts = [...new Set(operations.map(observedBy))].filter((value) => typeof value === 'string').sort();
    const updates = operations.filter(({ f, mismatch }) => f !== 'read' && !mismatch);
    const counts = new Map([[textOf(initial), 1]]);
    for (const { value } of updates) counts.set(textOf(value), (counts.get(textOf(value)) ?? 0) + 1);
    const lengths = [...new Set([...counts.keys()].map(({ length }) => length))].filter((length) => length > 0);
    const certain = new Set(operations.filter(({ outcome }) => outcome === 'ok').map(observedBy));

    for (const text of this.#texts) {
      for (let at = 0; at < text.length;) {
        const fitting = lengths.filter(
          (length) => at + length <= text.length && counts.has(text.slice(at, at + length)),
        );
        if (fitting.length > 1) this.#parts = undefined;
        if (fitting.length !== 1) break;
        const part = text.slice(at, at + fitting[0]!);
        this.#parts?.add(part);
        if (certain.has(text) && counts.get(part) === 1) this.#extended.set(part, text.slice(0, at));
        at += part.length;
      }
    }
  }

  /** Whether an observed text begins with this one. */
  hasPrefix(text: string): boolean {
    let low = 0;
    for (let high = this.#texts.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#texts[middle]! < text) low = middle + 1;
      else high = middle;
    }
    return this.#texts[low]?.startsWith(text) ?? false;
  }

  /** The only text to which this one can have been appended, if the observed texts show it. */
  extendedBy(appended: string): string | undefined {
    return this.#extended.get(appended);
  }

  /** Whether this appended text is certainly part of no observed one. */
  isUnseen(appended: string): boolean {
    return appended !== '' && this.#parts?.has(appended) === false;
  }
}
