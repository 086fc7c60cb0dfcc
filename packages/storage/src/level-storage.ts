import { randomBytes } from 'node:crypto';
import { invariant, SynodError, type KeyRange, type DiskEpoch, type Storage, type StorageWrite } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { apply, changesIn, overlay, type Changes } from './changes.js';
import { prepareCheckpoint, writeCheckpoint } from './checkpoint.js';
import { CommitQueue } from './commit-queue.js';
import { closingOnError, openDatabase, type Database } from './database.js';
import { openError } from './errors.js';
import { peek } from './files/peek.js';
import { requireNames, sealIdentity, unsealIdentity, type StoreIdentity } from './identity.js';
import type { Journal, OpenFile } from './journal/journal.js';
import { SyncedFile } from './journal/synced-file.js';
import { IDENTITY_KEY, tableKey } from './layout.js';
import { nothingMended, reportMended, type Mended } from './mending.js';
import { PagedEntries } from './pages.js';
import { Reclaimer } from './reclaimer.js';
import { readIdentity, recover, type RecoveredStore } from './recovery.js';
import { unseal } from './seal.js';
import { Table } from './table.js';

/** How many operations a checkpoint prepares in a turn at least: about a millisecond's worth. */
const FEWEST_PER_TURN = 500;
/**
 * … and this share of what has changed since it began. When thousands of changes arrive in every turn, a fixed number
 * would never be done with them, and memory would grow for as long as that lasts.
 */
const SHARE_PER_TURN = 1 / 4;

/** In a sequential store a checkpoint follows a removal within this time, so that an idle store frees its disk too. */
const RECLAIM_MS = 1_000;
/**
 * While a checkpoint runs and the next one is due, a sequential store takes so many bytes per millisecond. That slows large writes
 * and lets small ones pass. It takes none once `mostCheckpoints` are due.
 */
const BEHIND = { bytesPerMs: 10_000, mostCheckpoints: 4 };

export interface CheckpointLimits {
  /** A checkpoint starts when the journal behind the last one holds about this many bytes. Default 8 MiB. */
  readonly checkpointBytes?: number;
  /** … or when it would take this many LevelDB operations, one for each changed key. Default 20,000. */
  readonly checkpointOperations?: number;
}

/** The values of `diskIo`, see {@link DiskIo}. */
export const diskIoModes = ['auto', 'async-writes', 'async'] as const;

/**
 * Which disk IO an open store may do on the event loop.
 *
 * - `auto`: reads, writes, and syncs for as long as the disk is quick. The lowest latency.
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
   * Tunes the store for large values that are written, read and removed in the order of their keys, as in a log. Removed values
   * leave the disk promptly, few files stay mapped in memory, and writes wait when checkpoints fall behind. Default false.
   */
  readonly sequential?: boolean;
}

type Tuning = CheckpointLimits & Pick<LevelStorageOptions, 'sequential'>;

/**
 * Durable storage in a LevelDB directory. A group of writes is one synced write of one journal entry; what arrives
 * while it is in flight is the next group. Values that changed since the last checkpoint are held in memory, the others
 * are read from the table that checkpoints write.
 */
export class LevelStorage implements Storage {
  /** The store held nothing when it was opened. */
  readonly fresh: boolean;
  readonly opening: DiskEpoch;
  /**
   * The keys whose old values were repaired, at this open or an earlier one.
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
  /** What changed since the last checkpoint was begun, durable or not. */
  #changes: Changes = new Map();
  /** The size of those writes, counted in a sequential store. */
  #changedBytes = 0;
  /** The changes that the running checkpoint moves into the table. They are no longer modified. */
  #frozen: Changes | undefined;
  /** With `diskIo: 'async'`: all that the table holds. */
  #tableCopy: Map<string, Uint8Array> | undefined;
  #checkpointing: Promise<void> | undefined;
  #reclaimTimer: NodeJS.Timeout | undefined;
  #closed: Promise<void> | undefined;

  /**
   * Opens the store of a directory. Rejects with `SynodError`: `config` if it is locked, absent (and not to be made)
   * or someone else's, `corrupt` if it contradicts itself, `storage_failed` if the disk does not answer.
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
   * Like `open`, over an open database that belongs to the storage from here on.
   *
   * @internal
   */
  static async on(
    database: Database,
    identity: StoreIdentity,
    options: Tuning & Pick<LevelStorageOptions, 'olderFormats'> = {},
    openFile?: OpenFile,
  ): Promise<LevelStorage> {
    return closingOnError(database, async () => {
      const table = new Table(database);
      const store = await recover(table, identity, openFile, options.olderFormats);
      const mended = await reportMended(table).catch((error: unknown) => {
        store.journal.close();
        throw error instanceof SynodError ? error : openError(table.directory, error);
      });
      return new LevelStorage(database, { ...store, mended }, options);
    });
  }

  /**
   * Over a database that was recovered already.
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
    this.#table = new Table(database);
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

  write(batch: readonly StorageWrite[], done: (error?: Error) => void): void {
    if (this.#closed) return realTime.queueMicrotask(() => done(this.#closedError()));
    apply(this.#changes, batch);
    const bytes = sizeOf(batch);
    if (this.#reclaimer) this.#pace(batch, bytes);
    this.#commits.append(batch, bytes, done);
    // Should it fail, this write and all later ones report it.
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
    // The table is read before or after the running checkpoint's write. Both look the same under the frozen changes.
    const stored = this.#table.scan(range);
    return new PagedEntries(overlay(changesIn(range, layers), stored), () => stored.close());
  }

  /** Moves all that was written so far into the table and trims the journal. Rejects with the store's failure. */
  async checkpoint(): Promise<void> {
    while (this.#checkpointing) await this.#checkpointing;
    if (this.#closed) throw this.#closedError();
    await this.#beginCheckpoint();
  }

  /** Durably gives the store another format, after all that was written so far. Rejects with the store's failure. */
  setFormat(format: string): Promise<void> {
    return this.#setIdentity({ format });
  }

  /** Like `setFormat`, for the name of the cluster. It is one write, so a crash leaves either name. */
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

  /** Bounds what a sequential store holds in memory, and how long removed values stay on its disk. */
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
        this.checkpoint().catch(() => {}); // the next write reports it
      }, RECLAIM_MS)
      .unref();
  }

  /** Closes the store if that fails. */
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
    // A failed store closes too. Its writers have already received the error.
    realTime.clearTimeout(this.#reclaimTimer);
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
      // The journal has turned already: the next turn would write over what no checkpoint covers.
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
