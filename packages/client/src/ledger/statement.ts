import { inspect, types } from 'node:util';
import { SynodError } from '@synod/kernel';
import { checkFunction, checkNotNull } from '@synod/kernel/internal/arguments';
import { warningsOf } from '@synod/ledger/internal/statement-warnings';
import type { AccountId, Movement } from '@synod/ledger';
import type { LedgerConnection } from '@synod/transport/client';
import type { StatementOptions, StatementSummary, StatementWarning } from '../options.js';
import { mustBeWhole } from './must-be-whole.js';

export type PageRequest = Parameters<LedgerConnection['statement']>[1];
export type Page = Awaited<ReturnType<LedgerConnection['statement']>>;
type Uncommitted = NonNullable<StatementSummary['uncommitted']>;

/** Movements per request. */
export const pageSize = 1000;

/** Streams a statement page by page. Only the first page asks a majority, because the home cannot lose blocks later. */
export async function* readStatement(
  account: AccountId,
  options: StatementOptions,
  fetchPage: (request: PageRequest) => Promise<Page>,
): AsyncGenerator<Movement> {
  checkNotNull('options', options);
  const { last, limit, onWarning, onOpeningBalance, onSummary } = options;
  const firstRequest = firstRequestOf(options);
  const period = { since: firstRequest.since, until: firstRequest.until };
  let left = Math.min(limit ?? Infinity, last ?? Infinity);
  const firstPage = await fetchPage(firstRequest);
  let { uncommitted } = firstPage;
  let page = firstPage;
  for (const warning of warningsOf({ account, ...period, firstPage, now: Date.now() }))
    notify('onWarning', onWarning ?? emitWarning, warning);
  if (page.openingBalance !== undefined) notify('onOpeningBalance', onOpeningBalance, page.openingBalance);
  for (;;) {
    // From Node 24 on, `yield*` of an array would replace the error of a reader's `throw` with a `TypeError`.
    for (const movement of page.movements) yield movement;
    uncommitted &&= withoutMovements(uncommitted, page.movements);
    left -= page.movements.length;
    const latest = page.movements.at(-1);
    if (!page.more || !latest || left <= 0) break;
    page = await fetchPage({ ...period, after: latest.number, limit: Math.min(left, pageSize), isLaterPage: true });
  }
  const isKnown = firstPage.final !== undefined;
  const { transfers = [], amount = 0n } = uncommitted ?? {};
  notify('onSummary', onSummary, {
    final: firstPage.final === true && !page.more,
    isCutShort: page.more,
    uncommitted: isKnown ? { transfers, amount } : undefined,
  });
}

/** Throws `SynodError` `invalid_argument`. */
export function firstRequestOf(options: StatementOptions): PageRequest {
  const { after = 0, last, limit, requireMajority } = options;
  mustBeWhole('after', after, 0);
  mustBeWhole('last', last, 1);
  mustBeWhole('limit', limit, 1);
  const size = Math.min(limit ?? Infinity, last ?? Infinity, pageSize);
  return { ...periodOf(options), after, last, limit: size, requireMajority };
}

/**
 * Removes from the uncommitted payments those that are among the movements. A block may commit a payment while the
 * statement is read, and that payment must not be listed twice.
 */
function withoutMovements(uncommitted: Uncommitted, movements: readonly Movement[]): Uncommitted {
  const paid = new Set(movements.filter(({ amount }) => amount < 0n).map(({ id }) => id));
  const committed = uncommitted.transfers.filter(({ id }) => paid.has(id));
  return {
    transfers: uncommitted.transfers.filter(({ id }) => !paid.has(id)),
    amount: committed.reduce((rest, { amount }) => rest - amount, uncommitted.amount),
  };
}

function periodOf(options: StatementOptions): Pick<PageRequest, 'since' | 'until'> {
  const since = toMilliseconds('since', options.since);
  const until = toMilliseconds('until', options.until);
  if (since !== undefined && until !== undefined && since > until) {
    const dates = `${new Date(since).toISOString()} is after ${new Date(until).toISOString()}`;
    throw new SynodError('invalid_argument', `since: must not be after until, but ${dates}`);
  }
  return { since, until };
}

/**
 * Converts a bound of the period to Unix milliseconds. The times of blocks are whole and not negative, so rounding the
 * bound up to such a number selects the same movements.
 */
function toMilliseconds(name: string, bound: Date | number | undefined): number | undefined {
  if (bound === undefined) return undefined;
  const isDateOrNumber = types.isDate(bound) || typeof bound === 'number';
  if (!isDateOrNumber || Number.isNaN(new Date(bound).getTime())) {
    throw new SynodError(
      'invalid_argument',
      `${name}: must be a valid Date or Unix milliseconds, got ${inspect(bound)}`,
    );
  }
  return Math.max(0, Math.ceil(Number(bound)));
}

/**
 * Calls a listener, if there is one. It is checked only now, because an invalid listener that is never called has
 * always been accepted.
 */
function notify<T>(name: string, listener: ((value: T) => void) | null | undefined, value: T): void {
  if (listener !== undefined && listener !== null) checkFunction(name, listener)(value);
}

export function emitWarning({ code, message }: StatementWarning): void {
  process.emitWarning(message, { code });
}
