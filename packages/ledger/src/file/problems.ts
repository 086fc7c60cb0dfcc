import { SynodError } from '@synod/kernel';
import { fileErrors } from '../internal/error-fields.js';

const listedAtMost = 20;

/** Collects the problems of one file by line, so that its author can correct several in one go. */
export class Problems {
  #count = 0;
  #found: { readonly line: number; readonly what: string }[] = [];

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  add(line: number, what: string): void {
    this.#count++;
    if (this.#found.push({ line, what }) > 50 * listedAtMost) this.#found = this.#first();
  }

  #first(): { readonly line: number; readonly what: string }[] {
    return this.#found.toSorted((a, b) => a.line - b.line).slice(0, listedAtMost);
  }

  /** Throws `SynodError` `invalid_argument`, one line for each of the first 20 problems, if there are any. */
  throwIfAny(): void {
    const count = this.#count;
    if (count === 0) return;
    const listed = this.#first();
    const lines = listed.map(({ line, what }) => `line ${line}: ${what}`);
    if (count > listedAtMost) lines.push(`and ${count - listedAtMost} more`);
    // Find the first problem that quotes bytes which were not UTF-8. Decoding has replaced such bytes with U+FFFD.
    const garbled = listed.find(({ what }) => what.includes('\uFFFD'));
    throw fileErrors.with(refusal(lines), garbled ? { garbledLine: garbled.line } : {});
  }
}

/** The error for a refused file, with one reason a line. */
export function refusal(reasons: readonly string[]): SynodError {
  return new SynodError('invalid_argument', `invalid transaction file, nothing was run:\n${reasons.join('\n')}`);
}

/** Quotes text from the file for a message, as a JSON string. Text beyond 60 characters is cut off. */
export function quote(written: string): string {
  return JSON.stringify(written.length > 60 ? `${written.slice(0, 60)}…` : written);
}
