import { SynodError } from '@synod/kernel';
import type { AccountSelection } from '@synod/ledger';
import { rightsOf, type Rights } from '@synod/rpc/internal/access/rights';
import { checkName } from '@synod/rpc/internal/encoding/name-checks';
import type { BalanceMapRequest, LedgerServiceServer } from '@synod/rpc/internal/gen/synod/ledger/v1/ledger_service';
import { unary } from '@synod/rpc/internal/host/handlers';
import { ask } from '@synod/rpc/internal/node/ask';
import type { LedgerBackend } from './ledger-backend.js';
import { writeOutcome } from './transfer-wire.js';

/** The limits that ledger_service.proto sets for one call. */
const maxAccounts = 10_000;
const maxMovements = 1000;

/** The methods of the ledger's service that open accounts and read their history. */
export function accountHandlers(
  backend: LedgerBackend,
  mutes: () => boolean,
): Pick<LedgerServiceServer, 'openAccounts' | 'lookup' | 'statement'> {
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
    lookup: unary(async ({ account, id }, call) => {
      rightsOf(call).demand('debit', account);
      const command = { type: 'lookup', account: checkName(account, 'account'), id: checkName(id, 'id') } as const;
      const { transfer } = await ask(backend, command, 'found');
      return { transfer, outcome: transfer && writeOutcome(transfer) };
    }, mutes),
    statement: unary(async ({ account, after, last, limit }, call) => {
      rightsOf(call).demand('statement', account);
      const page = { after, last, limit: Math.min(limit || maxMovements, maxMovements) };
      const command = { type: 'statement', account: checkName(account, 'account'), ...page } as const;
      const { movements, more } = await ask(backend, command, 'statement');
      return {
        movements: movements.map(({ amount, ...rest }) => ({
          ...rest,
          amount: amount < 0n ? -amount : amount,
          debit: amount < 0n,
        })),
        more,
      };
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

function checkCount(accounts: number): void {
  if (accounts <= maxAccounts) return;
  throw new SynodError('invalid_argument', `too many accounts in one call: ${accounts} (limit ${maxAccounts})`);
}
