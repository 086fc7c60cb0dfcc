import { invariant, type NodeId } from '@synod/kernel';
import type { TransferOutcome } from '../protocol.js';
import type { AccountId, Durability, ShortPolicy, Transfer } from '../transfer.js';
import type { Excuse } from './excuses.js';
import type { SimulatedBank } from './simulated-bank.js';

/**
 * Checks liveness after all faults have ended: opens accounts, makes, withdraws and looks up transfers, reads balances,
 * and throws unless each call succeeds. The calls use two new accounts, so that no earlier pending transfer blocks
 * them.
 */
export function demandService(bank: SimulatedBank, excuse: (reason: Excuse) => void): void {
  const homes = bank.surviving;
  const first = open(bank, 'first', homes[0]!);
  const second = open(bank, 'second', homes.at(-1)!);

  const unpaid = { id: 'unpaid', from: first, to: second, amount: 1n };
  demandStatus(transfer(bank, unpaid, 'queue', 'local'), 'pending');
  withdraw(bank, unpaid);

  const payer = payerIn(bank);
  if (payer === undefined) return excuse('no surviving account has money');
  demandStatus(transfer(bank, { id: 'in', from: payer, to: first, amount: 1n }, 'reject', 'local'), 'local');
  // The money is only in the payer's log, so this transfer needs a round.
  const onward = { id: 'onward', from: first, to: second, amount: 1n };
  const outcome = transfer(bank, onward, 'reject', 'committed');
  invariant(outcome.committed, `a transfer is committed after healing, and not ${outcome.status}: ${outcome.reason}`);

  const lookup = { type: 'lookup', account: first, id: onward.id, requireMajority: true } as const;
  invariant(bank.ask(bank.home(first), lookup, 'found').transfer?.committed, 'a transfer is found after healing');
  for (const server of homes) {
    const { balance } = bank.ask(server, { type: 'balance', account: second, requireMajority: true }, 'balance');
    invariant(balance.committed === 1n, `${server} confirms a balance of ${balance.committed} in place of 1`);
  }
}

function open(bank: SimulatedBank, id: AccountId, home: NodeId): AccountId {
  bank.ask(home, { type: 'open', accounts: [{ id, home }] }, 'opened');
  return id;
}

function transfer(bank: SimulatedBank, value: Transfer, short: ShortPolicy, durability: Durability): TransferOutcome {
  const owner = bank.home(value.from);
  const command = { type: 'transfer', transfer: value, short, durability, gather: undefined } as const;
  const { outcome } = bank.ask(owner, command, 'outcome');
  if (outcome.sequence > 0) bank.audit.acknowledged({ owner, sequence: outcome.sequence, value });
  return outcome;
}

function demandStatus({ id, status, reason }: TransferOutcome, expected: TransferOutcome['status']): void {
  invariant(status === expected, `after healing, the transfer ${id} is ${status} in place of ${expected}: ${reason}`);
}

/**
 * Finds an account with money on a surviving server, and withdraws its pending transfers so that it can pay at once.
 * They are withdrawn from the back of the queue, because removing the first could let the next one spend the money.
 */
function payerIn(bank: SimulatedBank): AccountId | undefined {
  for (const server of bank.surviving) {
    const payer = bank.ask(server, { type: 'own' }, 'own').own.find(({ spendable }) => spendable > 0n)?.account;
    if (payer === undefined) continue;
    const { pending } = bank.ask(server, { type: 'log' }, 'log').log;
    for (const queued of pending.filter(({ from }) => from === payer).reverse()) withdraw(bank, queued);
    return payer;
  }
  return undefined;
}

function withdraw(bank: SimulatedBank, queued: Transfer): void {
  const { from: account, id } = queued;
  demandStatus(bank.ask(bank.home(account), { type: 'withdraw', account, id }, 'outcome').outcome, 'rejected');
  bank.audit.refused(queued);
}
