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
 * Records the sizes that the two journal files have durably reached, in order to detect truncation. The journal never
 * shrinks a file, so a shorter one has lost data. Its contents alone cannot show that, because a crash may also leave a
 * file half grown.
 *
 * The record is only a lower bound. If it is absent, old or torn, less is detected, but no intact store is refused.
 */
export class ReachedSizes {
  readonly #file: SyncedFile;
  /** Without a valid record, each file must still have one step of growth, which it got when the store was created. */
  readonly #sizes = [growth, growth];

  constructor(file: SyncedFile) {
    this.#file = file;
    const record = file.read();
    const isWhole =
      record.length === RECORD_BYTES && record.readUInt32BE(CHECKSUM_AT) === crc32(record.subarray(0, CHECKSUM_AT));
    if (isWhole) this.#sizes = [0, SIZE_BYTES].map((at) => Number(record.readBigUInt64BE(at)));
  }

  /** Throws `Damage` if `size` is below the recorded size of the journal file with the index `place`. */
  check(place: number, size: number): void {
    const reached = this.#sizes[place]!;
    if (size < reached) throw new Damage(`was cut short: it has ${size} bytes, but had at least ${reached}`);
  }

  /** Whether a file has grown since its size was last recorded. */
  isBehind(place: number, size: number): boolean {
    return size > this.#sizes[place]!;
  }

  /**
   * Records the new size of journal file `place`, which must already be durable. A failure is ignored, because a full
   * disk may have no room for this record while the journal still has preallocated space.
   */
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
