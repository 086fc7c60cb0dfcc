import type { JournalPosition } from './entry.js';
import {
  BLOCK,
  decodeHeader,
  encodeFrame,
  encodeHeader,
  newUse,
  readFrames,
  type ReadFrame,
  type Use,
} from './blocks.js';
import type { SyncedFile } from './synced-file.js';

/**
 * A journal file grows in steps of this many bytes, filled with zeros. Overwriting allocated space syncs faster than
 * extending a file.
 */
export const growth = 1 << 18;

/** Entries and frames up to about this size are encoded in reused buffers. A larger one gets a temporary buffer. */
export const mostReusedBytes = 4 << 20;

/** The valid frames of a journal file, and the position of the entry that precedes them. */
export interface FileContent {
  readonly after: JournalPosition;
  readonly frames: readonly ReadFrame[];
}

/**
 * One of the journal's two files. Each time the journal switches to it, a new *use* begins, which overwrites it from
 * the start.
 */
export class JournalFile {
  readonly #file: SyncedFile;
  /** The buffer in which frames are built. One is enough, because only one write is in flight at a time. */
  #memory: Buffer = Buffer.allocUnsafe(16 * BLOCK);
  #use: Use | undefined;
  /** Where the next write begins. */
  #end = 0;

  constructor(file: SyncedFile) {
    this.#file = file;
  }

  /** How many bytes have been written since the journal last switched to this file. */
  get used(): number {
    return this.#end;
  }

  get size(): number {
    return this.#file.size;
  }

  /**
   * Whether the header block is absent or all zeros, as after a crash between creating the file and writing its first
   * header.
   */
  get isBlank(): boolean {
    return !this.#file.read(BLOCK).some((byte) => byte !== 0);
  }

  /**
   * Reads the header and the valid frames. `covered` is the number of the last entry that the checkpoint holds. Throws
   * `Damage`.
   *
   * If the header is from before that checkpoint, the frames are not read. They are not needed, and may look damaged:
   * the next use writes its header and first frame together, and a power cut may keep only the frame. Under the old
   * header, that is an invalid frame with valid ones after it.
   */
  read(covered = 0): FileContent {
    const use = decodeHeader(this.#file.read(BLOCK));
    return { after: use.after, frames: use.after.number < covered ? [] : readFrames(this.#file.read(), use) };
  }

  /**
   * Starts a new use of the file, whose entries continue from `after`. The old contents stay until the first `append`
   * writes the new header.
   */
  begin(after: JournalPosition): void {
    this.#use = newUse(after);
    this.#end = 0;
  }

  /** Makes the file empty by writing a new header, whose new salt invalidates any old frames. */
  async clear(after: JournalPosition): Promise<void> {
    this.begin(after);
    await this.#write(encodeHeader(this.#use!));
  }

  /**
   * Writes an encoded entry as the next frame, together with the header if it is the first. `durable` resolves after
   * the sync.
   */
  append(content: Uint8Array): { readonly checksum: number; readonly durable: Promise<void> } {
    const { bytes, checksum } = encodeFrame(this.#use!, content, this.#memory);
    // A frame that did not fit was built in a larger buffer. Keep that buffer for later frames, unless it is very
    // large.
    if (bytes.length > this.#memory.length && bytes.length <= mostReusedBytes) this.#memory = bytes;
    const durable = this.#write(this.#end === 0 ? Buffer.concat([encodeHeader(this.#use!), bytes]) : bytes);
    return { checksum, durable };
  }

  requireOnlyOwner(): Promise<void> {
    return this.#file.requireOnlyOwner();
  }

  close(): void {
    this.#file.close();
  }

  async #write(blocks: Buffer): Promise<void> {
    const end = this.#end + blocks.length;
    const room = end <= this.#file.size ? undefined : Buffer.alloc(Math.ceil(end / growth) * growth - end);
    await this.#file.write(room ? Buffer.concat([blocks, room]) : blocks, this.#end);
    this.#end = end;
  }
}
