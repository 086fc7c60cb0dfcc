import { checkList, checkString } from '@synod/kernel/internal/arguments';
import type { GatherFrom, TransferCommand } from '@synod/ledger';
import { checkObject, nameOf } from '../calls/arguments.js';
import type { TransferOptions, TransferRequest } from '../options.js';
import { transferIdOf } from './transfer-id.js';

/**
 * Builds the command of a transfer. It checks the types of the names, because routing needs them, and leaves the other
 * checks to the session. Throws `SynodError` `invalid_argument`.
 */
export function transferCommandOf(
  transfer: TransferRequest,
  options: TransferOptions,
  newId: () => string,
): TransferCommand {
  checkObject('transfer', transfer);
  const { id: givenId = newId(), amount, memo = '' } = transfer;
  const { short = 'queue', durability = 'local' } = options;
  // The encoder for a memo or a huge amount has always converted these names to text, and programs may rely on that.
  const isConverted = memo !== '' || (typeof amount === 'bigint' && amount > Number.MAX_SAFE_INTEGER);
  const read = isConverted ? nameOf : checkString;
  const isNumbered = Number.isSafeInteger(givenId) || typeof givenId === 'bigint';
  const id = isNumbered || isConverted ? transferIdOf('transfer.id', givenId) : checkString('transfer.id', givenId);
  const from = checkString('transfer.from', transfer.from);
  const to = read('transfer.to', transfer.to);
  const asked = memo === '' ? { id, from, to, amount } : { id, from, to, amount, memo };
  return { type: 'transfer', transfer: asked, short, durability, gather: gatherOf(options.gather) };
}

export function gatherOf(gather: GatherFrom | null): GatherFrom {
  if (gather === undefined || gather === null) return undefined;
  return checkList('gather', gather).map((server) => nameOf('gather', server));
}
