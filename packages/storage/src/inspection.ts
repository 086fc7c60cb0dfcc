import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { SynodError, type KeyRange, type Storage } from '@synod/kernel';
import { closingOnError, openDatabase, requireStore } from './database.js';
import { storeErrors } from './error-fields.js';
import type { StoreIdentity } from './identity.js';
import { LevelStorage } from './level-storage.js';
import { readMended, type Mended } from './mending.js';
import { readIdentity, replay } from './recovery.js';
import { copyStore, logBytesIn, stampOfStore } from './store-copy.js';
import { Table } from './table.js';
import { makeTemporaryDirectory } from './temporary-directory.js';
import { copyPrefix, TemporaryRoom } from './temporary-room.js';

const mostAttempts = 5;

/**
 * Reads a store, whether its process runs or not. Opening a LevelDB directory changes its files, so this opens a
 * temporary copy; the original stays as it is, byte for byte.
 */
export class Inspection {
  readonly #storage: LevelStorage;
  readonly #copy: string;

  /**
   * Copies the store of a directory into a folder under `temporary` and opens it. The copy has every write that was
   * durable at the call. Rejects with `SynodError`: `config` if there is no store, or no room in the system's temporary
   * directory; `corrupt` if it is damaged; `unavailable` if it changes faster than it can be copied. Other errors of
   * `node:fs` during the copying are passed on. On the store's own disk, the copy leaves the store 128 MiB, or half of
   * the free space if that is less.
   */
  static async open(directory: string, temporary = tmpdir()): Promise<Inspection> {
    return Inspection.openWithin(directory, temporary, await TemporaryRoom.measure([directory], temporary));
  }

  /**
   * Like `open`, for a command whose copies share one `room`.
   *
   * @internal
   */
  static async openWithin(directory: string, temporary: string, room: TemporaryRoom): Promise<Inspection> {
    for (let attempt = 1; ; attempt++) {
      const before = await stampOfStore(directory);
      try {
        return await Inspection.#openCopy(directory, temporary, room);
      } catch (error) {
        const seemsDamaged = error instanceof SynodError && error.code === 'corrupt';
        if (!seemsDamaged || attempt === mostAttempts) throw error;
        // If the store was written during the copy, the copied journal may have a gap that the original lacks, so try
        // again.
        const wasWritten = before !== (await stampOfStore(directory));
        if (!wasWritten) throw error;
      }
    }
  }

  static async #openCopy(directory: string, temporary: string, room: TemporaryRoom): Promise<Inspection> {
    await requireStore(directory);
    const copy = makeTemporaryDirectory(copyPrefix, temporary);
    try {
      await copyStore(directory, copy, room);
      await room.require(await logBytesIn(copy));
      const database = await openDatabase(copy, false);
      return await closingOnError(database, async () => {
        const table = new Table(database);
        const identity = readIdentity(table, directory);
        const mended = readMended(table);
        const journal = await replay(table, directory, undefined, (bytes) => room.require(bytes));
        const storage = new LevelStorage(database, { identity, fresh: false, journal, mended });
        return new Inspection(storage, copy);
      });
    } catch (error) {
      await rm(copy, { recursive: true, force: true });
      throw await room.explain(aboutOriginal(error, copy, directory));
    }
  }

  private constructor(storage: LevelStorage, copy: string) {
    this.#storage = storage;
    this.#copy = copy;
  }

  get identity(): StoreIdentity {
    return this.#storage.identity;
  }

  /**
   * The keys that LevelDB served with a stale value until `mending.ts` repaired them, in the copy or at an earlier open
   * of the store.
   *
   * @internal
   */
  get mended(): Mended {
    return this.#storage.mended;
  }

  /** The temporary copy, which may be written to, for example by a migration. */
  get copy(): Storage {
    return this.#storage;
  }

  /** The number of the last journal entry. */
  get lastNumber(): number {
    return this.#storage.lastNumber;
  }

  get(key: string): Uint8Array | undefined {
    return this.#storage.get(key);
  }

  scan(range: KeyRange): AsyncIterable<readonly [key: string, value: Uint8Array]> {
    return this.#storage.scan(range);
  }

  /** Closes and removes the copy. */
  async close(): Promise<void> {
    await this.#storage.close();
    await rm(this.#copy, { recursive: true, force: true });
  }
}

/** Makes an error name the user's directory instead of its copy, which is gone by the time that anybody reads it. */
function aboutOriginal(error: unknown, copy: string, directory: string): unknown {
  if (!(error instanceof SynodError) || !error.message.includes(copy)) return error;
  const { code, cause } = error;
  const message = error.message.replaceAll(copy, () => directory);
  if (code === 'corrupt') return storeErrors.with(new SynodError(code, message, { cause }), { store: directory });
  // Any other failure, such as a full disk, concerns the place of the copy.
  return new SynodError(code, `${message} (in a temporary copy below ${dirname(copy)})`, { cause });
}
