import type { LoggedTransfer, LedgerBlock, Transfer } from '@synod/ledger';
import type { Ballot, Change } from '@synod/paxos';
import type * as wire from '@synod/rpc/internal/gen/synod/ledger/v1/types';
import { hex, nonEmpty, positive, reject, required, unhex } from '@synod/rpc/internal/encoding/wire-checks';

/*
 * Converts between the types of synod/ledger/v1/types.proto and those of the ledger. Ballots and transfers have the
 * same shape on both sides, so only reading them needs a function. All readers throw `SynodError` `invalid_argument`.
 */

/** The length of a SHA-256 hash in bytes. */
export const hashLength = 32;
const sha256 = /^[\da-f]{64}$/;

/** Reads a ballot that a server has issued: its round is positive, and it names the server. */
export function readBallot(from: wire.Ballot | undefined, field: string): Ballot {
  const { round, server } = required(from, field);
  return { round: positive(round, `${field}.round`), server: nonEmpty(server, `${field}.server`) };
}

/** Like `readBallot`, but also accepts `noBallot`. That value is spelled out, so that clients load no Paxos code. */
export function readBallotOrNone(from: wire.Ballot | undefined, field: string): Ballot {
  return from?.round === 0 && from.server === '' ? { round: 0, server: '' } : readBallot(from, field);
}

export function readTransfer(wireTransfer: wire.Transfer | undefined, field: string): Transfer {
  return checkTransfer(plainTransfer(required(wireTransfer, field)), field);
}

/** Copies a transfer without the optional fields that are not set. */
function plainTransfer({ id, from, to, amount, memo, opensAt }: wire.Transfer): Transfer {
  const transfer = { id, from, to, amount };
  if (memo === undefined && opensAt === undefined) return transfer;
  return { ...transfer, ...(memo && { memo }), ...(opensAt !== undefined && { opensAt }) };
}

function checkTransfer(transfer: Transfer, field: string): Transfer {
  if (transfer.opensAt !== undefined) {
    const isOpening = transfer.opensAt !== '' && transfer.amount === 0n && transfer.from === transfer.to;
    if (!isOpening) reject(field, 'is neither a transfer nor an opening');
  } else if (transfer.amount === 0n) reject(`${field}.amount`, 'must be at least 1');
  if (transfer.id === '') reject(`${field}.id`, 'is empty');
  if (transfer.from === '') reject(`${field}.from`, 'is empty');
  if (transfer.to === '') reject(`${field}.to`, 'is empty');
  return transfer;
}

export function writeEntry({ owner, sequence, value }: LoggedTransfer): wire.Entry {
  return { owner, sequence, transfer: value };
}

export function readEntry(entry: wire.Entry): LoggedTransfer {
  return checkEntry(uncheckedEntry(entry));
}

export function checkEntry(entry: LoggedTransfer): LoggedTransfer {
  nonEmpty(entry.owner, 'entry.owner');
  positive(entry.sequence, 'entry.sequence');
  checkTransfer(entry.value, 'entry.transfer');
  return entry;
}

function uncheckedEntry({ owner, sequence, transfer }: wire.Entry): LoggedTransfer {
  return { owner, sequence, value: plainTransfer(required(transfer, 'entry.transfer')) };
}

export function writeBlock(block: LedgerBlock): wire.Block {
  return {
    height: block.height,
    previous: unhex(block.previous, hashLength),
    ballot: block.ballot,
    entries: block.entries.map(writeEntry),
    hash: unhex(block.hash, hashLength),
    change: block.change,
    time: writeOptional(block.time),
  };
}

/** Returns an object to spread into a block, so that a block without a change has no `change` field. */
export function readChange(from: wire.Change | undefined): { change?: Change } {
  if (!from) return {};
  const server = nonEmpty(from.server, 'change.server');
  const disk = nonEmpty(from.disk, 'change.disk');
  return { change: { server, disk, address: nonEmpty(from.address, 'change.address') } };
}

/** Returns an object to spread into a block, message or movement, so that one without a time has no `time` field. */
export function readTime({ time }: { readonly time?: bigint | undefined }): { time?: number } {
  if (time === undefined) return {};
  if (time > Number.MAX_SAFE_INTEGER) reject('time', 'is above 2^53-1');
  return { time: Number(time) };
}

/** An optional `uint64` is a `bigint`, because ts-proto cannot encode one that has `jstype = JS_NUMBER`. */
export function writeOptional(number: number | undefined): bigint | undefined {
  return number === undefined ? undefined : BigInt(number);
}

export function readOptional(number: bigint | undefined): number | undefined {
  return number === undefined ? undefined : Number(number);
}

/** Reads a block and checks its form. The protocol checks whether its hash matches its content. */
export function readBlock(from: wire.Block | undefined): LedgerBlock {
  const { height, previous, ballot, entries, change, time, hash } = required(from, 'block');
  return checkBlock({
    height,
    previous: hex(previous, hashLength, 'block.previous'),
    ballot: required(ballot, 'block.ballot'),
    entries: entries.map(uncheckedEntry),
    ...(change && { change }),
    ...readTime({ time }),
    hash: hex(hash, hashLength, 'block.hash'),
  });
}

export function checkBlock(block: LedgerBlock): LedgerBlock {
  if (block.entries.length === 0 && !block.change) reject('block.entries', 'is empty');
  if (!sha256.test(block.previous)) reject('block.previous', 'is not a SHA-256 hash');
  if (!sha256.test(block.hash)) reject('block.hash', 'is not a SHA-256 hash');
  positive(block.height, 'block.height');
  readBallot(block.ballot, 'block.ballot');
  readChange(block.change);
  block.entries.forEach(checkEntry);
  return block;
}
