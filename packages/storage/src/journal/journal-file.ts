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

/** A file grows by so much at a time, bytes: to write into what is there already takes a disk less than to make room. */
export const growth = 1 << 18;

/** The memory of a larger entry is not kept for the next one. */
export const mostReusedBytes = 4 << 20;

/** What a file holds of its present use. */
export interface FileContent {
  readonly after: JournalPosition;
  readonly frames: readonly ReadFrame[];
}

/** One of the files of a journal. Each use of it begins at its beginning, over what the one before has left. */
export class JournalFile {
  readonly #file: SyncedFile;
  /** For one frame after the other: one write is in flight at a time. */
  #memory: Buffer = Buffer.allocUnsafe(16 * BLOCK);
  #use: Use | undefined;
  /** Where the next write begins. */
  #end = 0;

  constructor(file: SyncedFile) {
    this.#file = file;
  }

  /** How much of the present use there is, bytes. */
  get used(): number {
    return this.#end;
  }

  get size(): number {
    return this.#file.size;
  }

  /** Nothing was ever written to it: a crash came between its making and its first header. */
  get isBlank(): boolean {
    return !this.#file.read(BLOCK).some((byte) => byte !== 0);
  }

  /**
   * What it holds behind a checkpoint that covers the first `covered` entries. Of a use that began before it nothing is
   * looked at: the next use writes header and first frame at once, and a power cut may keep the frame alone, in the middle
   * of what the former one has left. Throws `Damage`.
   */
  read(covered = 0): FileContent {
    const use = decodeHeader(this.#file.read(BLOCK));
    return { after: use.after, frames: use.after.number < covered ? [] : readFrames(this.#file.read(), use) };
  }

  /** Begins a use that follows `after`. Nothing is written before the first frame is: until then the former one is there. */
  begin(after: JournalPosition): void {
    this.#use = newUse(after);
    this.#end = 0;
  }

  /** Writes the header of a use that has no frame. */
  async clear(after: JournalPosition): Promise<void> {
    this.begin(after);
    await this.#write(encodeHeader(this.#use!));
  }

  /** Writes it behind what stands here. */
  append(content: Uint8Array): { readonly checksum: number; readonly durable: Promise<void> } {
    const { bytes, checksum } = encodeFrame(this.#use!, content, this.#memory);
    // A frame that did not fit has got new memory, which serves the next ones.
    if (bytes.length > this.#memory.length && bytes.length <= mostReusedBytes) this.#memory = bytes;
    const durable = this.#write(this.#end === 0 ? Buffer.concat([encodeHeader(this.#use!), bytes]) : bytes);
    return { checksum, durable };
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
