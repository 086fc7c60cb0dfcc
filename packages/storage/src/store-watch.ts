import { statSync, type BigIntStats } from 'node:fs';
import { open, stat, type FileHandle } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { realTime } from '@synod/kernel/internal/real-time';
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
  /** The polls may wait for the disk on the event loop. Otherwise each wakes the process and a thread several times. */
  readonly mayBlock?: boolean;
  /** Gets undefined when the store is back in its place. */
  readonly onChange: (displacement: Displacement | undefined) => void;
}

/** A path, and the file that it must lead to. */
interface Place extends Pick<BigIntStats, 'dev' | 'ino'> {
  readonly path: string;
  readonly isAlias: boolean;
}

/** The file at a path, if there is one. */
type Found = BigIntStats | undefined;

/**
 * Notices that the path of a store no longer leads to it. A lock on a file does not keep out a process that finds another
 * file at that path, and a store that writes nothing would not find out.
 */
export class StoreWatch {
  readonly #directory: string;
  readonly #alias: string | undefined;
  readonly #mayBlock: boolean;
  readonly #onChange: StoreWatchOptions['onChange'];
  readonly #places: Place[] = [];
  /** While a file is open, no new file can get its inode number. The lock file is kept open by the lock. */
  readonly #handles: FileHandle[] = [];
  #displacement: Displacement | undefined;
  #checking: Promise<void> | undefined;
  /** When the last check that has ended was begun. */
  #checkedAt = realTime.now();
  #stopPolls: (() => void) | undefined;
  #isClosed = false;

  private constructor({ directory, alias, mayBlock = false, onChange }: StoreWatchOptions) {
    this.#directory = resolve(directory);
    this.#alias = alias && resolve(alias);
    this.#mayBlock = mayBlock;
    this.#onChange = onChange;
  }

  /** Takes the store that is in the directory now. It looks again only when it is asked to, or while it polls. Rejects with what `node:fs` throws. */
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

  /** The result of the last check. */
  get displacement(): Displacement | undefined {
    return this.#displacement;
  }

  /** Whether that result is too old to rule out that another process has opened another store since. */
  get isStale(): boolean {
    return realTime.now() - this.#checkedAt > lookEveryMs;
  }

  /** Begins or ends the regular checks. */
  setPolling(isPolling: boolean): void {
    if (isPolling && !this.#isClosed) {
      this.#stopPolls ??= pollInBackground(lookEveryMs, () => this.#poll());
    } else {
      this.#stopPolls?.();
      this.#stopPolls = undefined;
    }
  }

  /** Brings `displacement` up to date. */
  check(): Promise<void> {
    this.#checking ??= this.#update().finally(() => (this.#checking = undefined));
    return this.#checking;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.setPolling(false);
    await Promise.all(this.#handles.splice(0).map((handle) => handle.close()));
  }

  async #hold(name: string): Promise<void> {
    const handle = await open(join(this.#directory, name));
    this.#handles.push(handle);
    this.#expect(name, await handle.stat({ bigint: true }));
  }

  /** It must not be opened here: closing a second descriptor drops a lock that belongs to the process. */
  async #noteLockFile(): Promise<void> {
    this.#expect(LOCK_FILE, await stat(join(this.#directory, LOCK_FILE), { bigint: true }));
  }

  #poll(): void {
    if (!this.#mayBlock) return void this.check();
    const beganAt = realTime.now();
    let found: Found[];
    try {
      found = this.#places.map(({ path }) => findNow(path));
    } catch {
      return; // A disk that does not answer says nothing about what it holds.
    }
    this.#judge(found, beganAt);
  }

  async #update(): Promise<void> {
    const beganAt = realTime.now();
    const found = await Promise.all(this.#places.map(({ path }) => find(path))).catch(() => undefined);
    // A disk that does not answer says nothing about what it holds.
    if (found) this.#judge(found, beganAt);
  }

  /** `found`: what is at each of the places. */
  #judge(found: readonly Found[], beganAt: number): void {
    let displacement: Displacement | undefined;
    for (const [i, { dev, ino, isAlias }] of this.#places.entries()) {
      const file = found[i];
      if (file && (file.dev !== dev || file.ino !== ino)) displacement = 'replaced';
      if (!file && !isAlias) displacement ??= 'removed';
    }
    this.#checkedAt = beganAt;
    if (this.#isClosed || displacement === this.#displacement) return;
    this.#displacement = displacement;
    this.#onChange(displacement);
  }

  #expect(name: string, { dev, ino }: BigIntStats): void {
    this.#places.push({ path: join(this.#directory, name), dev, ino, isAlias: false });
    if (this.#alias !== undefined) this.#places.push({ path: join(this.#alias, name), dev, ino, isAlias: true });
  }
}

async function find(path: string): Promise<Found> {
  return stat(path, { bigint: true }).catch(unlessAbsent);
}

function findNow(path: string): Found {
  try {
    return statSync(path, { bigint: true });
  } catch (error) {
    return unlessAbsent(error);
  }
}

function unlessAbsent(error: unknown): undefined {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'ENOENT' && code !== 'ENOTDIR') throw error;
  return undefined;
}
