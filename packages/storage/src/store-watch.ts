import { open, stat, type FileHandle } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { pollInBackground } from '@synod/kernel/internal/system-clock';
import { journalNames } from './journal/journal.js';
import { LOCK_FILE } from './lock.js';

/** How often the files are looked for. A new process needs longer than this to open a store. */
const lookEveryMs = 100;

/** What has become of a store. A renamed one counts as removed, until another one takes its place. */
export type Displacement = 'removed' | 'replaced';

export interface StoreWatchOptions {
  readonly directory: string;
  /** Another path to the directory, through a link. It may lead nowhere, but must not lead to another store. */
  readonly alias?: string | undefined;
  /** The caller holds the store's lock. Without that file, another process could open the same store. */
  readonly holdsLock?: boolean;
  /** Gets undefined when the store is back in its place. */
  readonly onChange: (displacement: Displacement | undefined) => void;
}

interface HeldFile {
  readonly name: string;
  /** While the file is open, no new file can get its inode number. The lock file is kept open by the lock. */
  readonly handle?: FileHandle;
  readonly dev: bigint;
  readonly ino: bigint;
}

/**
 * Notices that the path of a store no longer leads to it. A lock on a file does not keep out a process that finds another
 * file at that path, and a store that writes nothing would not find out.
 */
export class StoreWatch {
  readonly #directory: string;
  readonly #alias: string | undefined;
  readonly #onChange: StoreWatchOptions['onChange'];
  readonly #files: HeldFile[] = [];
  #displacement: Displacement | undefined;
  #checking: Promise<void> | undefined;
  #stopPolls = (): void => {};
  #isClosed = false;

  private constructor({ directory, alias, onChange }: StoreWatchOptions) {
    this.#directory = resolve(directory);
    this.#alias = alias && resolve(alias);
    this.#onChange = onChange;
  }

  /** Watches the store that is in the directory now. Rejects with what `node:fs` throws. */
  static async start(options: StoreWatchOptions): Promise<StoreWatch> {
    const watch = new StoreWatch(options);
    try {
      for (const name of journalNames) await watch.#hold(name);
      if (options.holdsLock) await watch.#noteLockFile();
    } catch (error) {
      await watch.close();
      throw error;
    }
    watch.#stopPolls = pollInBackground(lookEveryMs, () => void watch.check());
    return watch;
  }

  /** The result of the last check. */
  get displacement(): Displacement | undefined {
    return this.#displacement;
  }

  /** Brings `displacement` up to date. */
  check(): Promise<void> {
    this.#checking ??= this.#update().finally(() => (this.#checking = undefined));
    return this.#checking;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopPolls();
    await Promise.all(this.#files.splice(0).map(async ({ handle }) => handle?.close()));
  }

  async #hold(name: string): Promise<void> {
    const handle = await open(join(this.#directory, name));
    try {
      const { dev, ino } = await handle.stat({ bigint: true });
      this.#files.push({ name, handle, dev, ino });
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  /** It must not be opened here: closing a second descriptor drops a lock that belongs to the process. */
  async #noteLockFile(): Promise<void> {
    const { dev, ino } = await stat(join(this.#directory, LOCK_FILE), { bigint: true });
    this.#files.push({ name: LOCK_FILE, dev, ino });
  }

  async #update(): Promise<void> {
    let found: Displacement | undefined;
    try {
      found = await this.#look();
    } catch {
      return; // A disk that does not answer says nothing about what it holds.
    }
    if (this.#isClosed || found === this.#displacement) return;
    this.#displacement = found;
    this.#onChange(found);
  }

  async #look(): Promise<Displacement | undefined> {
    const inDirectory = this.#files.map((file) => displacementOf(file, this.#directory));
    const alias = this.#alias;
    const atAlias = alias === undefined ? [] : this.#files.map((file) => displacementOf(file, alias));
    const [direct, linked] = await Promise.all([Promise.all(inDirectory), Promise.all(atAlias)]);
    if (direct.includes('replaced') || linked.includes('replaced')) return 'replaced';
    return direct.includes('removed') ? 'removed' : undefined;
  }
}

async function displacementOf(file: HeldFile, directory: string): Promise<Displacement | undefined> {
  try {
    const { dev, ino } = await stat(join(directory, file.name), { bigint: true });
    const isSameFile = dev === file.dev && ino === file.ino;
    return isSameFile ? undefined : 'replaced';
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return 'removed';
    throw error;
  }
}
