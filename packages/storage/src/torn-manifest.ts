// Opens a LevelDB whose manifest a power cut has torn.
//
// LevelDB appends a record to its manifest for each new table. If only the first sector of that record reaches the disk,
// LevelDB refuses the whole store, although nothing is lost: it removes the files that a record replaces only after it
// has synced the record. For the same reason a damaged record that was synced shows itself, because files that the
// earlier records name are missing, or are stale copies that leave a gap in the logs.
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { rootOf } from './errors.js';
import { checkFiles } from './files/check-files.js';
import { Damage, inFile } from './files/damage.js';
import { anyRecordBehind, readLogFile } from './files/log-file.js';
import { readManifest } from './files/manifest.js';
import { manifestNameOf, read } from './files/store-files.js';
import { renameWhenFree } from './portable-files.js';
import { syncDirectory } from './sync-path.js';

/** LevelDB ignores this name. A crash may leave the file behind, and the next repair overwrites it. */
const DRAFT_FILE = 'MANIFEST.new';

/** A manifest whose last record was never synced. */
export interface TornManifest {
  readonly name: string;
  readonly bytes: Buffer;
  /** The offset at which the last record begins. */
  readonly tornAt: number;
}

/**
 * Returns undefined if the manifest is whole. The caller must hold the store's lock, because a running owner's append
 * looks like a tear. Throws `Damage`, or as `checkFiles` does, if a power cut cannot explain the manifest's end.
 */
export async function findTornManifest(directory: string): Promise<TornManifest | undefined> {
  const name = await manifestNameOf(directory);
  const bytes = await read(directory, name);
  const { records, tornAt } = inFile(name, () => readLogFile(bytes));
  if (tornAt === undefined) return undefined;
  const broken = `${name}: the record at byte ${tornAt} is incomplete`;
  // The records up to the first one that names a log were synced before `CURRENT` named this manifest.
  const { log } = inFile(name, () => readManifest(records));
  if (log === undefined) throw new Damage(`${broken}, and none before it names a log`);
  const followsAt = anyRecordBehind(bytes, tornAt);
  if (followsAt !== undefined) throw new Damage(`${broken}, but another follows at byte ${followsAt}`);
  await checkFiles(directory);
  return { name, bytes, tornAt };
}

/**
 * Calls `openLevel`, and if LevelDB refuses the store, calls it again without the torn record. If that fails too, the
 * manifest gets its bytes back.
 *
 * The first call changes no data. It accepts some tears, and it fails on LevelDB's own lock if an owner runs whom ours
 * does not exclude.
 */
export async function openWithTornManifest(
  directory: string,
  { name, bytes, tornAt }: TornManifest,
  openLevel: () => Promise<void>,
): Promise<void> {
  try {
    return await openLevel();
  } catch (error) {
    if (!isCorruption(error)) throw error;
  }
  await replaceFile(directory, name, bytes.subarray(0, tornAt));
  try {
    await openLevel();
  } catch (error) {
    // If the disk refuses this write too, the cut manifest stays, and the error of the open tells more.
    await replaceFile(directory, name, bytes).catch(() => {});
    if (!isCorruption(error)) throw error;
    throw new Damage(`${name}: is torn at byte ${tornAt}, and does not open without its end: ${rootOf(error).message}`);
  }
}

function isCorruption(error: unknown): boolean {
  return rootOf(error).code === 'LEVEL_CORRUPTION';
}

/**
 * A second power cut leaves either the old bytes or the new ones. Truncating the file would also change a copy of the
 * store that was made with hard links.
 */
async function replaceFile(directory: string, name: string, bytes: Uint8Array): Promise<void> {
  const draft = join(directory, DRAFT_FILE);
  await rm(draft, { force: true });
  const file = await open(draft, 'wx');
  try {
    await file.writeFile(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
  await renameWhenFree(draft, join(directory, name));
  await syncDirectory(directory);
}
