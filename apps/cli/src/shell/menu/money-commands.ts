import { SynodError } from '@synod/kernel';
import { parseUint64 } from '@synod/tokens/vocabulary';
import { command, type Command } from './command.js';

/** The commands that move money, or take a transfer back. */
export const moneyCommands: readonly Command[] = [
  command({
    number: undefined,
    name: 'Transfer',
    of: 'ledger',
    arguments: [
      { kind: 'account', shown: '<from>' },
      { kind: 'account', shown: '<to>' },
      { kind: 'text', shown: '<amount>' },
    ],
    summary: 'pay from one account to another; a shortage starts a round',
    forecast: ({ ledger }, [from, to, amount]) => ledger.payments.forecastTransfer(from, to, amountOf(amount)),
    run: ({ ledger }, [from, to, amount]) => ledger.payments.transfer(from, to, amountOf(amount)),
  }),
  command({
    number: undefined,
    name: 'Withdraw',
    of: 'ledger',
    arguments: [
      { kind: 'account', shown: '<from>' },
      { kind: 'text', shown: '<id>' },
    ],
    summary: 'take back a pending transfer, by the id that PrintLog shows',
    forecast: ({ ledger }, [from, id]) => ledger.payments.forecastWithdrawal(from, id),
    run: ({ ledger }, [from, id]) => ledger.payments.withdraw(from, id),
  }),
];

function amountOf(text: string): bigint {
  const amount = parseUint64(text, 'amount');
  if (amount === 0n) throw new SynodError('invalid_argument', 'amount: must be at least 1');
  return amount;
}
