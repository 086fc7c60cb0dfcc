import { ByteReader, ByteWriter } from '@synod/kernel';
import type { AccountId, NewAccount } from '../transfer.js';
import { readAccounts, writeAccounts } from './records.js';

/*
 * What all blocks so far amount to, for a server that is far behind: the committed balances, and the opened accounts
 * if there are any. Nothing else follows from blocks: queues, logs and outcomes are each home's own.
 */

export interface LedgerSnapshot {
  readonly balances: ReadonlyMap<AccountId, bigint>;
  /** In the order of their opening. */
  readonly opened: readonly NewAccount[];
}

export function writeSnapshot({ balances, opened }: LedgerSnapshot): Uint8Array {
  const writer = new ByteWriter(16 + balances.size * 32).number(balances.size);
  for (const [account, balance] of balances) writer.text(account).uint64(balance);
  if (opened.length > 0) writeAccounts(writer, opened);
  return writer.finish();
}

/** Throws `SynodError` `corrupt` if the bytes make no sense. */
export function readSnapshot(bytes: Uint8Array): LedgerSnapshot {
  const reader = new ByteReader(bytes);
  const balances = new Map<AccountId, bigint>();
  for (let left = reader.number(); left > 0; left--) balances.set(reader.text(), reader.uint64());
  const opened = reader.hasMore ? readAccounts(reader) : [];
  reader.done();
  return { balances, opened };
}
