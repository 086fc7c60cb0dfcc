import type { ByteReader, ByteWriter, NodeId } from '@synod/kernel';
import type { Entry, ValueCodec } from '@synod/paxos';

/** The name of an account. */
export type AccountId = string;

/** A payment from one account to another. */
export interface Transfer {
  /**
   * An idempotency key of 1 to 128 characters, chosen by the client. Repeating an id from the same account does not pay
   * twice. Different accounts may use the same id.
   */
  readonly id: string;
  readonly from: AccountId;
  readonly to: AccountId;
  /** A whole number of units, 1 to 2^64-1. */
  readonly amount: bigint;
  /** The client's note, of up to 256 bytes of UTF-8. It may hold control characters: escape it before showing it. */
  readonly memo?: string | undefined;
  /**
   * Set only in an entry of a log or block that opens the account `from`, and names its home. Such an entry moves no
   * money: `to` equals `from` and `amount` is 0. Only the first opening of a name in the chain has an effect.
   */
  readonly opensAt?: NodeId | undefined;
}

/** An account to open, or one that was opened. */
export interface NewAccount {
  readonly id: AccountId;
  /** The only server that executes this account's outgoing transfers. */
  readonly home: NodeId;
}

/** The log entry that opens an account. */
export function openingOf({ id, home }: NewAccount): Transfer {
  return { id: 'open', from: id, to: id, amount: 0n, opensAt: home };
}

/** Whether the entry needs the encoding that releases up to 0.2.0 cannot read. */
export function isExtended({ memo, opensAt }: Transfer): boolean {
  return Boolean(memo) || opensAt !== undefined;
}

/**
 * A transfer in a local log or block: its owner is the home of the sending account. The owner of an opening is the
 * server that logged it.
 */
export type LoggedTransfer = Entry<Transfer>;

export function sameTransfer(a: Transfer, b: Transfer): boolean {
  if ((a.memo ?? '') !== (b.memo ?? '') || a.opensAt !== b.opensAt) return false;
  return a.id === b.id && a.from === b.from && a.to === b.to && a.amount === b.amount;
}

/** Formats a transfer as `S1 → S3: 45`, and an opening as `open cy at S2`. */
export function showTransfer({ from, to, amount, opensAt }: Transfer): string {
  if (opensAt !== undefined) return `open ${from} at ${opensAt}`;
  return `${from} → ${to}: ${amount}`;
}

/** Formats a transfer with its id in front, as in `1-1 (S1 → S3: 45)`. */
export function showWithId(transfer: Transfer): string {
  return `${transfer.id} (${showTransfer(transfer)})`;
}

/**
 * A key that identifies a transfer in the whole ledger. It includes the sender, because ids are unique only per
 * account.
 */
export function transferKey({ from, id }: Pick<Transfer, 'from' | 'id'>): string {
  return `${from}\n${id}`;
}

/**
 * The canonical bytes of a transfer, in records and in the hash of a block: id, from, to, amount. The extended form
 * begins with an empty string, which no id is, and ends with the memo and the home of an opened account.
 */
export const transferCodec: ValueCodec<Transfer> = {
  write(writer: ByteWriter, transfer: Transfer): void {
    const { id, from, to, amount, memo = '', opensAt = '' } = transfer;
    const extended = isExtended(transfer) || id === '';
    if (extended) writer.text('');
    writer.text(id).text(from).text(to).uint64(amount);
    if (extended) writer.text(memo).text(opensAt);
  },
  read(reader: ByteReader): Transfer {
    const first = reader.text();
    const transfer = { id: first || reader.text(), from: reader.name(), to: reader.name(), amount: reader.uint64() };
    if (first !== '') return transfer;
    const [memo, opensAt] = [reader.text(), reader.name()];
    return { ...transfer, ...(memo !== '' && { memo }), ...(opensAt !== '' && { opensAt }) };
  },
  /** Counts only the memo towards a message's size. The other fields are short, so the limit on entries bounds them. */
  size: ({ memo }) => (memo ? Buffer.byteLength(memo) : 0),
};

/** The policy for a transfer whose sender lacks the money: `queue` keeps it as pending, and `reject` refuses it. */
export type ShortPolicy = 'queue' | 'reject';

/**
 * Says when an executed transfer is answered: once it is on the home's disk (`local`), or in a block on a majority
 * (`committed`). If no majority answers, a `committed` transfer is answered with `committed: false`.
 */
export type Durability = 'local' | 'committed';

/**
 * The servers whose local logs a round must collect. With `undefined`, a round collects those of a majority, and waits
 * a limited time, usually up to 500 ms, for the other connected servers.
 */
export type GatherFrom = readonly NodeId[] | undefined;
