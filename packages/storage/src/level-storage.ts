import { randomBytes } from 'node:crypto';
import { invariant, SynodError, type KeyRange, type DiskEpoch, type Storage, type StorageWrite } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { apply, changesIn, overlay, type Changes } from './changes.js';
import { prepareCheckpoint, writeCheckpoint } from './checkpoint.js';
import { CommitQueue } from './commit-queue.js';
import { closingOnError, openDatabase, type Database } from './database.js';
import type { WriteWaits } from './disk-time.js';
import { openError } from './errors.js';
import { peek } from './files/peek.js';
import { requireNames, sealIdentity, unsealIdentity, type StoreIdentity } from './identity.js';
import { openFile as openUsualFile, type Journal, type OpenFile } from './journal/journal.js';
import { SyncedFile } from './journal/synced-file.js';
import { IDENTITY_KEY, tableKey } from './layout.js';
import { nothingMended, reportMended, type Mended } from './mending.js';
import { PagedEntries } from './pages.js';
import { Reclaimer } from './reclaimer.js';
import { readIdentity, recover, type RecoveredStore } from './recovery.js';
import { unseal } from './seal.js';
import { warnOfSharedMount } from './shared-mount.js';
import { Table } from './table.js';

/**
 * How many operations `prepareCheckpoint` adds to its batch, at least, before it yields to the event loop. They take
 * about a millisecond.
 */
const FEWEST_PER_TURN = 500;
/**
 * The limit of operations for a turn of `prepareCheckpoint` rises to this share of the number of keys that have changed
 * since the checkpoint began. At a fixed rate a checkpoint could fall ever further behind a heavy load, and the pending
 * changes would fill the memory.
 */
const SHARE_PER_TURN = 1 / 4;

/**
 * With the option `sequential`, a checkpoint is requested at most this long after a removal, so that an idle store
 * frees its disk too.
 */
const RECLAIM_MS = 1_000;
/**
 * Backpressure for a sequential store. Once `checkpointBytes` have been written since the running checkpoint began, a
 * write of at least `bytesPerMs` bytes is delayed by up to a millisecond for each `bytesPerMs` of its size. Once
 * `mostCheckpoints` times `checkpointBytes` have been written, further writes wait for that checkpoint to end.
 */
const BEHIND = { bytesPerMs: 10_000, mostCheckpoints: 4 };

export interface CheckpointLimits {
  /**
   * A checkpoint is due when about this many bytes have been written to the journal since the last one. Default 8 MiB.
   */
  readonly checkpointBytes?: number;
  /** A checkpoint is also due when this many keys have changed since the last one. Default 20,000. */
  readonly checkpointOperations?: number;
}

/** The values of `diskIo`, see {@link DiskIo}. */
export const diskIoModes = ['auto', 'async-writes', 'async'] as const;

/**
 * Which disk IO an open store may do on the event loop.
 *
 * - `auto`: reads, and also writes and syncs while they are quick, or short compared with a turn of the event loop. The
 *   lowest latency.
 * - `async-writes`: only reads of values that are not cached.
 * - `async`: none. `get` is synchronous, so the store keeps a copy of all its values in memory.
 */
export type DiskIo = (typeof diskIoModes)[number];

export interface LevelStorageOptions extends CheckpointLimits {
  readonly directory: string;
  /** The owner of the store. It is written into a new store, and checked against an existing one. */
  readonly identity: StoreIdentity;
  /** Formats that an existing store may have instead of that of `identity`. The caller migrates it, see `setFormat`. */
  readonly olderFormats?: readonly string[];
  /** Makes the store if it is absent. Default true. */
  readonly create?: boolean;
  /** Which disk IO may run on the event loop. Default `auto`. */
  readonly diskIo?: DiskIo;
  /**
   * Tunes the store for large values that are written, read and removed in the order of their keys, as in a log. Few
   * files stay mapped in memory, and writes wait when checkpoints fall behind. Removed values are compacted away once
   * those with the same key prefix, up to the first slash, take about 16 MiB. Default false.
   */
  readonly sequential?: boolean;
}

type Tuning = CheckpointLimits & Pick<LevelStorageOptions, 'sequential'>;

/**
 * Durable storage in a LevelDB directory. A write is durable once its journal entry is synced. Writes that arrive
 * during a sync share the next entry, up to a size limit. From time to time, a checkpoint moves the changes into
 * LevelDB, called the *table*. Values that have changed since the last checkpoint are read from memory, and all others
 * from the table.
 */
