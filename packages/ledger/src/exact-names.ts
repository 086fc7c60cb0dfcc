import { normalName } from './account-names.js';
import type { LedgerCommand } from './protocol.js';
import type { Accounts } from './state/accounts.js';
import type { AccountId } from './transfer.js';

/** Spells the accounts of a command as the chain does, if the caller wrote another Unicode form. */
export function withExactNames(command: LedgerCommand, accounts: Accounts): LedgerCommand {
  if (command.type === 'transfer') {
    const { transfer } = command;
    const from = exactSubject(transfer.from, accounts);
    const to = accounts.find(transfer.to)?.id ?? transfer.to;
    const isExact = from === transfer.from && to === transfer.to;
    return isExact ? command : { ...command, transfer: { ...transfer, from, to } };
  }
  if (!('account' in command)) return command;
  const account = exactSubject(command.account, accounts);
  return account === command.account ? command : { ...command, account };
}

/**
 * The caller's rights were checked for the name as it is written, so only the normal form may stand for another one.
 * Otherwise a right to `cafe*` would reach `café` through its decomposed form.
 */
function exactSubject(name: AccountId, accounts: Accounts): AccountId {
  const found = accounts.find(name);
  if (!found || found.id === name) return name;
  return name === normalName(name) ? found.id : name;
}
