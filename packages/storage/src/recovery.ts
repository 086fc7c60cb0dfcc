// Brings a store into a usable state when it is opened: checks its owner, and replays the journal into LevelDB, so that
// no acknowledged write is lost in a crash. `journal/journal.ts` explains how a torn write is told from damage.
import { randomBytes } from 'node:crypto';
import { SynodError } from '@synod/kernel';
import { closingOnError } from './database.js';
import { apply, type Changes } from './changes.js';
import { prepareCheckpoint, sealCheckpoint, unsealCheckpoint } from './checkpoint.js';
import { storeErrors } from './error-fields.js';
import { openError, readError } from './errors.js';
import { corruptStore, Damage, damagedStore } from './files/damage.js';
import { requireIdentity, sealIdentity, unsealIdentity, type ClaimedIdentity, type StoreIdentity } from './identity.js';
import { JOURNAL_START } from './journal/entry.js';
import { Journal, type OpenFile } from './journal/journal.js';
import { CHECKPOINT_KEY, IDENTITY_KEY } from './layout.js';
import type { Mended } from './mending.js';
import type { Table } from './table.js';

/** The result of recovering an existing store, or of creating a new one. */
export interface RecoveredStore {
  readonly identity: ClaimedIdentity;
  /** Whether the database was empty, so that the store was created by this open. */
  readonly fresh: boolean;
  /** The journal, ready for appending. The checkpoint covers all its entries so far. */
  readonly journal: Journal;
  /** @internal The keys that LevelDB served stale until they were repaired (mending.ts). Default: none. */
  readonly mended?: Mended;
}

/** Reads the identity of the store's owner. Throws `SynodError` `config` if the database has none. */
export function readIdentity(table: Table, directory: string): ClaimedIdentity {
  const sealed = table.get(IDENTITY_KEY);
  if (sealed === undefined) throw new SynodError('config', `there is no store in ${directory}`);
  return unsealIdentity(directory, sealed);
}

/**
 * Checks that the store belongs to `wanted`, and replays its journal. An empty database becomes a new store of that
 * owner. Throws `SynodError`: `config` if the store has another owner, `corrupt` if it is damaged, or has content but
 * no identity.
 */
export async function recover(
  table: Table,
  wanted: StoreIdentity,
  open?: OpenFile,
  olderFormats: readonly string[] = [],
): Promise<RecoveredStore> {
  const { directory } = table;
  const first = await table.firstKey();
  if (first === undefined) return make(table, wanted, open);
  const sealed = table.get(IDENTITY_KEY);
  if (sealed === undefined) {
    throw corruptStore(directory, `has lost its identity but holds ${first}`);
  }
  const identity = unsealIdentity(directory, sealed);
  requireIdentity(
    directory,
    identity,
    olderFormats.includes(identity.format) ? { ...wanted, format: identity.format } : wanted,
  );
  return { identity, fresh: false, journal: await replay(table, directory, open) };
}

/**
 * Creates a new store. The identity is written last, so a crash before that leaves an empty database, and the next open
 * starts over.
 */
async function make(table: Table, wanted: StoreIdentity, open?: OpenFile): Promise<RecoveredStore> {
  return opening(table.directory, async () => {
    const journal = await Journal.create(table.directory, open);
    const identity = { ...wanted, disk: randomBytes(8).toString('hex') };
    return closingOnError(journal, async () => {
      await table.write([
        { type: 'put', key: IDENTITY_KEY, value: sealIdentity(identity) },
        { type: 'put', key: CHECKPOINT_KEY, value: sealCheckpoint(JOURNAL_START) },
      ]);
      return { identity, fresh: true, journal };
    });
  });
}

/**
 * Writes the journal's entries since the last checkpoint into LevelDB as a new checkpoint, and returns the journal,
 * ready for appending. A torn last entry is dropped. The others are written again because reading them does not prove
 * them durable: after a failed sync, they may exist only in the page cache. Throws `SynodError` `corrupt` if the
 * journal has a gap, or does not continue the checkpoint.
 *
 * @param beforeWrite - Receives the size of the checkpoint, and may reject to prevent it.
 */
export async function replay(
  table: Table,
  directory: string,
  open?: OpenFile,
  beforeWrite?: (bytes: number) => Promise<void>,
): Promise<Journal> {
  return opening(directory, async () => {
    const checkpoint = table.get(CHECKPOINT_KEY);
    if (checkpoint === undefined) throw corruptStore(directory, `has lost its checkpoint`);
    const covered = unsealCheckpoint(checkpoint);
    const journal = Journal.open(table.directory, open);
    return closingOnError(journal, async () => {
      const { entries, last } = journal.read(covered);
      const changes: Changes = new Map();
      for (const { puts } of entries) apply(changes, puts);
      await beforeWrite?.(bytesOf(changes));
      if (entries.length > 0) await (await prepareCheckpoint(table, changes, last, () => Infinity))();
      journal.turn();
      return journal;
    });
  });
}

function bytesOf(changes: Changes): number {
  let bytes = 0;
  for (const [key, value] of changes) bytes += key.length + (value?.length ?? 0);
  return bytes;
}

async function opening<T>(directory: string, attempt: () => Promise<T>): Promise<T> {
  try {
    return await attempt();
  } catch (error) {
    if (error instanceof Damage) throw damagedStore(directory, error);
    if ((error as NodeJS.ErrnoException).syscall !== undefined) throw openError(directory, error);
    if (error instanceof SynodError) throw error;
    throw storeErrors.with(readError(`the journal in ${directory}`, error), { store: directory });
  }
}
