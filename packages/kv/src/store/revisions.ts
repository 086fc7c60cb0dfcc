import sortedBtree from 'sorted-btree';
import { noBytes, type KeyValue, type Span } from '../protocol.js';

/** What one revision did to one key. It never changes. `key` and `value` hold bytes as Latin-1. */
export interface Change {
  readonly key: string;
  readonly value: string;
  readonly create: number;
  readonly mod: number;
  /** 0 for a delete. */
  readonly version: number;
  readonly lease: bigint;
}

/** The memory that a change takes beside its key and value, roughly. Servers must agree on it, because of the quota. */
export const overheadBytes = 192;

export function sizeOf(change: Change | undefined): number {
  return change ? change.key.length + change.value.length + overheadBytes : 0;
}

export function toKeyValue({ key, value, create, mod, version, lease }: Change, keysOnly = false): KeyValue {
  return {
    key: Buffer.from(key, 'latin1'),
    createRevision: BigInt(create),
    modRevision: BigInt(mod),
    version: BigInt(version),
    value: keysOnly ? noBytes : Buffer.from(value, 'latin1'),
    lease,
  };
}

/** How many of the sorted keys are before this one. */
export function countBefore(keys: readonly string[], key: string): number {
  let [low, high] = [0, keys.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (keys[middle]! < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** All keys at all revisions since the last compaction. */
export class Revisions {
  revision = 1;
  /** The oldest revision that can be read; -1 before the first compaction. */
  compacted = -1;
  /** The size of all stored changes, and of those that are current. */
  bytes = 0;
  liveBytes = 0;
  /** How many keys `forEach` has walked over. Only its growth within one command is the same on all servers. */
  scanned = 0;
  /** The changes from `compacted` on, in order. It is only appended to; a compaction replaces it. */
  log: Change[] = [];
  /** The changes of each key, oldest first. */
  readonly #index = newIndex();
  /** The part of the index whose keys exist now. A range of a lock would otherwise walk over all its past holders. */
  readonly #live = newIndex();

  /** The key at a revision; undefined if it did not exist. */
  get(key: string, revision: number = this.revision): Change | undefined {
    const changes = this.#index.get(key);
    return changes && liveAt(changes, revision);
  }

  /**
   * Visits the keys that existed at a revision, in order. `visit` must not change the store. It stops once
   * `scanned` has passed `scanLimit`.
   */
  forEach({ from, to }: Span, revision: number, visit: (change: Change) => void, scanLimit = Infinity): void {
    if (from >= to || this.scanned > scanLimit) return;
    (revision === this.revision ? this.#live : this.#index).forRange(from, to, false, (_, changes) => {
      this.scanned++;
      const change = liveAt(changes, revision);
      if (change) visit(change);
      return this.scanned > scanLimit ? { break: 0 } : undefined;
    });
  }

  /** Adds a change at the current revision or a later one. */
  append(change: Change): void {
    const { key, version } = change;
    let changes = this.#index.get(key);
    const previous = changes && liveAt(changes, Infinity);
    if (changes) changes.push(change);
    else this.#index.set(key, (changes = [change]));
    if (version === 0) this.#live.delete(key);
    else if (!previous) this.#live.set(key, changes);
    this.liveBytes += (version > 0 ? sizeOf(change) : 0) - sizeOf(previous);
    this.bytes += sizeOf(change);
    this.log.push(change);
    this.revision = Math.max(this.revision, change.mod);
  }

  /** The place in `log` of the first change at or after a revision. */
  placeOf(revision: number): number {
    return countUpTo(this.log, revision - 1);
  }

  /** Drops what no read at `revision` or later can see. The log keeps that revision whole, so a watcher gets its deletes. */
  compact(revision: number): void {
    for (const { key } of this.log.slice(0, this.placeOf(revision + 1))) {
      const changes = this.#index.get(key) ?? [];
      const dead = countUpTo(changes, revision) - (liveAt(changes, revision) ? 1 : 0);
      if (dead === 0) continue;
      for (const change of changes.splice(0, dead)) this.bytes -= sizeOf(change);
      if (changes.length === 0) this.#index.delete(key);
    }
    this.log = this.log.slice(this.placeOf(revision));
    this.compacted = revision;
  }

  /** All changes that the store holds now. Appending them to an empty store and compacting it gives an equal store. */
  capture(): Change[] {
    const older: Change[] = [];
    this.#index.forEachPair((_, [first]) => {
      if (first!.mod < this.compacted) older.push(first!);
    });
    return older.concat(this.log);
  }
}

function newIndex(): sortedBtree.default<string, Change[]> {
  return new sortedBtree.default(undefined, (a: string, b: string) => (a < b ? -1 : a > b ? 1 : 0));
}

function liveAt(changes: readonly Change[], revision: number): Change | undefined {
  const last = changes[changes.length - 1];
  const change = !last || last.mod <= revision ? last : changes[countUpTo(changes, revision) - 1];
  return change?.version ? change : undefined;
}

/** How many of the changes are at or before a revision. They must all precede the others. */
function countUpTo(changes: readonly Change[], revision: number): number {
  let [low, high] = [0, changes.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (changes[middle]!.mod <= revision) low = middle + 1;
    else high = middle;
  }
  return low;
}
