import { open, stat, type FileHandle } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { realTime } from '@synod/kernel/internal/real-time';
import { pollInBackground } from '@synod/kernel/internal/system-clock';
import { journalNames } from './journal/journal.js';
import type { DiskIo } from './level-storage.js';
import { LOCK_FILE } from './lock.js';
import { isSameFile, type FileIdentity } from './portable-files.js';
import { diskThreads } from './threads/disk-threads.js';
import { findInPool, findNow, type Found } from './threads/file-calls.js';

/**
 * The interval between checks that the store's files are still in place. `isStale` assumes that a new process needs
 * longer than this to open a store.
 */
const lookEveryMs = 100;

/** How a store has left its path. A renamed store counts as removed, until another store takes its place. */
export type Displacement = 'removed' | 'replaced';

/**
 * Where the checks of a watch run.
 *
 * - `event-loop`: the cheapest place, because no thread has to wake. A disk that hangs blocks the program.
 * - `disk-thread`: neither blocks the program, nor waits for the program's work in Node's thread pool.
 * - `pool`: for a process that runs no foreign code, and so need not start a thread.
 */
export type CheckPlace = 'event-loop' | 'disk-thread' | 'pool';

/** Where the checks run in a program that has opened a store. Only `auto` may block its event loop. */
export function checkPlaceFor(diskIo: DiskIo = 'auto'): CheckPlace {
  return diskIo === 'auto' ? 'event-loop' : 'disk-thread';
}

export interface StoreWatchOptions {
  readonly directory: string;
  /** Another path to the directory, through a link. It may lead nowhere, but must not lead to another store. */
  readonly alias?: string | undefined;
  /**
   * Whether the caller holds the store's lock. The lock file is then watched too, because without it another process
   * could open the store.
   */
  readonly holdsLock?: boolean;
  readonly checksOn: CheckPlace;
  /** Called when the store is found removed or replaced, and with undefined when it is back in its place. */
  readonly onChange: (displacement: Displacement | undefined) => void;
}

/** A path, and the file that it must lead to. */
interface Place extends FileIdentity {
  readonly path: string;
  readonly isAlias: boolean;
}

/**
 * Detects that a store's directory was removed or replaced while in use. The lock does not cover that case, because a
 * second process would lock a new file at the same path. The journal checks its file only when it writes, so an idle
 * store would not notice.
 */
export class StoreWatch {
  readonly #directory: string;
  readonly #alias: string | undefined;
  readonly #checksOn: CheckPlace;
  readonly #onChange: StoreWatchOptions['onChange'];
  readonly #places: Place[] = [];
  /**
   * Keeps the journal files open, so that no new file can reuse their inode numbers. The lock keeps the lock file open.
   */
  readonly #handles: FileHandle[] = [];
  #displacement: Displacement | undefined;
  #checking: Promise<void> | undefined;
  /** The start time of the last check that had no IO error, or at first the time at which the watch was created. */
  #checkedAt = realTime.now();
  #stopPolls: (() => void) | undefined;
  #isClosed = false;

  private constructor({ directory, alias, checksOn, onChange }: StoreWatchOptions) {
    this.#directory = resolve(directory);
    this.#alias = alias && resolve(alias);
    this.#checksOn = checksOn;
    this.#onChange = onChange;
    diskThreads.join(this);
  }

  /**
   * Remembers which files make up the store in the directory. They are checked only by `check`, or after
   * `setPolling(true)`. Rejects with the errors of `node:fs`.
   */
  static async start(options: StoreWatchOptions): Promise<StoreWatch> {
    const watch = new StoreWatch(options);
    try {
      for (const name of journalNames) await watch.#hold(name);
      if (options.holdsLock) await watch.#noteLockFile();
    } catch (error) {
      await watch.close();
      throw error;
    }
    return watch;
  }

  /** The result of the last check that met no IO error. */
  get displacement(): Displacement | undefined {
    return this.#displacement;
  }

  /** Whether the last check is so old that another process could have opened a new store at this path since. */
  get isStale(): boolean {
    return realTime.now() - this.#checkedAt > lookEveryMs;
  }

  /** Begins or ends the regular checks. */
  setPolling(isPolling: boolean): void {
    if (isPolling && !this.#isClosed) {
      this.#stopPolls ??= pollInBackground(lookEveryMs, () => void this.check());
    } else {
      this.#stopPolls?.();
      this.#stopPolls = undefined;
    }
  }

  /** Updates `displacement`, or joins the check that is running. After an IO error the last result stands. */
  check(): Promise<void> {
    this.#checking ??= this.#update().finally(() => (this.#checking = undefined));
    return this.#checking;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.setPolling(false);
    diskThreads.leave(this);
    await Promise.all(this.#handles.splice(0).map((handle) => handle.close()));
  }

  async #hold(name: string): Promise<void> {
    const handle = await open(join(this.#directory, name));
    this.#handles.push(handle);
    this.#expect(name, await handle.stat({ bigint: true }));
  }

  /**
   * Remembers the lock file's inode without opening the file, because closing any descriptor of it drops this process's
   * POSIX lock.
   */
  async #noteLockFile(): Promise<void> {
    this.#expect(LOCK_FILE, await stat(join(this.#directory, LOCK_FILE), { bigint: true }));
  }

  async #update(): Promise<void> {
    const beganAt = realTime.now();
    const found = await this.#find().catch(() => undefined);
    // An IO error does not show that the files are gone, so the last result stands.
    if (found) this.#updateDisplacement(found, beganAt);
  }

  async #find(): Promise<Found[]> {
    const paths = this.#places.map(({ path }) => path);
    if (this.#checksOn === 'event-loop') return paths.map(findNow);
    return this.#checksOn === 'pool' ? findInPool(paths) : diskThreads.find(paths).result;
  }

  /**
   * Compares the files that were found with the expected ones, in the order of `#places`, and calls `onChange` if the
   * result has changed.
   */
  #updateDisplacement(found: readonly Found[], beganAt: number): void {
    let displacement: Displacement | undefined;
    for (const [i, place] of this.#places.entries()) {
      const file = found[i];
      if (file && !isSameFile(file, place)) displacement = 'replaced';
      if (!file && !place.isAlias) displacement ??= 'removed';
    }
    this.#checkedAt = beganAt;
    if (this.#isClosed || displacement === this.#displacement) return;
    this.#displacement = displacement;
    this.#onChange(displacement);
  }

  #expect(name: string, { dev, ino }: FileIdentity): void {
    this.#places.push({ path: join(this.#directory, name), dev, ino, isAlias: false });
    if (this.#alias !== undefined) this.#places.push({ path: join(this.#alias, name), dev, ino, isAlias: true });
  }
}
