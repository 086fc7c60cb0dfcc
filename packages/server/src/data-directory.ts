import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { historyRecord, RollbackDetector, rollbackDetectorKey, SynodError, type Storage } from '@synod/kernel';
import { recognizeAcrossCopies } from '@synod/kernel/internal/copies';
import { fieldsOf, withFields } from '@synod/kernel/internal/error-fields';
import { LevelStorage, type DiskIo, type StoreIdentity } from '@synod/storage';
import { storeErrors } from '@synod/storage/internal/error-fields';
import { ensureWritable } from './writable.js';

/** Returns the path of the store's folder in a data directory. */
export const storeIn = (directory: string): string => join(directory, 'store');
/** Where a restore builds the store. It becomes the store by a rename, when it is complete. */
export const unfinishedStoreIn = (directory: string): string => join(directory, 'store.restoring');
export const logIn = (directory: string): string => join(directory, 'server.log');

/**
 * The key under which a store records the configuration that it was created with. It lies outside the state machine's
 * keys.
 */
export const configurationKey = 'server/configuration';
/**
 * The key of the record with the cluster's generation: the id of the backup that it was restored from, or a hash
 * derived from that id. A cluster that was never restored has none.
 */
export const generationKey = historyRecord.generationKey;

/** The settings that a store was created with. A start with conflicting settings is refused. */
export interface StoreConfiguration {
  /** The name and version of the format of the state machine's records, such as `ledger-2`. */
  readonly format: string;
  /** The settings as text. This is saved when the store is created, and passed to `difference` at later starts. */
  readonly configuration: string;
  /**
   * Describes how the stored configuration conflicts with this one, as text that follows `was created with`; undefined
   * if it does not. `location` names the store in errors.
   */
  difference(before: string, location: string): string | undefined;
  /** Advice for the operator if the store is damaged or truncated. The text is appended to the error message. */
  readonly whenDamaged: string;
  /** The store holds a log and snapshots: see `LevelStorageOptions.sequential`. */
  readonly sequential?: boolean;
  /** Migrates a store of an older format before the machine starts. */
  readonly upgrade?: StoreUpgrade;
}

/** The migration of a store from an older format. Once it has begun, programs that know only that format refuse the store. */
export interface StoreUpgrade {
  /** The older format. */
  readonly from: string;
  /** Replaces `StoreConfiguration.difference` for checking the stored configuration until the upgrade has finished. */
  readonly difference?: StoreConfiguration['difference'];
  /**
   * Rewrites the records, and resolves when all its writes are durable. After a kill it runs again on whatever it had written,
   * even if that was everything. The stored configuration stays as it is.
   */
  run(storage: Storage): Promise<void>;
}

/** This server cannot use the data directory. The code is `config`, `corrupt` or `storage_failed`. */
export class DataDirectoryError extends SynodError {
  static {
    recognizeAcrossCopies(this, 'DataDirectoryError');
  }
}

/**
 * Opens or creates the store of a server. Rejects with `DataDirectoryError` if it is locked by another process, belongs
 * to another cluster, server or configuration, is damaged, or cannot be accessed.
 */
export async function openStore(
  directory: string,
  owner: Pick<StoreIdentity, 'cluster' | 'node'>,
  made: StoreConfiguration,
  diskIo?: DiskIo,
): Promise<LevelStorage> {
  const location = storeIn(directory);
  try {
    if (existsSync(unfinishedStoreIn(directory))) {
      const advice = 'empty the directory and run `synod restore` again';
      throw new SynodError('config', `the restore into ${directory} has not finished: ${advice}`);
    }
    if (!existsSync(directory)) await ensureWritable('the data directory', directory);
    const identity = { ...owner, format: made.format };
    const olderFormats = made.upgrade ? [made.upgrade.from, halfUpgraded(made.upgrade, made.format)] : [];
    const storage = await LevelStorage.open({
      directory: location,
      identity,
      olderFormats,
      diskIo,
      sequential: made.sequential,
    });
    try {
      const upgrade = storage.identity.format === made.format ? undefined : made.upgrade;
      await requireConfiguration(
        storage,
        location,
        made.configuration,
        upgrade?.difference ?? made.difference.bind(made),
      );
      if (upgrade) await upgradeStore(storage, upgrade, made.format);
      return storage;
    } catch (error) {
      await storage.close();
      throw error;
    }
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    const { code, message } = explainDamage(error, directory, made);
    throw new DataDirectoryError(code === 'invalid_argument' ? 'storage_failed' : code, message, { cause: error });
  }
}

