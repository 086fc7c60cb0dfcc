import { ByteReader, ByteWriter } from '@synod/kernel';
import { TemporaryFile } from './temporary-file.js';

/** Entries as LevelDB holds them. Their values keep their checksums on the way through a spool. */
export type SealedPage = [key: string, sealed: Uint8Array][];

/** The size of the length prefix that precedes each page in the file. */
const LENGTH_BYTES = 4;

/**
 * A queue of pages in a temporary file, which are read back in the order of their writing. It passes on the errors of
 * `TemporaryFile`.
 */
export class Spool {
  readonly #file: TemporaryFile;

  static async create(directory: string): Promise<Spool> {
    return new Spool(await TemporaryFile.create(directory));
  }

  private constructor(file: TemporaryFile) {
    this.#file = file;
  }

  async append(page: SealedPage): Promise<void> {
    const writer = new ByteWriter().raw(new Uint8Array(LENGTH_BYTES));
    for (const [key, sealed] of page) writer.text(key).bytes(sealed);
    const frame = writer.finish();
    new DataView(frame.buffer, frame.byteOffset).setUint32(0, frame.length - LENGTH_BYTES);
    await this.#file.append(frame);
  }

  /** The next page; an empty one at the end. */
  async next(): Promise<SealedPage> {
    if (this.#file.unreadBytes === 0) return [];
    const length = (await this.#file.read(LENGTH_BYTES)).readUInt32BE();
    const reader = new ByteReader(await this.#file.read(length));
    const page: SealedPage = [];
    // Each value is copied, so that a reader who keeps it does not keep a large page in memory.
    while (reader.hasMore) page.push([reader.text(), Buffer.from(reader.bytes())]);
    return page;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
