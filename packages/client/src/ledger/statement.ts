import { inspect, types } from 'node:util';
import { SynodError } from '@synod/kernel';
import type { AccountId, Movement } from '@synod/ledger';
import type { LedgerConnection } from '@synod/transport/client';
import type { StatementOptions, StatementWarning } from '../options.js';
import { mustBeWhole } from './must-be-whole.js';

type PageRequest = Parameters<LedgerConnection['statement']>[1];
type Page = Awaited<ReturnType<LedgerConnection['statement']>>;

/** Movements per request. */
const pageSize = 1000;

/** Streams a statement from its pages. Only the first asks a majority: the home cannot lose blocks afterwards. */
export async function* readStatement(
  account: AccountId,
  options: StatementOptions,
  fetchPage: (request: PageRequest) => Promise<Page>,
): AsyncGenerator<Movement> {
  const { after = 0, last, limit, requireMajority, onWarning = emitWarning, onOpeningBalance } = options;
  mustBeWhole('after', after, 0);
  mustBeWhole('last', last, 1);
  mustBeWhole('limit', limit, 1);
  const period = periodOf(options);
  let left = Math.min(limit ?? Infinity, last ?? Infinity);
  let page = await fetchPage({ ...period, after, last, limit: Math.min(left, pageSize), requireMajority });
  for (const warning of warningsOf(account, page, period.since !== undefined)) onWarning(warning);
  if (page.openingBalance !== undefined) onOpeningBalance?.(page.openingBalance);
  for (;;) {
    yield* page.movements;
    left -= page.movements.length;
    const latest = page.movements.at(-1);
    if (!page.more || !latest || left <= 0) return;
    page = await fetchPage({ ...period, after: latest.number, limit: Math.min(left, pageSize), isLaterPage: true });
  }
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

/** Times of blocks are whole and not negative, so rounding a bound up to such a number selects the same movements. */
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

function warningsOf(account: AccountId, page: Page, hasStart: boolean): StatementWarning[] {
  const { confirmed, undated = 0 } = page;
  const warnings: StatementWarning[] = [];
  if (!confirmed) {
    const reason =
      confirmed === undefined
        ? 'its home runs a release up to 0.3.0, which does not ask the other servers'
        : 'no majority confirmed in time that its home holds every committed transfer';
    const message = `the statement of ${account} may be incomplete: ${reason}`;
    warnings.push({ code: 'SYNOD_STATEMENT_INCOMPLETE', message });
  }
  if (undated > 0) {
    const movements = undated === 1 ? '1 movement' : `${undated} movements`;
    const problem = `${account} has ${movements} without a time, from before all servers were upgraded`;
    const effect = hasStart
      ? 'such movements count towards the opening balance, although they may belong to this period'
      : 'such movements count as part of this period, although they may be later';
    warnings.push({ code: 'SYNOD_STATEMENT_UNDATED', message: `${problem}: ${effect}` });
  }
  return warnings;
}

function emitWarning({ code, message }: StatementWarning): void {
  process.emitWarning(message, { code });
}
