import { readdir, readFile, truncate } from 'node:fs/promises';
import { join } from 'node:path';

/** The size of the header of both journal files. */
const header = 4096;

/**
 * Cuts the journal of a closed store in half. The store loses its last writes but looks intact, as if its disk had
 * acknowledged writes that it did not keep. It must not have had a checkpoint yet.
 */
export async function cutJournalIn(directory: string): Promise<void> {
  for (const file of (await readdir(directory)).filter((name) => name.startsWith('journal-'))) {
    const bytes = await readFile(join(directory, file));
    const end = bytes.findLastIndex((byte) => byte !== 0);
    if (end >= header) await truncate(join(directory, file), header + Math.floor((end - header) / 2));
  }
}
