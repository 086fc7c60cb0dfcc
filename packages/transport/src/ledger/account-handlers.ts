import { SynodError } from '@synod/kernel';
import type { AccountSelection } from '@synod/ledger';
import { rightsOf, type Rights } from '@synod/rpc/internal/access/rights';
import { checkName } from '@synod/rpc/internal/encoding/name-checks';
import type { BalanceMapRequest, LedgerServiceServer } from '@synod/rpc/internal/gen/synod/ledger/v1/ledger_service';
import { unary } from '@synod/rpc/internal/host/handlers';
import { ask } from '@synod/rpc/internal/node/ask';
import type { OpenCall } from '@synod/rpc/internal/session/open-call';
import type { LedgerBackend } from './ledger-backend.js';
import { readOptional } from './ledger-types.js';
import { writeStatementPage } from './statement-wire.js';
import { writeOutcome } from './transfer-wire.js';

/** The limits that ledger_service.proto sets for one call. */
const maxAccounts = 10_000;
const maxMovements = 1000;
/** The longest that a read waits for a majority and for missing blocks. */
const longestWaitMs = 30_000;

/** The methods of the ledger's service that open accounts and read their balances and history. */
export function accountHandlers(
  backend: LedgerBackend,
  mutes: () => boolean,
): Pick<LedgerServiceServer, 'openAccounts' | 'balance' | 'lookup' | 'statement'> {
  return {
    openAccounts: unary(async ({ accounts }, call) => {
      checkCount(accounts.length);
      for (const { id, home } of accounts) {
        rightsOf(call).demand('open', id);
        checkName(id, 'id');
        checkName(home, 'home');
      }
      const opened = await ask(backend, { type: 'open', accounts }, 'opened');
      return { accounts: [...opened.accounts] };
    }, mutes),
    balance: unary(async ({ account, requireMajority }, call) => {
      rightsOf(call).demand('balance', account);
      const majority = requireMajority && { requireMajority, waitMs: waitMsOf(call) };
      const command = { type: 'balance', account: checkName(account, 'account'), ...majority } as const;
      const { balance } = await ask(backend, command, 'balance');
      return { balance, confirmed: requireMajority };
    }, mutes),
    lookup: unary(async ({ account, id, requireMajority }, call) => {
      rightsOf(call).demand('debit', account);
      const command = { type: 'lookup', account: checkName(account, 'account'), id: checkName(id, 'id') } as const;
      const majority = requireMajority && { requireMajority, waitMs: waitMsOf(call) };
      const { transfer } = await ask(backend, { ...command, ...majority }, 'found');
      return { transfer, outcome: transfer && writeOutcome(transfer), confirmed: requireMajority };
    }, mutes),
    statement: unary(async ({ account, after, last, limit, since, until, requireMajority, laterPage }, call) => {
      rightsOf(call).demand('statement', account);
      const page = {
        after,
        last,
        since: readOptional(since),
        until: readOptional(until),
        limit: Math.min(limit || maxMovements, maxMovements),
      };
      const majority = { requireMajority, isLaterPage: laterPage, waitMs: waitMsOf(call) };
      const command = { type: 'statement', account: checkName(account, 'account'), ...page, ...majority } as const;
      return writeStatementPage(await ask(backend, command, 'statement'));
    }, mutes),
  };
}

/** Leaves out the names that the caller may not read, so that it cannot learn whether they exist. */
export function readSelection(
  { limit, after, accounts, catchUp }: BalanceMapRequest,
  rights: Rights,
): AccountSelection {
  if (limit === undefined && accounts.length === 0) return {};
  checkCount(Math.max(limit ?? 0, accounts.length));
  return { limit, after, catchUp, accounts: accounts.filter((account) => rights.allows('balance', account)) };
}

/**
 * How long a read may wait for a majority: half of the time that the caller has left, up to `longestWaitMs`. An answer
 * without a majority then still reaches the caller in time.
 */
function waitMsOf(call: OpenCall): number {
  const deadline = Number(call.getDeadline?.() ?? Number.POSITIVE_INFINITY);
  return Math.min(longestWaitMs, Math.max(0, deadline - Date.now()) / 2);
}

function checkCount(accounts: number): void {
  if (accounts <= maxAccounts) return;
  throw new SynodError('invalid_argument', `too many accounts in one call: ${accounts} (limit ${maxAccounts})`);
}
