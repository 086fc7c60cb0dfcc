/**
 * Releases up to 0.4.0 wrote to LevelDB while snapshots were open, which can make an old version of a key hide its
 * newest (see table.ts). Whenever such a release may have had the store open, the next open looks for those keys and
 * writes their newest versions again.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ByteReader, ByteWriter } from '@synod/kernel';
import { findMisplacedKeys, type MisplacedKey } from './files/misplaced-keys.js';
import { manifestNameOf } from './files/store-files.js';
import { renameWhenFree } from './portable-files.js';
import { fromTableKey, MENDED_KEY, tableKey } from './layout.js';
import { seal, unseal } from './seal.js';
import type { Operation, Table } from './table.js';

/**
 * Names the manifest that the last open by a release after 0.4.0 wrote. An earlier release replaces the manifest and
 * leaves this file alone. It is not synced, because its loss costs only another search.
 */
const CHECKED_FILE = 'CHECKED.synod';

/** The repaired *stale* keys, for which LevelDB served an old version instead of the last write or removal. */
export interface Mended {
  /** The keys that were found stale, at this open or any earlier one. Keys that were only at risk are not listed. */
  readonly keys: readonly string[];
  /**
   * Whether an earlier call of `reportMended` has returned these keys since a stale key was last repaired. Also true if
   * there are no keys.
   */
  readonly isReported: boolean;
}

export const nothingMended: Mended = { keys: [], isReported: true };

/**
 * Finds the keys that need repair, unless the store was already checked at its last open. This must run before LevelDB
 * opens the directory, because a compaction may then discard the hidden newest versions.
 */
export async function keysToMend(directory: string): Promise<MisplacedKey[]> {
  const checked = await readFile(join(directory, CHECKED_FILE), 'latin1').catch(() => undefined);
  if (checked === (await manifestNameOf(directory))) return [];
  return findMisplacedKeys(directory);
}

/** Writes the keys again in one batch, so that a lookup finds their newest values first. */
export async function mend(table: Table, misplaced: readonly MisplacedKey[]): Promise<void> {
  const operations = misplaced.map(({ key, value }): Operation => {
    return value === undefined ? { type: 'del', key } : { type: 'put', key, value };
  });
  const stale = misplaced.filter(({ isStale }) => isStale).map(({ key }) => nameOf(key));
  if (stale.length > 0) {
    const keys = [...new Set([...readMended(table).keys, ...stale])];
    operations.push(recordOf({ keys, isReported: false }));
  }
  if (operations.length > 0) await table.write(operations);
  await markChecked(table.directory);
}

/** Throws `SynodError` `corrupt` if the record is damaged. */
export function readMended(table: Table): Mended {
  const sealed = table.get(MENDED_KEY);
  if (sealed === undefined) return nothingMended;
  const reader = new ByteReader(unseal(MENDED_KEY, sealed));
  const isReported = reader.boolean();
  const keys: string[] = [];
  while (reader.hasMore) keys.push(reader.text());
  return { keys, isReported };
}

/**
 * Like `readMended`, but also marks the keys as reported, so that the store's owner need not warn of them at every
 * open.
 */
export async function reportMended(table: Table): Promise<Mended> {
  const mended = readMended(table);
  if (!mended.isReported) await table.write([recordOf({ ...mended, isReported: true })]);
  return mended;
}

function recordOf({ keys, isReported }: Mended): Operation {
  const writer = new ByteWriter().boolean(isReported);
  for (const key of keys) writer.text(key);
  return { type: 'put', key: MENDED_KEY, value: seal(MENDED_KEY, writer.finish()) };
}

/** The key as the store's user knows it. The store's own records keep their prefix. */
function nameOf(key: string): string {
  return key.startsWith(tableKey('')) ? fromTableKey(key) : key;
}

/**
 * Records the current manifest as checked. The file is replaced by a rename and not overwritten, because a copy of the
 * directory that was made with hard links shares the old file.
 */
async function markChecked(directory: string): Promise<void> {
  const path = join(directory, CHECKED_FILE);
  await writeFile(`${path}.new`, await manifestNameOf(directory));
  await renameWhenFree(`${path}.new`, path);
}
