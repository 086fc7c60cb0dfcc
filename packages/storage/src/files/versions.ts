// Every write gives its key a new version. LevelDB's logs and tables hold versions, and may hold several of one key.
import { Cursor } from './cursor.js';
import { Damage } from './damage.js';
import { readLogFile } from './log-file.js';
import { readTableFile } from './table-file.js';

export interface Version {
  /** The key as a Latin-1 string, with one character for each byte, so that keys compare as they do in LevelDB. */
  readonly key: string;
  /** LevelDB's sequence number, which rises with every write, so that the newest version has the highest. */
  readonly sequence: number;
  /** Undefined if the write removed the key. */
  readonly value: Uint8Array | undefined;
}

/** The types of a write (db/dbformat.h). */
const REMOVAL = 0;
const VALUE = 1;
/** A key in a table ends with its type (1 byte) and its sequence number (7 bytes, little-endian). */
const KEY_SUFFIX = 8;
/** A record of a log begins with the sequence number of its first write (8 bytes) and their count (4 bytes). */
const BATCH_HEADER = 12;

/** Yields the versions in a table file in key order, with the newest version of each key first. */
export function* versionsInTable(bytes: Uint8Array): Generator<Version> {
  for (const [key, value] of readTableFile(bytes)) yield versionOf(key, value);
}

/**
 * Decodes one of LevelDB's internal keys, as found in a table or a manifest, which ends with a type and a sequence
 * number.
 */
export function versionOf(suffixedKey: Uint8Array, value?: Uint8Array): Version {
  const bytes = asBuffer(suffixedKey);
  const keyLength = bytes.length - KEY_SUFFIX;
  if (keyLength < 0) throw new Damage('a key has no sequence number');
  const key = bytes.toString('latin1', 0, keyLength);
  const sequence = bytes.readUIntLE(keyLength + 1, 6) + bytes[keyLength + 7]! * 2 ** 48;
  return { key, sequence, value: bytes[keyLength] === REMOVAL ? undefined : value };
}

/** The writes and removals in the whole records of a log. */
export function* writesInLog(bytes: Uint8Array): Generator<Omit<Version, 'sequence'>> {
  for (const record of readLogFile(bytes).records) {
    const batch = new Cursor(record);
    batch.take(BATCH_HEADER);
    while (!batch.atEnd) {
      const type = batch.byte();
      const key = asBuffer(batch.take(batch.varint())).toString('latin1');
      const value = type === VALUE ? batch.take(batch.varint()) : undefined;
      yield { key, value };
    }
  }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
