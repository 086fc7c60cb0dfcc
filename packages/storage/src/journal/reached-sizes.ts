import { crc32 } from 'node:zlib';
import { Damage } from '../files/damage.js';
import { growth } from './journal-file.js';
import type { SyncedFile } from './synced-file.js';

/** Holds the size of each journal file in 8 bytes, and then a CRC-32 of both. Numbers are big-endian. */
export const SIZES_FILE = 'SIZES.synod';
const SIZE_BYTES = 8;
const CHECKSUM_AT = 2 * SIZE_BYTES;
const RECORD_BYTES = CHECKSUM_AT + 4;

/**
 * The sizes that the two files of a journal have durably reached. A file never shrinks, so a shorter one was cut. Its
 * contents cannot show that: they look like those after a crash, which may also leave a file half grown.
 *
 * The record is only a lower bound. If it is absent, old or torn, less is detected, and no sound store is refused.
 */
export class ReachedSizes {
  readonly #file: SyncedFile;
  /** A store exists only once both files have grown for the first time. */
  readonly #sizes = [growth, growth];

  constructor(file: SyncedFile) {
    this.#file = file;
    const record = file.read();
    const isWhole =
      record.length === RECORD_BYTES && record.readUInt32BE(CHECKSUM_AT) === crc32(record.subarray(0, CHECKSUM_AT));
    if (isWhole) this.#sizes = [0, SIZE_BYTES].map((at) => Number(record.readBigUInt64BE(at)));
  }

  /** Throws `Damage` if the file is shorter than it has been. */
  check(place: number, size: number): void {
    const reached = this.#sizes[place]!;
    if (size < reached) throw new Damage(`was cut short: it has ${size} bytes, but had at least ${reached}`);
  }

  /** Whether a file has grown since its size was last recorded. */
  isBehind(place: number, size: number): boolean {
    return size > this.#sizes[place]!;
  }

  /** The size must be durable. Never rejects: a full disk may lack room for the record while the journal still has some. */
  async record(place: number, size: number): Promise<void> {
    this.#sizes[place] = size;
    const record = Buffer.alloc(RECORD_BYTES);
    for (const [each, reached] of this.#sizes.entries()) record.writeBigUInt64BE(BigInt(reached), each * SIZE_BYTES);
    record.writeUInt32BE(crc32(record.subarray(0, CHECKSUM_AT)), CHECKSUM_AT);
    await this.#file.write(record, 0).catch(() => {});
  }

  close(): void {
    this.#file.close();
  }
}
