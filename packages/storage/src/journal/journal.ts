// The store's write-ahead log. A write is acknowledged only after its entry is synced here. A *checkpoint* later moves
// the changes into LevelDB, together with the position of the last entry that it covers.
//
// A crash can tear the write that is in flight, so that only some of its sectors reach the disk. Recovery works like
// this:
//
// 1. Each entry is a checksummed frame on blocks of its own (`blocks.ts`), and is written only after the previous one
//    is durable (`CommitQueue`). So only the last entry can be torn, and that entry was never acknowledged.
// 2. `read` takes the frames of each file up to the first invalid one, which drops a torn entry as a whole. Leftovers
//    from the file's earlier use are invalid too, because each use puts a new random salt into the checksums. A file
//    whose header is from before the checkpoint is skipped.
// 3. Signs that a crash cannot explain are reported as `Damage`, and the store does not open: a valid frame after an
//    invalid one (`readFrames`), a gap in the entries since the checkpoint (`chainAfter`), a damaged header, or a file
//    that is missing or has shrunk (`ReachedSizes`).
// 4. `replay` in `../recovery.ts` writes the surviving entries to LevelDB as a new checkpoint, and calls `turn`.
//    Writing thus resumes at the start of a file, under a new salt. The torn bytes are never repaired or truncated,
//    only overwritten later.
//
// Later damage to the last entry, or to several entries with no valid one after them, looks like a torn write. The
// journal alone cannot detect it. The kernel's `RollbackDetector` can, if a peer remembers the lost writes.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ByteWriter, type StorageWrite } from '@synod/kernel';
import { closingOnError } from '../database.js';
import type { WriteWaits } from '../disk-time.js';
import { Damage, inFile } from '../files/damage.js';
import { syncPath } from '../sync-path.js';
import { chainAfter, type Chain } from './chain.js';
import { encodeEntry, JOURNAL_START, type JournalPosition } from './entry.js';
import { JournalFile, mostReusedBytes } from './journal-file.js';
import { ReachedSizes, SIZES_FILE } from './reached-sizes.js';
import { StoreDisk, SyncedFile, type SyncedFileOptions } from './synced-file.js';

/**
 * The journal's files. They are in LevelDB's directory, which is safe because LevelDB ignores files with unknown names.
 */
export const journalNames = ['journal-1', 'journal-2'] as const;

export type OpenFile = (path: string, options: SyncedFileOptions) => SyncedFile;

export const openFile: OpenFile = (path, options) => new SyncedFile(path, options);

/**
 * Holds the writes since the last checkpoint, in two files that are used alternately. When a checkpoint begins, the
 * journal switches to the other file. Once that checkpoint is durable, the first file may be overwritten. The files are
 * reused and never truncated, because overwriting a file syncs faster than extending it.
 */
export class Journal {
  /** How long this journal's writes have waited. */
  readonly waits: WriteWaits;
  readonly #files: readonly [JournalFile, JournalFile];
  readonly #sizes: ReachedSizes;
  /** The buffer for encoding entries. It can be reused, because each entry is copied into its frame at once. */
  readonly #writer = new ByteWriter();
  /**
   * The index of the file that `append` writes to. `read` points it at the file whose header and frames, as far as they
   * were read, reach the higher entry number, so that the following `turn` switches to the other file.
   */
  #present: 0 | 1 = 0;
  #last = JOURNAL_START;

  private constructor(files: readonly [JournalFile, JournalFile], sizes: ReachedSizes, waits: WriteWaits) {
    this.waits = waits;
    this.#files = files;
    this.#sizes = sizes;
  }

