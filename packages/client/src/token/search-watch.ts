// A server sends nothing while it searches a token's domain, just like one that is frozen or was told to be silent
// about that token. To tell them apart, the client asks the server for the token's register. That read needs no search,
// and a silence about the token mutes it too.
import { SynodError } from '@synod/kernel';
import { tokenKey } from '@synod/tokens/internal/vocabulary';
import { decodeToken } from '@synod/tokens/vocabulary';
import type { Submission } from '@synod/transport/client';
import type { ServerLink } from '../routing/server-link.js';

/** A search rate far below that of any machine. A read that takes longer than a search at this rate has been lost. */
const leastNumbersPerMs = 100;
/** A searching server is asked again after this time. */
const pollMs = 250;
/** A searching server may take this long to answer again, because the search keeps its cores busy. */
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
  /** The first question is unanswered. It is a read, so its answer also shows that the server has a majority. */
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
  /**
   * The unanswered question, if there is one. It is never sent again: if a silence has dropped its answer, it may have
   * dropped the answer to the token's read too.
   */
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

  /** Asks a searching server for another sign of life, if one is due. The server answers without asking its peers. */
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

/** Returns 0 for a value that is not a token. The token's read reports that error itself. */
function numbersOrNone(value: Uint8Array | undefined): bigint {
  try {
    return numbersToSearch(value);
  } catch {
    return 0n;
  }
}
