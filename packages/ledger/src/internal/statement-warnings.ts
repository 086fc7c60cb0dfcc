// The rules for warning that an account's statement may be incomplete, may still change, or may have misleading dates.
// The client and the simulator share them. They are a separate module, so that the client need not load the whole
// ledger.
import { clockToleranceMs, showSpan } from '@synod/kernel/internal/time-of-day';

export interface Warning {
  readonly code:
    | 'SYNOD_STATEMENT_INCOMPLETE'
    | 'SYNOD_STATEMENT_UNDATED'
    | 'SYNOD_STATEMENT_NOT_FINAL'
    | 'SYNOD_STATEMENT_UNCOMMITTED'
    | 'SYNOD_STATEMENT_TIME_AHEAD';
  readonly message: string;
}

/** The fields of `StatementPage` from which the warnings are derived. */
interface FirstPage {
  readonly confirmed?: boolean | undefined;
  readonly undated?: number | undefined;
  readonly final?: boolean | undefined;
  readonly chainTime?: number | undefined;
  readonly serverTime?: number | undefined;
  readonly uncommitted?: { readonly amount: bigint; readonly executedAfter?: number | undefined } | undefined;
}

/** The input of the rules: the requested account and period, the first page of the answer, and the client's clock. */
export interface Reading {
  readonly account: string;
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  readonly firstPage: FirstPage;
  /** The reader's time of day. */
  readonly now: number;
}

export function warningsOf(reading: Reading): Warning[] {
  const warnings = [incomplete, undated, notFinal, uncommitted, timeAhead].map((rule) => rule(reading));
  return warnings.filter((warning) => warning !== undefined);
}

function incomplete({ account, firstPage }: Reading): Warning | undefined {
  // `final` means that the account's home server has a block dated at or after the period's end. Block times never
  // fall, so any block that the home lacks is outside the period, and no majority needs to confirm the statement.
  if (firstPage.confirmed || firstPage.final) return undefined;
  const reason =
    firstPage.confirmed === undefined
      ? 'its home runs a release up to 0.3.0, which does not ask the other servers'
      : 'no majority confirmed in time that its home holds every committed transfer';
  return { code: 'SYNOD_STATEMENT_INCOMPLETE', message: `the statement of ${account} may be incomplete: ${reason}` };
}

function undated({ account, since, firstPage }: Reading): Warning | undefined {
  const { undated: count = 0 } = firstPage;
  if (count === 0) return undefined;
  const movements = count === 1 ? '1 movement' : `${count} movements`;
  const problem = `${account} has ${movements} without a time, from before all servers were upgraded`;
  const effect =
    since === undefined
      ? 'such movements count as part of this period, although they may be later'
      : 'such movements count towards the opening balance, although they may belong to this period';
  return { code: 'SYNOD_STATEMENT_UNDATED', message: `${problem}: ${effect}` };
}

function notFinal({ account, until, firstPage, now }: Reading): Warning | undefined {
  const { final, chainTime, serverTime = now } = firstPage;
  // The period counts as ended if the client's or the server's clock says so, because either clock may be wrong.
  const hasEnded = until !== undefined && (until <= now || until <= serverTime);
  if (final || !hasEnded) return undefined;
  const code = 'SYNOD_STATEMENT_NOT_FINAL';
  if (final === undefined) {
    const reason = 'its home runs a release up to 0.4.0, which cannot tell. Upgrade that server';
    return { code, message: `the statement of ${account} may not be final: ${reason}` };
  }
  const lastBlock = chainTime === undefined ? 'no block has a time yet' : `the last block is dated ${show(chainTime)}`;
  const problem = `the statement of ${account} is not final: ${lastBlock}, so another may still fall into the period`;
  const remedy = `It is final once a block is dated ${show(until)} or later`;
  return { code, message: `${problem}. ${remedy}, such as that of any transfer with the durability 'committed'` };
}

function uncommitted({ account, until, firstPage, now }: Reading): Warning | undefined {
  if (!firstPage.uncommitted) return undefined;
  const { amount, executedAfter } = firstPage.uncommitted;
  const areAllLater = until !== undefined && executedAfter !== undefined && executedAfter >= until;
  // Payments that followed a block dated after the period need no warning. But if that block is dated in the future,
  // its time is wrong, and says nothing about when the payments were made.
  if (areAllLater && executedAfter <= now + clockToleranceMs) return undefined;
  const problem = `${account} has paid ${amount} in transfers that are in no block yet, and that may be of this period`;
  const effect = 'They are not among the movements, and will get the time of the block that commits them';
  return { code: 'SYNOD_STATEMENT_UNCOMMITTED', message: `${problem}. ${effect}` };
}

function timeAhead({ firstPage, now }: Reading): Warning | undefined {
  const { chainTime, serverTime = now } = firstPage;
  if (chainTime === undefined) return undefined;
  const isAheadOfReader = chainTime - now > clockToleranceMs;
  const isAheadOfHome = chainTime - serverTime > clockToleranceMs;
  if (!isAheadOfReader && !isAheadOfHome) return undefined;
  const lead = isAheadOfReader
    ? `${showSpan(chainTime - now)} ahead of this computer's clock`
    : `${showSpan(chainTime - serverTime)} ahead of the clock of the account's home`;
  const problem = `the ledger's time is ${show(chainTime)}, which is ${lead}`;
  const effect = 'Its time never falls, so new transfers are dated then or later, and may be missing from their period';
  return { code: 'SYNOD_STATEMENT_TIME_AHEAD', message: `${problem}. ${effect}` };
}

function show(time: number): string {
  // oxlint-disable-next-line no-restricted-globals -- it reads no clock
  return new Date(time).toISOString();
}
