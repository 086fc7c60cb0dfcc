// Follows a statement without end. The client repeatedly asks the account's home for the movements after the latest
// one. So the server keeps no state for it, and a restart of the home only makes one request fail.
import { SynodError, type ErrorCode } from '@synod/kernel';
import { checkFunction } from '@synod/kernel/internal/arguments';
import { fieldsOf } from '@synod/kernel/internal/error-fields';
import { warningsOf } from '@synod/ledger/internal/statement-warnings';
import type { AccountId, Movement } from '@synod/ledger';
import { pause } from '../calls/pause.js';
import type { StatementOptions } from '../options.js';
import { emitWarning, firstRequestOf, pageSize, type Page, type PageRequest } from './statement.js';

/** The pause after a request that has failed, or has reached the end of the statement. */
const pollMs = 200;
/**
 * A home that is cut off from its peers looks like one whose account has no new movements. So the home must get a
 * majority's confirmation for one in this many requests.
 */
const requestsPerConfirmation = 20;

/** The errors of a home that is down, frozen, starting or overloaded. */
const temporaryErrors: ReadonlySet<ErrorCode> = new Set(['unavailable', 'deadline', 'not_ready', 'resource_exhausted']);

/** How a followed statement fetches pages from the account's home, and pauses between them. */
export interface PageSource {
  readonly fetchPage: (request: PageRequest) => Promise<Page>;
  /** Waits, and rejects if the statement is ended meanwhile. */
  readonly wait: (ms: number) => Promise<void>;
}

/**
 * Returns a `wait` that rejects when one of the signals fires. The signals are combined only once, because Node 20
 * keeps some memory for each combination.
 */
export function waitingUntil(signals: AbortSignal[]): PageSource['wait'] {
  const ended = AbortSignal.any(signals);
  return (ms) => pause(ms, undefined, ended);
}

/** Streams each movement once and in order, up to `limit`. */
export async function* followStatement(
  account: AccountId,
  options: StatementOptions,
  source: PageSource,
): AsyncGenerator<Movement> {
  for (const name of ['until', 'onSummary'] as const) {
    if (options[name] === undefined) continue;
    throw new SynodError('invalid_argument', `${name}: cannot be used with follow, because that statement has no end`);
  }
  // A listener that is not a function must fail now, and not at the first outage.
  for (const name of ['onWarning', 'onOpeningBalance'] as const) {
    if (options[name] !== undefined) checkFunction(name, options[name]);
  }
  let count = 0;
  for await (const movement of new Follower(account, options, source).movements()) {
    if (options.signal?.aborted) return;
    yield movement;
    count++;
    if (count === options.limit) return;
  }
}

class Follower {
  readonly #account: AccountId;
  readonly #options: StatementOptions;
  readonly #source: PageSource;
  readonly #firstRequest: PageRequest;
  /** The last movement that was read. Undefined while only its number is known, as the caller's `after`. */
  #latest: Movement | undefined;
  /** How many more requests may go without a majority. */
  #unconfirmedRequestsLeft = 0;
  /**
   * The caller was warned that movements may be late. One warning is enough until a majority confirms the home again.
   */
  #hasWarned = false;

  constructor(account: AccountId, options: StatementOptions, source: PageSource) {
    this.#account = account;
    this.#options = options;
    this.#source = source;
    this.#firstRequest = firstRequestOf(options);
  }

