import { historyRecord, SynodError, type KeyRange, type NodeId, type RecordCodec, type Storage } from '@synod/kernel';
import type { BackupPage } from '@synod/rpc/server';

export type { BackupPage };
export { TemporaryFile } from '@synod/storage/internal/temporary-file';
export { BackupEncoder, backupFormat } from '../backup-encoder.js';

/**
 * The records of one server's store as of one moment, in a backup file or in a data directory. In a ledger's backup, an
 * image may leave out the blocks that an earlier image has.
 */
export interface Image {
  readonly cluster: string;
  readonly server: NodeId;
  /** The name and version of the records' format, such as `ledger-2`. */
  readonly format: string;
  /** When the backup was begun, in milliseconds since 1970. Undefined for the image of a data directory. */
  readonly time?: number;
  /** Iterates over the records in a range of keys, in key order. */
  scan(range: KeyRange): AsyncIterable<readonly [key: string, value: Uint8Array]>;
}

/** The store that a restore fills. */
export interface NewStore<R> {
  get(key: string): R | undefined;
  put(key: string, record: R): void;
  /**
   * Writes the buffered records if enough have accumulated. Await it regularly between calls of `put`, to limit the
   * buffer.
   */
  pace(): Promise<void>;
}

/** The cluster that a backup is restored into. */
export interface NewCluster<R> {
  readonly id: string;
  readonly servers: readonly NodeId[];
  /** The configuration to save in each of the new cluster's stores (see `StoreConfiguration`). */
  readonly configuration: string;
  /**
   * Set if an earlier release would restore different records from the same backup. It becomes part of the restored
   * cluster's generation id, so that servers with differing restores refuse each other.
   */
  readonly variant?: string | undefined;
  /**
   * Writes the records of one server of the new cluster, derived from the backup. They identify no disk, of this server
   * or of a peer.
   */
  fill(server: NodeId, store: NewStore<R>): Promise<void>;
}

/** A description of the contents of a backup or a data directory. */
export interface Contents {
  /** The contents in a few words, such as `12 blocks`. */
  readonly summary: string;
  /** The data that a restore would leave out, as one line of text for each item. */
  readonly omissions: readonly string[];
  /** Reasons why the stored state may be wrong. Absent if there are none. */
  readonly doubts?: readonly string[];
  /** The sum of the counters of all registers. Every write raises it, so a copy with a lower sum lacks writes. */
  readonly counterSum?: number;
}

/**
 * A fault in an otherwise sound data directory. The kind `diverged` needs the operator. The server repairs the others by
 * itself, or has already done so (`isMended`).
 */
export interface RepairableFault {
  readonly kind: 'old-values' | 'statement-index' | 'diverged';
  readonly isMended: boolean;
  readonly message: string;
  /** The keys or accounts that the fault affects, if they are known. */
  readonly names: readonly string[];
}

/** The decided blocks in one server's store. */
export interface DecidedBlocks {
  /** The height of the last one, or 0 if there is none. */
  readonly height: number;
  /** Identifies the block at a height from 1 to `height`. Undefined if the store does not have that block. */
  idAt(height: number): Promise<string | undefined>;
}

/** How to verify and restore the backups of one kind of server: the ledger, the registers or the replica. */
export interface System<R = unknown> {
  readonly name: 'ledger' | 'registers' | 'replica';
  readonly format: string;
  readonly codec: RecordCodec<R>;
  /**
   * A phrase that names the data that may be lost if a cluster is recovered from fewer than a majority of its disks.
   * `synod recover` lists it before the `Contents.omissions`.
   */
  readonly risk: string;
  /**
   * Checks that the records fit together. Rejects with `SynodError` `corrupt`.
   *
   * @param mayLackHistory - Accepts a store that is sound, but has yet to fetch old blocks from its peers.
   */
  check(images: readonly Image[], mayLackHistory: boolean): Promise<Contents>;
  /**
   * Looks for faults in the data that a server derives from its records, such as an index. The records must have passed
   * `check`.
   */
  findFaults?(image: Image): Promise<RepairableFault[]>;
  /** Lets `synod recover` compare the logs of data directories. Registers have no log, and lack this method. */
  decidedBlocks?(image: Image): Promise<DecidedBlocks>;
  /** Reads the configuration file. Rejects with `SynodError` `config` if it is invalid or does not suit the images. */
  plan(images: readonly Image[], configFile: string): Promise<NewCluster<R>>;
}

export const allKeys: KeyRange = { from: '', to: '\x7f' };

/** A page ends after this many bytes. */
const pageBytes = 512 << 10;

/** Gathers the records of a store into the pages of a backup. */
export async function* pagesOf(entries: ReturnType<Image['scan']>): AsyncGenerator<BackupPage> {
  let records: BackupPage['records'] = [];
  let bytes = 0;
  for await (const [key, value] of entries) {
    // Leave out the cluster id. A restored cluster gets a new one, and earlier releases could not read this record.
    if (key === historyRecord.key) continue;
    records.push({ key, value });
    bytes += key.length + value.length;
    if (bytes < pageBytes) continue;
    yield { store: undefined, records };
    records = [];
    bytes = 0;
  }
  yield { store: undefined, records };
}

/** The decoded records whose keys begin with `prefix`. */
export async function* recordsIn<R>(image: Image, prefix: string, codec: RecordCodec<R>): AsyncGenerator<[string, R]> {
  for await (const [key, bytes] of image.scan({ from: prefix, to: `${prefix}\x7f` })) {
    yield [key, codec.decode(key, bytes)];
  }
}

/**
 * Whether a restore or a recovery has written this store, and it has yet to bootstrap the new cluster with its peers.
 * Those peers wait for this server, so it must ignore `join` and `replacement`, which are left over from the old
 * cluster. A disk that joins a restored cluster later does not match, because it stores the generation together with
 * the cluster id. The exception is a disk that has taken only the generation from its peers (`#adopt` in backups.ts),
 * and has no cluster id yet.
 */
export function isNewlyRestored(storage: Pick<Storage, 'get'>): boolean {
  return storage.get(historyRecord.generationKey) !== undefined && storage.get(historyRecord.key) === undefined;
}

/** The error for records that contradict each other. */
export function corrupt(message: string): SynodError {
  return new SynodError('corrupt', message);
}
