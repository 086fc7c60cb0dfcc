import { SynodError } from '@synod/kernel';
import type { Transfer } from '@synod/ledger';
import { checkName } from '@synod/rpc/internal/encoding/name-checks';

/** The largest uint64. */
const maxAmount = 2n ** 64n - 1n;

/** Throws `SynodError` `invalid_argument`, naming the field. */
export function checkTransfer(transfer: Transfer): Transfer {
  checkName(transfer.id, 'transfer.id');
  checkName(transfer.from, 'transfer.from');
  checkName(transfer.to, 'transfer.to');
  const { amount } = transfer;
  if (typeof amount !== 'bigint') throw invalid('transfer.amount', 'is not a bigint');
  if (amount < 1n || amount > maxAmount) throw invalid('transfer.amount', 'is not in 1 to 2^64-1');
  return transfer;
}

function invalid(field: string, problem: string): SynodError {
  return new SynodError('invalid_argument', `${field} ${problem}`);
}
