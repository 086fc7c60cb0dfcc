import { checksumOf } from './checksum.js';
import { noBytes, spanOf, type KeyValue, type Span } from '../protocol/protocol.js';
import { countUpTo, deletionOf, liveAt, outlasts, type Change, type KeyHistory } from './history.js';
import { KeyIndex } from './key-index.js';

export type { Change };

const everyKey = spanOf({ key: noBytes, rangeEnd: Buffer.of(0) });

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

export function isOneKey({ from, to }: Span): boolean {
  return to.length === from.length + 1 && to.charCodeAt(from.length) === 0 && to.startsWith(from);
}

/**
 * Holds all keys at all revisions since the last compaction. Methods for Synod's own use are static, because
 * applications can reach an instance of this class, but not its static methods.
 */
export class Revisions {
  revision = 1;
  /** The oldest revision that can be read; -1 before the first compaction. */
  compacted = -1;
  /**
   * `bytes` is the size of all stored changes, and `liveBytes` is that of the current versions of the existing keys.
   */
  bytes = 0;
  liveBytes = 0;
  /**
   * A running count of the keys that reads and range deletes have covered, which limits the work of a transaction. The
   * total differs between servers, but its growth within one command does not.
   */
  scanned = 0;
  /** The changes from `compacted` on, in order. It is only appended to; a compaction replaces it. */
  log: Change[] = [];
  readonly #index = new KeyIndex();
  /**
   * `#freedBytes` is the total that compactions have freed. `#freedUpTo[i]` is what it will be after a compaction up to
   * `log[i]`.
   */
  #freedUpTo: number[] = [];
  #freedBytes = 0;
  /**
   * The running sum of the checksums of the current keys. Undefined from `deferChecksum` until the next `checksumOf`.
   */
  #checksum: number | undefined = 0;

  static indexOf(store: Revisions): KeyIndex {
    return store.#index;
  }

  /** The sum of the checksums of the current keys. It does not depend on how the store came to hold them. */
  static checksumOf(store: Revisions): number {
    store.#checksum ??= store.#sumChecksums();
    return store.#checksum;
  }

  /** Stops updating the checksum at each write. The next call of `checksumOf` then has to read all keys once. */
  static deferChecksum(store: Revisions): void {
    store.#checksum = undefined;
  }

  /** Deletes the keys of a span, and passes each to `visit`, which must not use the store. Returns their number. */
  static delete(store: Revisions, span: Span, revision: number, visit: (previous: Change) => void): number {
    // Skip the walk for a single missing key, because it would recompute the summary of each node on its path. This is
    // common when a client releases a lock with etcd's requests: it revokes the lease, and then deletes the key.
    if (isOneKey(span) && !store.get(span.from)) return 0;
    const { length } = store.log;
    store.#index.appendToEach(span, (previous) => {
      const change = deletionOf(previous, revision);
      store.scanned++;
      store.#log(change, previous);
      visit(previous);
      return change;
    });
    return store.log.length - length;
  }

  /** The bytes of replaced versions and of deletes that would remain after a compaction at `revision`. */
  static historyBytesAfter(store: Revisions, revision: number): number {
    const freedBytes = store.#freedUpTo[store.placeOf(revision + 1) - 1] ?? store.#freedBytes;
    return store.bytes - store.liveBytes - (freedBytes - store.#freedBytes);
  }

  /**
   * Iterates lazily over the changes that `capture` would return now. Later writes and compactions do not affect the
   * result.
   */
  static view(store: Revisions): Iterable<Change> {
    const { compacted, log } = store;
    const { length } = log;
    const parts = compacted > 0 ? store.#index.view(everyKey, compacted) : [];
    return (function* () {
      for (const part of parts) {
        for (const history of part) {
          const change = liveAt(history, compacted);
          if (change && change.mod < compacted) yield change;
        }
      }
      for (let place = 0; place < length; place++) yield log[place]!;
    })();
  }

  /** The key at a revision; undefined if it did not exist. */
  get(key: string, revision: number = this.revision): Change | undefined {
    const history = this.#index.get(key);
    return history && this.#liveAt(history, revision);
  }

  /**
   * Visits the keys that existed at a revision, in order. `visit` must not change the store. The walk stops once
   * `scanned` has passed `scanLimit`.
   */
  forEach(span: Span, revision: number, visit: (change: Change) => void, scanLimit = Infinity): void {
    if (this.scanned > scanLimit) return;
    // At a past revision, every key that has a history counts as scanned.
    const since = revision === this.revision ? revision : this.compacted;
    const step = (history: KeyHistory | undefined): boolean => {
      if (!history || !outlasts(history, since)) return false;
      this.scanned++;
      const change = this.#liveAt(history, revision);
      if (change) visit(change);
      return this.scanned > scanLimit;
    };
    if (isOneKey(span)) step(this.#index.get(span.from));
    else this.#index.some(span, since, step);
  }

  /**
   * Adds a change. Commands add theirs in the order of revisions. A snapshot or an import adds older changes in the
   * order of keys, and must then call `compact`, which drops those from `log`.
   */
  append(change: Change): void {
    this.#log(change, this.#index.append(change));
  }

  /** The place in `log` of the first change at or after a revision. */
  placeOf(revision: number): number {
    return countUpTo(this.log, revision - 1);
  }

  /**
   * Drops the changes that no read at `revision` or later can see. `log` keeps all changes of `revision` itself, so
   * that a watch from there gets its deletes too.
   */
  compact(revision: number): void {
    const freedBytes = this.#freedUpTo[this.placeOf(revision + 1) - 1] ?? this.#freedBytes;
    this.bytes -= freedBytes - this.#freedBytes;
    this.#freedBytes = freedBytes;
    this.#freedUpTo = this.#freedUpTo.slice(this.placeOf(revision));
    this.log = this.log.slice(this.placeOf(revision));
    this.compacted = revision;
    this.#index.sweep(revision);
  }

  /** All changes that the store holds now. Appending them to an empty store and compacting it gives an equal store. */
  capture(): Change[] {
    return [...Revisions.view(this)];
  }

  #log(change: Change, last: Change | undefined): void {
    this.liveBytes += (change.version ? sizeOf(change) : 0) - (last?.version ? sizeOf(last) : 0);
    this.bytes += sizeOf(change);
    if (this.#checksum !== undefined) {
      if (change.version) this.#checksum = (this.#checksum + checksumOf(change)) | 0;
      if (last?.version) this.#checksum = (this.#checksum - checksumOf(last)) | 0;
    }
    this.log.push(change);
    this.#freedUpTo.push(this.#freedBytes + this.bytes - this.liveBytes);
    this.revision = Math.max(this.revision, change.mod);
  }

  #sumChecksums(): number {
    let sum = 0;
    this.forEach(everyKey, this.revision, (change) => {
      sum = (sum + checksumOf(change)) | 0;
    });
    return sum;
  }

  /**
   * Returns a key's version at a revision, ignoring the changes that are compacted but whose memory has not been freed
   * yet.
   */
  #liveAt(history: KeyHistory, revision: number): Change | undefined {
    const change = liveAt(history, Math.max(revision, this.compacted));
    return change && change.mod <= revision ? change : undefined;
  }
}
