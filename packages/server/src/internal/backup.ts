import { historyRecord, SynodError, type KeyRange, type NodeId, type RecordCodec, type Storage } from '@synod/kernel';
import type { BackupPage } from '@synod/rpc/server';

export type { BackupPage };
export { TemporaryFile } from '@synod/storage/internal/temporary-file';
export { BackupEncoder, backupFormat } from '../backup-encoder.js';

/** The records of one server's store as of one moment, in a backup file or in a data directory. */
export interface Image {
  readonly cluster: string;
  readonly server: NodeId;
  /** Names the records and their version, such as `ledger-2`. */
  readonly format: string;
  /** When the backup that holds it was begun, in ms since 1970. A data directory has none. */
  readonly time?: number;
  /** In key order. */
  scan(range: KeyRange): AsyncIterable<readonly [key: string, value: Uint8Array]>;
}

/** The store that a restore fills. */
export interface NewStore<R> {
  get(key: string): R | undefined;
  put(key: string, record: R): void;
  /** Must be awaited now and then: it writes what was put, once that is enough. */
  pace(): Promise<void>;
}

/** The cluster that a backup is restored into. */
export interface NewCluster<R> {
  readonly id: string;
  readonly servers: readonly NodeId[];
  /** What its stores record as their configuration. */
  readonly configuration: string;
  /** Set if an earlier release makes other records from the same images. It becomes part of the generation. */
  readonly variant?: string | undefined;
  /** Turns the images into the records of one of its servers. They include no disk identity and no peer. */
  fill(server: NodeId, store: NewStore<R>): Promise<void>;
}

/** What a backup or a data directory holds. */
export interface Contents {
  /** In a few words, such as `12 blocks`. */
  readonly summary: string;
  /** What a restore from it leaves out, one line each. */
  readonly omissions: readonly string[];
  /** Why the state in them may be wrong. Absent if nothing suggests that. */
  readonly doubts?: readonly string[];
  /** The sum of the counters of all registers. Every write raises it, so a copy with a lower sum lacks writes. */
  readonly counterSum?: number;
}

/** A fault in a data directory that its server mends by itself, or has mended. */
export interface Finding {
  readonly kind: 'old-values' | 'statement-index' | 'diverged';
  readonly isMended: boolean;
  readonly message: string;
  /** The keys or accounts that it concerns, if they are known. */
  readonly names: readonly string[];
}

/** What backups need to know about the ledger, the registers or the replica. */
export interface System<R = unknown> {
  readonly name: 'ledger' | 'registers' | 'replica';
  readonly format: string;
  readonly codec: RecordCodec<R>;
  /** What may be lost if fewer than a majority of the disks is recovered. */
  readonly risk: string;
  /**
   * Checks that the records fit together. Rejects with `SynodError` `corrupt`.
   *
   * @param mayLackHistory - Accepts a store that is sound, but has yet to fetch old blocks from its peers.
   */
  check(images: readonly Image[], mayLackHistory: boolean): Promise<Contents>;
  /** Checks what the server of a data directory derives from records that `check` has passed. */
  findFaults?(image: Image): Promise<Finding[]>;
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
    // A restore founds a new history, and earlier releases could not read the record.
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
 * Whether a restore or a recovery has written this store, and it has yet to bootstrap the new cluster with its peers. They wait
 * for it, so it must ignore `join` and `replacement`, which are left over from the old cluster. A disk that joins a restored
 * cluster later differs from it, because it stores the generation together with the cluster id.
 */
export function isNewlyRestored(storage: Pick<Storage, 'get'>): boolean {
  return storage.get(historyRecord.generationKey) !== undefined && storage.get(historyRecord.key) === undefined;
}

/** The error for records that contradict each other. */
export function corrupt(message: string): SynodError {
  return new SynodError('corrupt', message);
}
