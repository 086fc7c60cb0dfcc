import { ByteReader, ByteWriter } from '@synod/kernel';
import type { AccountId, NewAccount } from '../transfer.js';
import { readAccounts, writeAccounts } from './records.js';

/**
 * The state that results from all committed blocks, which is sent to a server that is far behind. It has no queues,
 * local logs or outcomes, because each server keeps only its own.
 */
export interface LedgerSnapshot {
  readonly balances: ReadonlyMap<AccountId, bigint>;
  /** The accounts that blocks have opened, in the order of their opening. */
  readonly opened: readonly NewAccount[];
}

export function writeSnapshot({ balances, opened }: LedgerSnapshot): Uint8Array {
  const writer = new ByteWriter(16 + balances.size * 32).number(balances.size);
  for (const [account, balance] of balances) writer.text(account).uint64(balance);
  if (opened.length > 0) writeAccounts(writer, opened);
  return writer.finish();
}

/** Decodes the result of `writeSnapshot`. Throws `SynodError` `corrupt` if the bytes are malformed. */
export function readSnapshot(bytes: Uint8Array): LedgerSnapshot {
  const reader = new ByteReader(bytes);
  const balances = new Map<AccountId, bigint>();
  for (let left = reader.number(); left > 0; left--) balances.set(reader.text(), reader.uint64());
  const opened = reader.hasMore ? readAccounts(reader) : [];
  reader.done();
  return { balances, opened };
}
