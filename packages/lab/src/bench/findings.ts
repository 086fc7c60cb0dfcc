import type { Verification } from './subject.js';

/** Further findings are only counted. */
const mostLines = 10;

/** Collects violations of acknowledged operations, during and after the measurement. */
export class Findings {
  readonly #lost: string[] = [];
  #more = 0;
  checked = 0;

  lose(line: string): void {
    if (this.#lost.length < mostLines) this.#lost.push(line);
    else this.#more++;
  }

  result(facts: Verification['facts'] = {}): Verification {
    const more = this.#more > 0 ? [`and ${this.#more} more`] : [];
    return { checked: this.checked, lost: [...this.#lost, ...more], facts };
  }
}