/** Rewords the error of a machine that cannot recover from the store, because of its configuration or of damage. */
export function refusedByStore(error: unknown, directory: string, made: StoreConfiguration): unknown {
  if (error instanceof DataDirectoryError && error.code === 'config') return error;
  if (!(error instanceof SynodError) || error.code !== 'config') return explainDamage(error, directory, made);
  const message = `the store in ${storeIn(directory)} was created with a different configuration: ${error.message}`;
  return new DataDirectoryError(error.code, message, { cause: error });
}

/**
 * Adds the store's location and advice to a `corrupt` or `disk_cut` error, and advice to that of a replaced disk. Returns
 * any other error unchanged.
 */
export function explainDamage<E>(error: E, directory: string, { whenDamaged }: StoreConfiguration): E | SynodError {
  if (!(error instanceof SynodError)) return error;
  const location = storeIn(directory);
  if (error.code === 'disk_cut') {
    const what = fieldsOf(error).supersededAccordingTo === undefined ? 'was cut short' : 'is out of date';
    const message = `the store in ${location} ${what}: ${error.message}. ${whenDamaged}`;
    return new SynodError(error.code, message, { cause: error });
  }
  // The words are matched, because a peer sends this refusal only as text.
  if (error.code === 'replaced' && error.message.includes(' was replaced by disk ')) {
    const advice =
      'If that disk is in service, leave this server stopped. If it is gone, start the server on an empty data directory ' +
      'with --replacement, and run `synod cluster replace`';
    return withFields(new SynodError(error.code, `${error.message}. ${advice}`, { cause: error }), fieldsOf(error));
  }
  if (error.code !== 'corrupt') return error;
  const what = storeErrors.of(error).store === undefined ? `the store in ${location} is damaged: ` : '';
  const explained = new DataDirectoryError('corrupt', `${what}${error.message}. ${whenDamaged}`, { cause: error });
  return storeErrors.with(explained, { store: location });
}

async function requireConfiguration(
  storage: LevelStorage,
  location: string,
  configuration: string,
  differenceFrom: StoreConfiguration['difference'],
): Promise<void> {
  const before = storage.get(configurationKey);
  if (before === undefined) {
    if (storage.lastNumber > 0) {
      const error = new SynodError('corrupt', `the store in ${location} has lost its configuration`);
      throw storeErrors.with(error, { store: location });
    }
    return write(storage, configurationKey, new TextEncoder().encode(configuration));
  }
  const difference = differenceFrom(new TextDecoder().decode(before), location);
  if (difference !== undefined)
    throw new SynodError('config', `the store in ${location} was created with ${difference}`);
}

function halfUpgraded({ from }: StoreUpgrade, format: string): string {
  return `${format} (unfinished upgrade from ${from})`;
}

async function upgradeStore(storage: LevelStorage, upgrade: StoreUpgrade, format: string): Promise<void> {
  await storage.setFormat(halfUpgraded(upgrade, format));
  // Record a new epoch, which identifies this process's writes, before migrating. Peers detect an outdated copy of a
  // disk by its write numbers, and the migration's writes could otherwise pass for the writes that such a copy lacks.
  const detector = new RollbackDetector(storage.opening, storage.get(rollbackDetectorKey));
  await write(storage, rollbackDetectorKey, detector.record());
  await upgrade.run(storage);
  await storage.setFormat(format);
}

export function write(storage: LevelStorage, key: string, value: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    storage.write([{ key, value }], (error) => (error ? reject(error) : resolve()));
  });
}
