import { randomBytes } from 'node:crypto';
import { open, rm, statfs, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { ByteReader, ByteWriter, SynodError } from '@synod/kernel';

/** Entries as LevelDB holds them. Their values keep their checksums on the way through a spool. */
export type SealedPage = [key: string, sealed: Uint8Array][];

/** Each page in the file follows its length. */
const LENGTH_BYTES = 4;
/** A spool leaves this much of the disk to the store, or half of what was free if that is less. */
const RESERVED_BYTES = 128 << 20;

/**
 * Pages in a temporary file, which are read back in the order of their writing. The file lies in the store's directory,
 * because the system's temporary one may be memory. It has no name, so that no crash leaves it behind.
 */
export class Spool {
  readonly #file: FileHandle;
  readonly #directory: string;
  readonly #reservedBytes: number;
  #writtenBytes = 0;
  #readBytes = 0;

  /** Rejects with what `node:fs` throws. */
  static async create(directory: string): Promise<Spool> {
    const reservedBytes = Math.min(RESERVED_BYTES, (await freeBytesIn(directory)) / 2);
    const path = join(directory, `spool-${randomBytes(8).toString('hex')}`);
    const file = await open(path, 'wx+', 0o600);
    try {
      await rm(path);
    } catch (error) {
      await file.close();
      throw error;
    }
    return new Spool(file, directory, reservedBytes);
  }

  private constructor(file: FileHandle, directory: string, reservedBytes: number) {
    this.#file = file;
    this.#directory = directory;
    this.#reservedBytes = reservedBytes;
  }

  /** Rejects with `SynodError` `resource_exhausted` if the disk is nearly full, or with what `node:fs` throws. */
  async append(page: SealedPage): Promise<void> {
    const writer = new ByteWriter().raw(new Uint8Array(LENGTH_BYTES));
    for (const [key, sealed] of page) writer.text(key).bytes(sealed);
    const frame = writer.finish();
    new DataView(frame.buffer, frame.byteOffset).setUint32(0, frame.length - LENGTH_BYTES);
    await this.#requireRoom(frame.length);
    await this.#file.appendFile(frame);
    this.#writtenBytes += frame.length;
  }

  /** The next page; an empty one at the end. */
  async next(): Promise<SealedPage> {
    if (this.#readBytes === this.#writtenBytes) return [];
    const length = (await this.#read(LENGTH_BYTES)).readUInt32BE();
    const reader = new ByteReader(await this.#read(length));
    const page: SealedPage = [];
    // A value gets memory of its own, so that a reader who keeps it does not keep the page.
    while (reader.hasMore) page.push([reader.text(), Buffer.from(reader.bytes())]);
    return page;
  }

  /** Never rejects: nothing in the file is needed any more. */
  async close(): Promise<void> {
    await this.#file.close().catch(() => {});
  }

  async #requireRoom(bytes: number): Promise<void> {
    const freeAfterwards = (await freeBytesIn(this.#directory)) - bytes;
    if (freeAfterwards >= this.#reservedBytes) return;
    const what = `the disk of ${this.#directory} has no room for a copy of the store`;
    const why = 'which a reader such as a backup needs while the store is written';
    throw new SynodError('resource_exhausted', `${what}, ${why}: free as much space as the store takes`);
  }

  async #read(length: number): Promise<Buffer> {
    const end = this.#readBytes + length;
    if (end > this.#writtenBytes) throw this.#damaged();
    const bytes = Buffer.allocUnsafe(length);
    for (let filled = 0; filled < length;) {
      const { bytesRead } = await this.#file.read(bytes, filled, length - filled, this.#readBytes + filled);
      if (bytesRead === 0) throw this.#damaged();
      filled += bytesRead;
    }
    this.#readBytes = end;
    return bytes;
  }

  #damaged(): SynodError {
    return new SynodError('storage_failed', `a temporary file in ${this.#directory} has lost what was written to it`);
  }
}

async function freeBytesIn(directory: string): Promise<number> {
  const { bavail, bsize, blocks } = await statfs(directory);
  // Some network file systems report no size at all.
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize;
}
