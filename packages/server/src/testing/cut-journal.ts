import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** The size of the header of each journal file. */
const header = 4096;

/**
 * Erases the second half of the journal of a closed store. The store loses its last writes but looks intact, as if its
 * disk had acknowledged writes that it did not keep. The store must not have had a checkpoint yet.
 */
export async function cutJournalIn(directory: string): Promise<void> {
  for (const file of (await readdir(directory)).filter((name) => name.startsWith('journal-'))) {
    const bytes = await readFile(join(directory, file));
    const end = bytes.findLastIndex((byte) => byte !== 0);
    if (end < header) continue;
    // The file keeps its size, because a store notices a shorter one by itself.
    await writeFile(join(directory, file), bytes.fill(0, header + Math.floor((end - header) / 2)));
  }
}
