import { ByteReader, ByteWriter, SynodError, type StorageWrite } from '@synod/kernel';

/** The end of a chain of journal entries: the last one's number and checksum. */
export interface JournalPosition {
  readonly number: number;
  readonly checksum: number;
}

export const JOURNAL_START: JournalPosition = { number: 0, checksum: 0 };

export function isSame(one: JournalPosition, other: JournalPosition): boolean {
  return one.number === other.number && one.checksum === other.checksum;
}

/** One group of writes in the journal. */
export interface Entry {
  readonly number: number;
  /**
   * The checksum of the previous entry. A missing or altered entry breaks the chain, which is noticed if a later entry
   * survives.
   */
  readonly previous: number;
  readonly puts: readonly StorageWrite[];
}

/**
 * Encodes an entry. All its keys are joined into one text, which takes a third of the time of encoding them separately.
 *
 * @param size The approximate size of the puts in bytes, so that memory is reserved only once.
 * @param writer A writer to reuse. The result is a view of its buffer, and is valid until its next use.
 */
export function encodeEntry({ number, previous, puts }: Entry, size: number, writer = new ByteWriter()): Uint8Array {
  writer
    .restart(size + 64)
    .number(number)
    .number(previous)
    .number(puts.length);
  writer.text(puts.map(({ key }) => key).join(''));
  for (const { key, value } of puts) {
    writer.number(key.length).boolean(value !== undefined);
    if (value !== undefined) writer.bytes(value);
  }
  return writer.finish();
}

/**
 * Reads the entry number with which an encoded entry begins. Undefined if the bytes do not begin with a valid number.
 */
export function numberOf(content: Uint8Array): number | undefined {
  try {
    return new ByteReader(content).number();
  } catch {
    return undefined;
  }
}

/** Throws `SynodError` `corrupt` if the bytes are not an entry. */
export function decodeEntry(content: Uint8Array): Entry {
  const reader = new ByteReader(content);
  const number = reader.number();
  const previous = reader.number();
  const puts: StorageWrite[] = [];
  const count = reader.number();
  const keys = reader.text();
  let at = 0;
  while (puts.length < count) {
    const key = keys.slice(at, (at += reader.number()));
    puts.push({ key, value: reader.boolean() ? reader.bytes() : undefined });
  }
  reader.done();
  if (at !== keys.length)
    throw new SynodError('corrupt', 'stored record is damaged: its key lengths do not match its header');
  return { number, previous, puts };
}