export class LevelStorage implements Storage {
  /** Whether this open created the store. False for an existing store, even one that holds no keys. */
  readonly fresh: boolean;
  readonly opening: DiskEpoch;
  /**
   * The keys that LevelDB served with a stale value until `mending.ts` repaired them, at this open or an earlier one.
   *
   * @internal
   */
  readonly mended: Mended;
  readonly #table: Table;
  readonly #journal: Journal;
  readonly #checkpointBytes: number;
  readonly #checkpointOperations: number;
  readonly #commits: CommitQueue;
  /** Set if the store is sequential. */
  readonly #reclaimer: Reclaimer | undefined;

  #identity: StoreIdentity;
  /**
   * The changes since the last checkpoint began, including those that are not durable yet. A checkpoint that fails puts
   * its changes back here.
   */
  #changes: Changes = new Map();
  /** The bytes written since the last checkpoint began. Only a sequential store counts them. */
  #changedBytes = 0;
  /** The changes that the running checkpoint moves into the table. They are no longer modified. */
  #frozen: Changes | undefined;
  /**
   * A copy of the whole table in memory, so that `get` never reads the disk. It is kept only with `diskIo: 'async'`.
   */
  #tableCopy: Map<string, Uint8Array> | undefined;
  #checkpointing: Promise<void> | undefined;
  #reclaimTimer: NodeJS.Timeout | undefined;
  #closed: Promise<void> | undefined;

  /**
   * Opens the store in a directory, and recovers it from its journal. Rejects with `SynodError`: `config` if the store
   * is locked, has another owner, or is absent while `create` is false; `corrupt` if it is damaged; `storage_failed` if
   * the disk fails.
   */
  static async open(options: LevelStorageOptions): Promise<LevelStorage> {
    const { directory, identity, create = true, diskIo = 'auto' } = options;
    requireNames(directory, identity);
    if (!diskIoModes.includes(diskIo)) {
      throw new SynodError('config', `diskIo: must be one of ${diskIoModes.join(', ')}, got ${JSON.stringify(diskIo)}`);
    }
    const offLoop: OpenFile = (path, file) => new SyncedFile(path, { ...file, quickMs: 0 });
    const database = await openDatabase(directory, create, options.sequential);
    const storage = await LevelStorage.on(database, identity, options, diskIo === 'auto' ? undefined : offLoop);
    if (diskIo === 'async') await storage.#copyTable();
    await warnOfSharedMount(directory);
    return storage;
  }

  /** The owner of the store in a directory. Rejects as `open` does. */
  static async identityIn(directory: string): Promise<StoreIdentity> {
    const database = await openDatabase(directory, false);
    try {
      return readIdentity(new Table(database), directory);
    } finally {
      await database.close();
    }
  }

  /**
   * The node that the store in a directory belongs to, without the cost of opening it. A store never changes its node.
   * Rejects if the files that it needs cannot be read, and checks no others.
   *
   * @internal
   */
  static async nodeIn(directory: string): Promise<string | undefined> {
    const sealed = await peek(directory, IDENTITY_KEY);
    return sealed && unsealIdentity(directory, sealed).node;
  }

  /**
   * Like `open`, for a database that is already open. The storage takes ownership of the database, and closes it.
   *
   * @internal
   */
  static async on(
    database: Database,
    identity: StoreIdentity,
    options: Tuning & Pick<LevelStorageOptions, 'olderFormats'> = {},
    openFile: OpenFile = openUsualFile,
  ): Promise<LevelStorage> {
    const openOwnFile: OpenFile = (path, file) => openFile(path, { ...file, manifest: database.manifest });
    return closingOnError(database, async () => {
      const table = new Table(database);
      const store = await recover(table, identity, openOwnFile, options.olderFormats);
      const mended = await reportMended(table).catch((error: unknown) => {
        store.journal.close();
        throw error instanceof SynodError ? error : openError(table.directory, error);
      });
      return new LevelStorage(database, { ...store, mended }, options);
    });
  }

