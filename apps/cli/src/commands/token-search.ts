// A read or write of a token is answered only after its hash search, which can take longer than any sensible timeout. So
// the timeout applies to the token's register, which is read beside the request and shows that the servers still work.
import { setTimeout as sleep } from 'node:timers/promises';
import type { CallOptions, RegisterValue, Token, TokenHandle, TokenRead, TokenWritten } from '@synod/client';
import { longestSearchMs, numbersToSearch } from '@synod/client/internal/search-watch';
import { SynodError } from '@synod/kernel';
import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';
import { tokenKey } from '@synod/tokens/internal/vocabulary';
import type { ServerConnection } from '@synod/transport/client';

/** A request is looked into after this time, and then as often. */
const lookMs = 1_000;

/** Marks a timeout that is not the fault of a server. */
export const searchErrors: FieldsOfErrors<{ readonly isSearchTimeout?: true }> = errorFields();

export interface SearchingRequest<T> {
  readonly make: (options: CallOptions) => Promise<T>;
  /** Reads the token's register where the request goes. */
  readonly readRegister: (options: CallOptions) => Promise<RegisterValue>;
  /** How many numbers a write searches. Undefined for a read, whose register tells. */
  readonly numbers?: bigint;
}

export interface SearchLimits {
  /** How long the servers may take to answer. */
  readonly timeoutMs: number;
  /** Whether the search counts towards `timeoutMs`, as it does if the user has set that. */
  readonly includesSearch: boolean;
  /** Gets a line about once a second, while a search runs. */
  readonly onProgress: (line: string) => void;
  readonly signal?: AbortSignal | undefined;
}

export function reading(token: TokenHandle): SearchingRequest<TokenRead> {
  return {
    make: (options) => token.read(options),
    readRegister: (options) => token.readRegister('read', options),
  };
}

export function readingAt({ tokens, registers }: ServerConnection, id: string): SearchingRequest<TokenRead> {
  return {
    make: (options) => tokens.read(id, options),
    readRegister: (options) => registers.read(tokenKey(id), options),
  };
}

export function writing(token: TokenHandle, content: Pick<Token, 'name' | 'domain'>): SearchingRequest<TokenWritten> {
  return {
    make: (options) => token.write(content, options),
    readRegister: (options) => token.readRegister('write', options),
    numbers: content.domain.mid - content.domain.low,
  };
}

/** Makes the request, and reports on its search. Rejects with `SynodError`. */
export function awaitSearch<T>(request: SearchingRequest<T>, limits: SearchLimits): Promise<T> {
  const { timeoutMs, signal } = limits;
  const isShort = request.numbers !== undefined && longestSearchMs(request.numbers) <= lookMs;
  return isShort ? request.make({ timeoutMs, signal }) : new Search(request, limits).result();
}

class Search<T> {
  readonly #request: SearchingRequest<T>;
  readonly #limits: SearchLimits;
  readonly #startedAt = performance.now();
  /** Ends the request and the watch. Its reason is a `SynodError` if the watch has given the request up. */
  readonly #end = new AbortController();
  /** The size of the search, and when the servers last showed that they work. */
  #seen: { readonly numbers: bigint; readonly at: number } | undefined;

  constructor(request: SearchingRequest<T>, limits: SearchLimits) {
    this.#request = request;
    this.#limits = limits;
  }

  async result(): Promise<T> {
    const { timeoutMs, includesSearch, signal: callers } = this.#limits;
    const signal = callers ? AbortSignal.any([callers, this.#end.signal]) : this.#end.signal;
    this.#watch(signal).catch((problem: unknown) => {
      if (!includesSearch) this.#end.abort(problem);
    });
    try {
      return await this.#request.make({ timeoutMs: includesSearch ? timeoutMs : Infinity, signal });
    } catch (error) {
      throw error instanceof SynodError ? this.#explain(error) : error;
    } finally {
      this.#end.abort();
    }
  }

  /** Rejects when the request is not worth waiting for any longer. */
  async #watch(signal: AbortSignal): Promise<never> {
    const { timeoutMs, onProgress } = this.#limits;
    for (;;) {
      await sleep(Math.min(lookMs, timeoutMs / 3), undefined, { signal });
      const numbers = await this.#look({ timeoutMs, signal });
      const at = performance.now();
      const elapsedMs = at - this.#startedAt;
      const seconds = Math.round(elapsedMs / 1000);
      const isExplainedBySearch = elapsedMs < longestSearchMs(numbers);
      if (isExplainedBySearch) {
        this.#seen = { numbers, at };
        onProgress(`searching ${shown(numbers)} numbers for the least hash: ${seconds} s so far`);
      } else if (elapsedMs > timeoutMs) {
        throw new SynodError('deadline', `the request was not answered in ${seconds} s`);
      }
    }
  }

  /** Returns the size of the search. */
  async #look(options: CallOptions): Promise<bigint> {
    const { numbers, readRegister } = this.#request;
    try {
      const { value } = await readRegister(options);
      return numbers ?? numbersToSearch(value);
    } catch (error) {
      // A client may have the right to write a token, and not to read it. The refusal is an answer too.
      if (numbers !== undefined && error instanceof SynodError && error.code === 'permission_denied') return numbers;
      throw error;
    }
  }

  /** Only the request knows whether it may have taken effect, and only the watch why it was given up. */
  #explain(error: SynodError): SynodError {
    const reason: unknown = this.#end.signal.reason;
    const { code, message } = reason instanceof SynodError ? reason : error;
    const options = { definite: error.definite, cause: error };
    const now = performance.now();
    const wasSearching = this.#seen !== undefined && now - this.#seen.at < 3 * lookMs;
    if (code !== 'deadline' || !wasSearching) return new SynodError(code, message, options);
    const seconds = Math.round((now - this.#startedAt) / 100) / 10;
    const problem = `the search of ${shown(this.#seen!.numbers)} numbers did not end within ${seconds} s`;
    return searchErrors.with(new SynodError(code, `${problem}: give \`synod token\` a longer --timeout`, options), {
      isSearchTimeout: true,
    });
  }
}

function shown(numbers: bigint): string {
  return numbers.toLocaleString('en-US');
}
