// Copies the files of a store, also while a process writes them. The copy is what a crash would have left.
import { constants } from 'node:fs';
import { copyFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { SynodError } from '@synod/kernel';
import { list } from './files/store-files.js';
import { journalNames } from './journal/journal.js';
import { LOCK_FILE } from './lock.js';

const mostPasses = 500;
/** Reading LevelDB's lock file would drop its lock, if this process holds it. */
const lockFiles = ['LOCK', LOCK_FILE];
/** These say which tables are in use and which checkpoint they hold. A table in use never changes. */
const controlFile = /^(CURRENT|MANIFEST-\d+|\d+\.log)$/;

/** The size and the time of the last change of each file, by name. */
type Stamps = Map<string, string>;

/**
 * Copies in passes until LevelDB has stood still for a whole one. The journal may grow meanwhile: what follows a checkpoint
 * is overwritten only after LevelDB has taken the next one. So the copy holds every write that was durable at the call.
 *
 * Rejects with `SynodError` `unavailable` if LevelDB never stands still, or with what `node:fs` throws.
 */
export async function copyStore(directory: string, copy: string): Promise<void> {
  const copied: Stamps = new Map();
  for (let pass = 0; pass < mostPasses; pass++) {
    const before = await controlStampsIn(directory);
    await copyChanges(directory, copy, copied);
    // The journal comes after the record of its sizes, which therefore claims no more than the copy has.
    for (const name of journalNames) await copyIfPresent(directory, copy, name);
    const after = await controlStampsIn(directory);
    if (before === after) return;
  }
  throw new SynodError('unavailable', `the store in ${directory} changes faster than its files can be copied`);
}

/** A text that changes with every write to the store. */
export async function stampOfStore(directory: string): Promise<string> {
  const journals = await stampsOf(directory, journalNames);
  return `${await controlStampsIn(directory)} ${[...journals].join()}`;
}

async function controlStampsIn(directory: string): Promise<string> {
  const names = (await list(directory)).filter((name) => controlFile.test(name));
  return [...(await stampsOf(directory, names))].join();
}

/** Brings all but the journal up to date. `copied` describes the originals of the files that the copy has. */
async function copyChanges(directory: string, copy: string, copied: Stamps): Promise<void> {
  const skipped: readonly string[] = [...lockFiles, ...journalNames];
  const names = (await list(directory)).filter((name) => !skipped.includes(name));
  const present = await stampsOf(directory, names);
  for (const name of copied.keys()) {
    if (present.has(name)) continue;
    await rm(join(copy, name), { force: true });
    copied.delete(name);
  }
  for (const [name, stamp] of present) {
    if (copied.get(name) === stamp) continue;
    await copyIfPresent(directory, copy, name);
    copied.set(name, stamp);
  }
}

/** Leaves out folders, and files that have gone. */
async function stampsOf(directory: string, names: readonly string[]): Promise<Stamps> {
  const found = await Promise.all(names.map((name) => stat(join(directory, name)).catch(unlessAbsent)));
  const stamps: Stamps = new Map();
  for (const [place, stats] of found.entries()) {
    if (stats?.isFile()) stamps.set(names[place]!, `${stats.size} ${stats.mtimeMs}`);
  }
  return stamps;
}

async function copyIfPresent(directory: string, copy: string, name: string): Promise<void> {
  // Some file systems write a file to the disk at once if it is overwritten, which would slow the pass.
  await rm(join(copy, name), { force: true });
  await copyFile(join(directory, name), join(copy, name), constants.COPYFILE_FICLONE).catch(unlessAbsent);
}

function unlessAbsent(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
  return undefined;
}
