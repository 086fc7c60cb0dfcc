import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ByteWriter, type StorageWrite } from '@synod/kernel';
import { Damage, inFile } from '../files/damage.js';
import { syncPath } from '../sync-path.js';
import { chainBehind, type Chain } from './chain.js';
import { encodeEntry, JOURNAL_START, type JournalPosition } from './entry.js';
import { JournalFile, mostReusedBytes } from './journal-file.js';
import { ReachedSizes, SIZES_FILE } from './reached-sizes.js';
import { SyncedFile, type SyncedFileOptions } from './synced-file.js';

/** Beside those of LevelDB, which leaves alone what it does not know. */
export const journalNames = ['journal-1', 'journal-2'] as const;

export type OpenFile = (path: string, options: SyncedFileOptions) => SyncedFile;

const openFile: OpenFile = (path, options) => new SyncedFile(path, options);

/**
 * The groups of writes since the last checkpoint, in two files that take turns: when a checkpoint begins the journal goes
 * on in the other one, and when that checkpoint is durable nothing is needed of the first. So no entry is ever removed,
 * and files that have their size are written over, which a disk does sooner than to make them longer.
 */
export class Journal {
  readonly #files: readonly [JournalFile, JournalFile];
  readonly #sizes: ReachedSizes;
  /** Encodes one entry after the other. Each is copied into its frame at once. */
  readonly #writer = new ByteWriter();
  /** Which of them is written, or was last. */
  #present: 0 | 1 = 0;
  #last = JOURNAL_START;

  private constructor(files: readonly [JournalFile, JournalFile], sizes: ReachedSizes) {
    this.#files = files;
    this.#sizes = sizes;
  }

  /** A journal with nothing in it. Throws `Damage` if there is one with entries already; else what `node:fs` throws. */
  static async create(directory: string, open = openFile): Promise<Journal> {
    for (const name of journalNames) {
      const path = join(directory, name);
      if (existsSync(path) && holdsEntries(open(path, {})))
        throw new Damage(`LevelDB is empty, but ${name} has entries`);
    }
    const journal = Journal.#over(directory, (path) => open(path, { create: true }));
    for (const file of journal.#files) await file.clear(JOURNAL_START);
    await syncPath(directory);
    return journal;
  }

  /** Throws `Damage` if a file is missing; what `node:fs` throws. */
  static open(directory: string, open = openFile): Journal {
    for (const name of journalNames) if (!existsSync(join(directory, name))) throw new Damage(`${name}: is missing`);
    // The stores of releases up to 0.4.0 have no file of sizes.
    return Journal.#over(directory, (path) => open(path, { create: !existsSync(path) }));
  }

  static #over(directory: string, open: (path: string) => SyncedFile): Journal {
    const [one, two] = journalNames.map((name) => new JournalFile(open(join(directory, name))));
    return new Journal([one!, two!], new ReachedSizes(open(join(directory, SIZES_FILE))));
  }

  /** The last durable entry. */
  get last(): JournalPosition {
    return this.#last;
  }

  /** What a checkpoint that began now would free, bytes. */
  get used(): number {
    return this.#files[this.#present].used;
  }

  /** What it holds behind a checkpoint, which is where it goes on. Throws `Damage`. */
  read(covered: JournalPosition): Chain {
    for (const [i, file] of this.#files.entries()) inFile(journalNames[i]!, () => this.#sizes.check(i, file.size));
    const contents = this.#files.map((file, i) => ({
      name: journalNames[i]!,
      ...inFile(journalNames[i]!, () => file.read(covered.number)),
    }));
    const chain = chainBehind(covered, contents);
    this.#last = chain.last;
    const [one, two] = contents.map(({ after, frames }) => after.number + frames.length);
    this.#present = one! >= two! ? 0 : 1;
    return chain;
  }

  /** From the next entry on in the file whose use is older, of which nothing is needed. Returns where the journal stands. */
  turn(): JournalPosition {
    this.#present = this.#present === 0 ? 1 : 0;
    this.#files[this.#present].begin(this.#last);
    return this.#last;
  }

  /** Makes a group durable, as the next entry. `size`: about how many bytes it takes. Rejects with what `node:fs` says. */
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

  close(): void {
    for (const file of this.#files) file.close();
    this.#sizes.close();
  }
}

/** Throws `Damage` as `JournalFile` does. */
function holdsEntries(file: SyncedFile): boolean {
  try {
    const journal = new JournalFile(file);
    return !journal.isBlank && journal.read().frames.length > 0;
  } finally {
    file.close();
  }
}