  async *movements(): AsyncGenerator<Movement> {
    let page = await this.#firstPage();
    for (;;) {
      for (const movement of page.movements) {
        // A copy, because the caller may change what it gets.
        this.#latest = { ...movement };
        if (this.#isInPeriod(movement)) yield movement;
      }
      if (!page.more) await this.#source.wait(pollMs);
      page = await this.#nextPage();
    }
  }

  async #firstPage(): Promise<Page> {
    const { onWarning = emitWarning, onOpeningBalance } = this.#options;
    const { since } = this.#firstRequest;
    const firstPage = await this.#fetch(this.#firstRequest);
    for (const warning of warningsOf({ account: this.#account, since, firstPage, now: Date.now() })) {
      // `#fetch` gives the warning of an incomplete statement itself, for every page.
      if (warning.code !== 'SYNOD_STATEMENT_INCOMPLETE') onWarning(warning);
    }
    if (firstPage.openingBalance !== undefined) onOpeningBalance?.(firstPage.openingBalance);
    return firstPage;
  }

  /**
   * Fetches the movements after the last known one. The request includes that movement again, to notice a restore: a
   * restored ledger gives numbers that were already used to new movements.
   */
  async #nextPage(): Promise<Page> {
    const { after, since } = this.#firstRequest;
    const cursor = this.#latest?.number ?? after;
    if (cursor === 0) return this.#fetch({ after: 0, since, limit: pageSize });
    const page = await this.#fetch({ after: cursor - 1, limit: pageSize });
    const [repeated, ...movements] = page.movements;
    if (!repeated) {
      if (page.confirmed) throw this.#historyChanged(`has no movement ${cursor}`);
      // A home with a new disk may only be behind. The next request asks a majority to find out.
      this.#unconfirmedRequestsLeft = 0;
      return page;
    }
    this.#latest ??= repeated;
    if (!isSameMovement(repeated, this.#latest)) throw this.#historyChanged(`now has another movement ${cursor}`);
    return { ...page, movements };
  }

  /** Asks until the home answers. */
  async #fetch(request: PageRequest): Promise<Page> {
    for (;;) {
      try {
        return await this.#fetchOnce(request);
      } catch (error) {
        if (!this.#isTemporary(error)) throw error;
        const silence = fieldsOf(error).earlierProblem ?? 'its home does not answer';
        this.#warnOfDelay(error.code === 'deadline' ? silence : error.message);
        this.#unconfirmedRequestsLeft = 0;
      }
      await this.#source.wait(pollMs);
    }
  }

  async #fetchOnce(request: PageRequest): Promise<Page> {
    if (this.#unconfirmedRequestsLeft > 0) {
      this.#unconfirmedRequestsLeft--;
      return this.#source.fetchPage({ ...request, isLaterPage: true });
    }
    const page = await this.#source.fetchPage({ ...request, requireMajority: this.#options.requireMajority });
    this.#unconfirmedRequestsLeft = requestsPerConfirmation - 1;
    if (page.confirmed) this.#hasWarned = false;
    else this.#warnOfDelay('no majority confirmed in time that its home holds every committed transfer');
    return page;
  }

  #isTemporary(error: unknown): error is SynodError {
    if (!(error instanceof SynodError)) return false;
    // Finding the home of a new account takes a majority too.
    if (error.code === 'no_quorum') return !this.#options.requireMajority;
    return temporaryErrors.has(error.code);
  }

  /** A movement without a time is older than every period. */
  #isInPeriod({ time }: Movement): boolean {
    const { since } = this.#firstRequest;
    return since === undefined || (time !== undefined && time >= since);
  }

  #warnOfDelay(cause: string): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const { onWarning = emitWarning } = this.#options;
    const message = `the statement of ${this.#account} may be incomplete for now, and is still followed: ${cause}`;
    onWarning({ code: 'SYNOD_STATEMENT_INCOMPLETE', message });
  }

  #historyChanged(finding: string): SynodError {
    const cause = 'the ledger was restored from a backup, or that number is from another statement';
    const remedy = 'Compare your records with the statement, and follow it after the last movement that both have';
    return new SynodError('refused', `the statement of ${this.#account} ${finding}: ${cause}. ${remedy}`);
  }
}

/** Ignores the height, because a restore may change the height of a movement that it keeps. */
function isSameMovement(one: Movement, other: Movement): boolean {
  const fields = ['id', 'other', 'amount', 'balance', 'memo', 'time'] as const;
  return fields.every((field) => one[field] === other[field]);
}