  /**
   * Creates the empty journal of a new store. Throws `Damage` if the directory has a journal with entries, because
   * LevelDB has then lost its contents. Errors of `node:fs` are passed on.
   */
  static async create(directory: string, open = openFile): Promise<Journal> {
    for (const name of journalNames) {
      const path = join(directory, name);
      if (existsSync(path) && holdsEntries(open(path, {})))
        throw new Damage(`LevelDB is empty, but ${name} has entries`);
    }
    const journal = Journal.#over(directory, (path, disk) => open(path, { create: true, disk }));
    return closingOnError(journal, async () => {
      for (const file of journal.#files) await file.clear(JOURNAL_START);
      await syncPath(directory);
      return journal;
    });
  }

  /**
   * Opens an existing journal. Call `read` and then `turn` before appending. Throws `Damage` if a journal file is
   * missing, and passes on errors of `node:fs`.
   */
  static open(directory: string, open = openFile): Journal {
    for (const name of journalNames) if (!existsSync(join(directory, name))) throw new Damage(`${name}: is missing`);
    // Only `SIZES.synod` can be missing here. It is created, because the stores of releases up to 0.4.0 do not have it.
    return Journal.#over(directory, (path, disk) => open(path, { create: !existsSync(path), disk }));
  }

  static #over(directory: string, open: (path: string, disk: StoreDisk) => SyncedFile): Journal {
    const disk = new StoreDisk();
    const files: SyncedFile[] = [];
    try {
      for (const name of [...journalNames, SIZES_FILE]) files.push(open(join(directory, name), disk));
      const [one, two, sizes] = files;
      return new Journal([new JournalFile(one!), new JournalFile(two!)], new ReachedSizes(sizes!), disk.waits);
    } catch (error) {
      for (const file of files) file.close();
      throw error;
    }
  }

  /** The last durable entry. */
  get last(): JournalPosition {
    return this.#last;
  }

  /** How many bytes have been written to the current file since the journal last switched to it. */
  get used(): number {
    return this.#files[this.#present].used;
  }

  /**
   * Returns the complete entries after the checkpoint at `covered`, and makes the last of them the journal's position.
   * A torn last entry is left out. Throws `Damage` if the files show a loss that a crash cannot explain.
   */
  read(covered: JournalPosition): Chain {
    for (const [i, file] of this.#files.entries()) inFile(journalNames[i]!, () => this.#sizes.check(i, file.size));
    const contents = this.#files.map((file, i) => ({
      name: journalNames[i]!,
      ...inFile(journalNames[i]!, () => file.read(covered.number)),
    }));
    const chain = chainAfter(covered, contents);
    this.#last = chain.last;
    const [one, two] = contents.map(({ after, frames }) => after.number + frames.length);
    this.#present = one! >= two! ? 0 : 1;
    return chain;
  }

  /**
   * Switches to the other file, which the next entry overwrites from its start. A durable checkpoint must already cover
   * all entries in that file. Returns the position of the last entry before the switch.
   */
  turn(): JournalPosition {
    this.#present = this.#present === 0 ? 1 : 0;
    this.#files[this.#present].begin(this.#last);
    return this.#last;
  }

  /**
   * Writes `puts` as the next entry, and resolves when it is durable. `size` is their approximate size in bytes. Only
   * one call may be in flight. Rejects as `SyncedFile.write` does.
   */
  async append(puts: readonly StorageWrite[], size: number): Promise<void> {
    const number = this.#last.number + 1;
    const writer = size <= mostReusedBytes ? this.#writer : new ByteWriter();
    const content = encodeEntry({ number, previous: this.#last.checksum, puts }, size, writer);
    const present = this.#present;
    const { checksum, durable } = this.#files[present].append(content);
    await durable;
    const fileSize = this.#files[present].size;
    if (this.#sizes.isBehind(present, fileSize)) await this.#sizes.record(present, fileSize);
    this.#last = { number, checksum };
  }

  /** Rejects if another process has opened the store. `append` checks that by itself. */
  requireOnlyOwner(): Promise<void> {
    return this.#files[0].requireOnlyOwner();
  }

  close(): void {
    for (const file of this.#files) file.close();
    this.#sizes.close();
  }
}

/** Whether a journal file has any valid entry. Closes the file. Throws `Damage` if its header or frames are damaged. */
function holdsEntries(file: SyncedFile): boolean {
  try {
    const journal = new JournalFile(file);
    return !journal.isBlank && journal.read().frames.length > 0;
  } finally {
    file.close();
  }
}
