import { compareNatural } from '@synod/kernel';
import { foldName } from '@synod/kernel/text';
import { normalName } from '../account-names.js';
import { quote, type Problems } from './problems.js';

const listedAtMost = 10;

/** Looks up the names of servers or accounts. An exact match wins; otherwise case and Unicode form are ignored. */
export class Names {
  readonly #kind: string;
  readonly #exact = new Set<string>();
  readonly #folded = new Map<string, string[]>();
  readonly #hint: (written: string) => string;
  /** The sorted list of names for error messages. It is cached, because a file may have thousands of unknown names. */
  #known: string | undefined;

  /** `hint` gets an unknown name, and may return advice, which the error message shows in place of the known names. */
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

  /**
   * Returns the known name that equals `written`, exactly or else in another Unicode form. The match is case-sensitive.
   */
  inAnyForm(written: string): string | undefined {
    if (this.#exact.has(written)) return written;
    return this.#folded.get(foldName(written))?.find((name) => normalName(name) === normalName(written));
  }

  /**
   * Returns the configured name that `written` means. If it is unknown or ambiguous, adds the reason to `problems` and
   * returns undefined. `client3` and `server3` mean S3, unless such a name is configured.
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
