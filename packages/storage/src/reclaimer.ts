import type { Change } from './changes.js';
import { tableKey } from './layout.js';
import type { Table } from './table.js';

/** A range of removed keys is compacted once it takes this many bytes of the disk. */
const LEAST_BYTES = 16 << 20;

/**
 * The compactions of all stores in this thread take turns: LevelDB has one thread for them, and each would block a
 * thread of Node's pool.
 */
let queue: Promise<void> = Promise.resolve();

/**
 * Frees the disk space of removed keys, in a store that removes the lowest keys of a family first. A family is all keys
 * that begin alike up to the first slash. LevelDB by itself frees that space only when its own compactions happen to
 * reach the files that hold those keys.
 */
export class Reclaimer {
  readonly #table: Table;
  readonly #fail: (error: unknown) => void;
  /**
   * For each family, the highest removed key that awaits compaction. A compaction runs from the start of the family up
   * to this key, so it also frees keys that were removed before a crash.
   */
  readonly #ends = new Map<string, string>();
  #running: Promise<void> | undefined;
  #hasNews = false;

  /**
   * `fail` is called if `Table.sizeOf` or `Table.compact` rejects. An IO error in the compaction itself is not reported
   * that way, but makes the next write to LevelDB fail.
   */
  constructor(table: Table, fail: (error: unknown) => void) {
    this.#table = table;
    this.#fail = fail;
  }

  /**
   * Notes the removals that a checkpoint has just written, and starts to compact their ranges if those are large
   * enough.
   */
  written(changes: ReadonlyMap<string, Change>): void {
    for (const [key, change] of changes) {
      if (change !== null) continue;
      const family = key.slice(0, key.indexOf('/') + 1) || key;
      if (key > (this.#ends.get(family) ?? '')) this.#ends.set(family, key);
      this.#hasNews = true;
    }
    if (this.#hasNews) this.#running ??= this.#run();
  }

  /** Resolves when no compaction is running or due. */
  async settled(): Promise<void> {
    await this.#running;
  }

  async #run(): Promise<void> {
    do await (queue = queue.then(() => this.#compact()).catch(this.#fail));
    while (this.#hasNews);
    this.#running = undefined;
  }

  async #compact(): Promise<void> {
    this.#hasNews = false;
    for (const [family, last] of [...this.#ends]) {
      const [start, end] = [tableKey(family), tableKey(`${last}\0`)];
      if ((await this.#table.sizeOf(start, end)) < LEAST_BYTES) continue;
      await this.#table.compact(start, end);
      if (this.#ends.get(family) === last) this.#ends.delete(family);
    }
  }
}
