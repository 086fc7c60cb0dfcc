import { compareNatural } from '@synod/kernel';
import { foldName } from '@synod/kernel/text';
import { normalName } from '../account-names.js';
import { quote, type Problems } from './problems.js';

const listedAtMost = 10;

/** The configured names of one kind, found as people write them: exactly, or else whatever the case and Unicode form. */
export class Names {
  readonly #kind: string;
  readonly #exact = new Set<string>();
  readonly #folded = new Map<string, string[]>();
  readonly #hint: (written: string) => string;
  /** Sorted once: a file may name thousands of strangers. */
  #known: string | undefined;

  /** `hint` may add to the refusal of an unknown name what was probably meant. */
  constructor(kind: string, names: Iterable<string>, hint: (written: string) => string = () => '') {
    this.#kind = kind;
    this.#hint = hint;
    for (const name of names) this.add(name);
  }

  add(name: string): void {
    if (this.#exact.has(name)) return;
    this.#exact.add(name);
    this.#known = undefined;
    const folded = foldName(name);
    const same = this.#folded.get(folded);
    if (same) same.push(name);
    else this.#folded.set(folded, [name]);
  }

  has(written: string): boolean {
    return this.#exact.has(written) || this.#folded.has(foldName(written));
  }

  /** The name as it is known: exactly, or else in another Unicode form. Case counts. */
  inAnyForm(written: string): string | undefined {
    if (this.#exact.has(written)) return written;
    return this.#folded.get(foldName(written))?.find((name) => normalName(name) === normalName(written));
  }

  /**
   * The configured name, or undefined after the reason was added to `problems`. `clientN` and `serverN` mean SN unless
   * such a name is configured.
   */
  resolve(written: string, line: number, problems: Problems): string | undefined {
    if (this.#exact.has(written)) return written;
    const folded = foldName(written);
    const candidates =
      this.#folded.get(folded) ?? this.#folded.get(folded.replace(/^(?:client|server) ?(?=\d+$)/, 's')) ?? [];
    if (candidates.length === 1) return candidates[0];
    if (candidates.length > 1) {
      problems.add(
        line,
        `${this.#kind} ${quote(written)} is ambiguous (${candidates.join(' or ')}): write the exact name`,
      );
    } else {
      problems.add(line, `unknown ${this.#kind} ${quote(written)}: ${this.#hint(written) || this.#listKnown()}`);
    }
    return undefined;
  }

  #listKnown(): string {
    if (this.#known === undefined) {
      const names = [...this.#exact].sort(compareNatural);
      const more = names.length > listedAtMost ? ` and ${names.length - listedAtMost} more` : '';
      this.#known = `there are ${names.slice(0, listedAtMost).join(', ')}${more}`;
    }
    return this.#known;
  }
}