  /**
   * Wraps an open database whose journal has already been replayed.
   *
   * @internal
   */
  constructor(database: Database, store: RecoveredStore, limits: Tuning = {}) {
    const { identity, fresh, journal, mended = nothingMended } = store;
    this.#identity = identity;
    this.fresh = fresh;
    this.mended = mended;
    const incarnation = randomBytes(8).readBigUInt64BE();
    this.opening = { disk: identity.disk, incarnation, recovered: journal.last.number };
    this.#table = new Table(database, () => journal.requireOnlyOwner());
    this.#journal = journal;
    this.#commits = new CommitQueue(journal, database.location);
    if (limits.sequential) this.#reclaimer = new Reclaimer(this.#table, (error) => this.#commits.fail(error));
    this.#checkpointBytes = limits.checkpointBytes ?? 8 << 20;
    this.#checkpointOperations = limits.checkpointOperations ?? 20_000;
    invariant(this.#checkpointBytes > 0 && this.#checkpointOperations > 0, 'checkpoint limits are positive');
  }

  get identity(): StoreIdentity {
    return this.#identity;
  }

  /** The number of the last durable journal entry; 0 if there never was one. One entry holds one group of writes. */
  get lastNumber(): number {
    return this.#journal.last.number;
  }

  /** @internal How long the store's writes have waited for the disk, or for Node's thread pool. */
  get waits(): Pick<WriteWaits, 'totalMs' | 'poolMs'> {
    return this.#journal.waits;
  }

  /**
   * Rejects, and fails all later writes, if another process has opened the store. A write finds that out by itself, so
   * this is for an owner that may be idle.
   *
   * @internal
   */
  async requireOnlyOwner(): Promise<void> {
    await this.#journal.requireOnlyOwner().catch((error: unknown) => {
      throw this.#commits.fail(error);
    });
  }

  write(batch: readonly StorageWrite[], done: (error?: Error) => void): void {
    if (this.#closed) return realTime.queueMicrotask(() => done(this.#closedError()));
    apply(this.#changes, batch);
    const bytes = sizeOf(batch);
    if (this.#reclaimer) this.#pace(batch, bytes);
    this.#commits.append(batch, bytes, done);
    // A checkpoint's error can be ignored here, because it also fails the commit queue, so that later writes report it.
    if (this.#checkpointing === undefined && this.#checkpointIsDue()) this.#beginCheckpoint().catch(() => {});
  }

  get(key: string): Uint8Array | undefined {
    let change = this.#changes.get(key);
    if (change === undefined) change = this.#frozen?.get(key);
    if (change === undefined) return this.#read(key);
    return change === null ? undefined : new Uint8Array(change);
  }

  scan(range: KeyRange): AsyncIterable<readonly [key: string, value: Uint8Array]> {
    const layers = this.#frozen ? [this.#frozen, this.#changes] : [this.#changes];
    // The scan may see the table before or after a running checkpoint writes to it. The result is the same, because
    // that checkpoint's changes (`#frozen`) are laid over it.
    const stored = this.#table.scan(range);
    return new PagedEntries(overlay(changesIn(range, layers), stored), () => stored.close());
  }

  /**
   * Moves all that was written so far into LevelDB, so that the journal can reuse its space. The journal's files do not
   * shrink. Rejects with `SynodError`: `storage_failed` if this or an earlier write to the disk has failed,
   * `unavailable` if the store is closed.
   */
  async checkpoint(): Promise<void> {
    while (this.#checkpointing) await this.#checkpointing;
    if (this.#closed) throw this.#closedError();
    await this.#beginCheckpoint();
  }

  /**
   * Durably changes the `format` of the store's identity, after all that was written so far. Rejects as `checkpoint`
   * does, and with `config` if the name is empty.
   *
   * Await each call of `setFormat` or `setCluster` before the next, because overlapping calls can undo each other.
   */
  setFormat(format: string): Promise<void> {
    return this.#setIdentity({ format });
  }

  /**
   * Like `setFormat`, for the name of the cluster. A crash leaves either the old name or the new one.
   *
   * Await each call of `setFormat` or `setCluster` before the next, because overlapping calls can undo each other.
   */
  setCluster(cluster: string): Promise<void> {
    return this.#setIdentity({ cluster });
  }

  async #setIdentity(change: Partial<StoreIdentity>): Promise<void> {
    const identity = { ...this.#identity, ...change, disk: this.opening.disk };
    requireNames(this.#table.directory, identity);
    await this.checkpoint();
    await this.#table
      .write([{ type: 'put', key: IDENTITY_KEY, value: sealIdentity(identity) }])
      .catch((error: unknown) => {
        throw this.#commits.fail(error);
      });
    this.#identity = identity;
  }

  close(): Promise<void> {
    this.#closed ??= this.#finish();
    return this.#closed;
  }

  /**
   * Delays the writes of a sequential store whose checkpoints fall behind, and schedules a checkpoint after a removal.
   */
  #pace(batch: readonly StorageWrite[], bytes: number): void {
    const due = this.#checkpointing ? this.#changedBytes / this.#checkpointBytes : 0;
    this.#changedBytes += bytes;
    if (due >= BEHIND.mostCheckpoints) this.#commits.pause(this.#checkpointing!);
    else if (due >= 1 && bytes >= BEHIND.bytesPerMs) {
      this.#commits.pause(Promise.race([this.#checkpointing, realTime.sleep(bytes / BEHIND.bytesPerMs)]));
    }
    if (this.#reclaimTimer || batch.every(({ value }) => value !== undefined)) return;
    this.#reclaimTimer = realTime
      .setTimeout(() => {
        this.#reclaimTimer = undefined;
        // If this checkpoint fails, the next write reports the error.
        this.checkpoint().catch(() => {});
      }, RECLAIM_MS)
      .unref();
  }

  /**
   * Loads the table into memory, for `diskIo: 'async'`. Keys that begin with the noncharacter U+10FFFF are left out.
   * Closes the store if the table cannot be read.
   */
  async #copyTable(): Promise<void> {
    const copy = new Map<string, Uint8Array>();
    try {
      for await (const page of this.#table.scan({ from: '', to: '\u{10ffff}' })) {
        for (const [key, value] of page) copy.set(key, value);
      }
    } catch (error) {
      await this.close();
      throw error;
    }
    this.#tableCopy = copy;
  }

  #read(key: string): Uint8Array | undefined {
    if (!this.#closed && this.#tableCopy) {
      const value = this.#tableCopy.get(key);
      return value && new Uint8Array(value);
    }
    const stored = tableKey(key);
    const sealed = this.#table.get(stored);
    return sealed && unseal(stored, sealed);
  }

  async #finish(): Promise<void> {
    realTime.clearTimeout(this.#reclaimTimer);
    // The checkpoint's error is ignored, because a failed store must close too.
    await this.#checkpointing?.catch(() => {});
    await this.#reclaimer?.settled();
    await this.#commits.settled();
    this.#journal.close();
    await this.#table.close();
  }

  #checkpointIsDue(): boolean {
    return this.#journal.used >= this.#checkpointBytes || this.#changes.size >= this.#checkpointOperations;
  }

  #beginCheckpoint(): Promise<void> {
    this.#checkpointing = this.#makeCheckpoint().finally(() => (this.#checkpointing = undefined));
    return this.#checkpointing;
  }

  async #makeCheckpoint(): Promise<void> {
    const frozen = this.#changes;
    this.#frozen = frozen;
    this.#changes = new Map();
    this.#changedBytes = 0;
    realTime.clearTimeout(this.#reclaimTimer);
    this.#reclaimTimer = undefined;
    try {
      const covers = await this.#commits.turn();
      const perTurn = (): number => Math.max(FEWEST_PER_TURN, this.#changes.size * SHARE_PER_TURN);
      if (this.#reclaimer) await writeCheckpoint(this.#table, frozen, covers);
      else await (await prepareCheckpoint(this.#table, frozen, covers, perTurn))();
      this.#reclaimer?.written(frozen);
      if (this.#tableCopy) updateCopy(this.#tableCopy, frozen);
    } catch (error) {
      for (const [key, change] of this.#changes) frozen.set(key, change);
      this.#changes = frozen;
      // A failed checkpoint must fail the whole store. The journal has already switched files, and its next switch
      // would overwrite entries that no checkpoint covers.
      throw this.#commits.fail(error);
    } finally {
      this.#frozen = undefined;
    }
  }

  #closedError(): SynodError {
    return new SynodError('unavailable', `the store in ${this.#table.directory} is closed`);
  }
}

/** Copies each value: it may be a view that keeps the memory of a whole group of writes alive. */
function updateCopy(copy: Map<string, Uint8Array>, changes: Changes): void {
  for (const [key, change] of changes) {
    if (change === null) copy.delete(key);
    else copy.set(key, new Uint8Array(change));
  }
}

function sizeOf(batch: readonly StorageWrite[]): number {
  let bytes = 0;
  for (const { key, value } of batch) bytes += key.length + (value?.length ?? 0) + 4;
  return bytes;
}
