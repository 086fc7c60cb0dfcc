// A server sends nothing while it searches a token's domain, just like one that is frozen or silent about that token. To
// tell them apart, the client asks it for the token's register: that needs no search, and is silenced with the token.
import { SynodError } from '@synod/kernel';
import { tokenKey } from '@synod/tokens/internal/vocabulary';
import { decodeToken } from '@synod/tokens/vocabulary';
import type { Submission } from '@synod/transport/client';
import type { ServerLink } from '../routing/server-link.js';

/** Far fewer than any machine hashes. A read that takes longer than this explains has been lost. */
const leastNumbersPerMs = 100;
/** A searching server is asked again after this time. */
const pollMs = 250;
/** It may be quiet for this long, because the search keeps its cores busy. */
const quietMs = 750;

/** The longest that a search of so many numbers is waited for. */
export function longestSearchMs(numbers: bigint): number {
  return Number(numbers) / leastNumbersPerMs;
}

/** How many numbers a read searches, given the value of the token's register. */
export function numbersToSearch(value: Uint8Array | undefined): bigint {
  const token = value && decodeToken(value);
  return token?.kind === 'written' ? token.domain.high - token.domain.low : 0n;
}

type SearchState =
  /** The first question is open. It is a read, which also shows that the server has a majority. */
  | { readonly state: 'unknown' }
  | { readonly state: 'searching'; readonly numbers: bigint; readonly heardAt: number }
  /** No search explains the delay. */
  | { readonly state: 'idle' };

/** Finds out whether one server is searching for a read that it has not answered. */
export class SearchWatch {
  readonly #link: ServerLink;
  readonly #key: string;
  readonly #onSearching: () => void;
  readonly #startedAt = performance.now();
  #finding: SearchState = { state: 'unknown' };
  /** It is never repeated. A silence that has swallowed it may have swallowed the read's answer too. */
  #question: Submission | undefined;

  /** `onSearching` is called whenever the server shows that it searches. */
  constructor(link: ServerLink, id: string, onSearching: () => void) {
    this.#link = link;
    this.#key = tokenKey(id);
    this.#onSearching = onSearching;
    this.#question = link.registers.submit({ type: 'read', key: this.#key }, (result) => {
      const hasValue = !(result instanceof SynodError) && result.type === 'value';
      this.#heard(hasValue ? numbersOrNone(result.value) : 0n);
    });
  }

  /** The size of the search, if the server has shown one. */
  get numbers(): bigint | undefined {
    return this.#finding.state === 'searching' ? this.#finding.numbers : undefined;
  }

  isSearching(now: number): boolean {
    return this.#finding.state === 'searching' && now - this.#finding.heardAt < quietMs;
  }

  /** Asks a searching server for another sign of life, if one is due. That involves none of its peers. */
  poll(now: number): void {
    const finding = this.#finding;
    if (finding.state !== 'searching' || this.#question || now - finding.heardAt < pollMs) return;
    const question = { type: 'consult', keys: [this.#key], timestampOnly: true } as const;
    this.#question = this.#link.registers.submit(question, (result) => {
      this.#heard(result instanceof SynodError ? 0n : finding.numbers);
    });
  }

  stop(): void {
    this.#question?.withdraw();
  }

  #heard(numbers: bigint): void {
    const now = performance.now();
    this.#question = undefined;
    if (now - this.#startedAt >= longestSearchMs(numbers)) {
      this.#finding = { state: 'idle' };
      return;
    }
    this.#finding = { state: 'searching', numbers, heardAt: now };
    this.#onSearching();
  }
}

/** The read itself reports a value that is no token. */
function numbersOrNone(value: Uint8Array | undefined): bigint {
  try {
    return numbersToSearch(value);
  } catch {
    return 0n;
  }
}
