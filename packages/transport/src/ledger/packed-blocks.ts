import { ByteReader, ByteWriter } from '@synod/kernel';
import { transferCodec, type LedgerBlock, type LoggedTransfer } from '@synod/ledger';
import { readBlock, readEntries, writeBlock, writeEntries } from '@synod/paxos';
import { asBuffer } from '@synod/rpc/internal/encoding/as-buffer';
import { reject } from '@synod/rpc/internal/encoding/wire-checks';
import { checkBlock, checkEntry } from './ledger-types.js';

/*
 * Encodes the logs and blocks that each round carries, in the format that is also hashed and stored
 * (docs/internals/stored-formats.md#ledger). So a block is encoded only once, by its proposer. Readers throw
 * `SynodError` `invalid_argument`.
 */

export function packLog(log: readonly LoggedTransfer[]): Buffer {
  const writer = new ByteWriter();
  writeEntries(writer, log, transferCodec);
  return asBuffer(writer.finish());
}

export function unpackLog(bytes: Uint8Array): LoggedTransfer[] {
  const log = unpack(bytes, 'log', readEntries);
  log.forEach(checkEntry);
  return log;
}

export function packBlock(block: LedgerBlock): Buffer {
  const writer = new ByteWriter();
  writeBlock(writer, block, transferCodec);
  return asBuffer(writer.finish());
}

/** Decodes a block and checks its form. The protocol checks whether its hash matches its content. */
export function unpackBlock(bytes: Uint8Array): LedgerBlock {
  return checkBlock(unpack(bytes, 'block', readBlock));
}

function unpack<T>(bytes: Uint8Array, field: string, read: (reader: ByteReader, codec: typeof transferCodec) => T): T {
  if (bytes.length === 0) reject(field, 'is missing');
  try {
    const reader = new ByteReader(bytes);
    const value = read(reader, transferCodec);
    reader.done();
    return value;
  } catch {
    return reject(field, 'is damaged');
  }
}
