// Makes LevelDB 1.20 misplace the versions of a key, as it could under releases that wrote beside a snapshot.
import { ClassicLevel } from 'classic-level';
import type { Database } from '../src/database.js';
import { tableKey } from '../src/layout.js';
import { seal } from '../src/seal.js';

/** The smallest limits that LevelDB accepts. A table ends with the first block that takes it beyond its limit. */
const limits = { maxFileSize: 1 << 20, blockSize: 1 << 10 };

/** A key that fills a block by itself, so that a table can end with its removal. */
export const longKey = 'k'.repeat(12_000);

/** Sorts just before `longKey`, and fills all but the end of its table. The store's user never sees it. */
const filler = 's:filler';

export async function withLevelDb<T>(directory: string, use: (database: Database) => Promise<T>): Promise<T> {
  const database: Database = new ClassicLevel(directory, { valueEncoding: 'view', compression: false, ...limits });
  await database.open();
  try {
    return await use(database);
  } finally {
    await database.close();
  }
}

/**
 * Gives `longKey` an old and a new version, which are the last entry of one table of level 1 and the first of the next.
 * `newest` is undefined for a removal. With `movesDown`, the table with the new version goes on to level 2.
 */
export async function splitVersions(
  directory: string,
  old: string,
  newest: string | undefined,
  { movesDown = false } = {},
): Promise<void> {
  const key = tableKey(longKey);
  await withLevelDb(directory, async (database) => {
    // A few more tables in level 0 would start a compaction at a moment of LevelDB's choice.
    await database.compactRange('', '~');
    await database.put(filler, new Uint8Array(limits.maxFileSize - 6000));
    await database.put(key, seal(key, Buffer.from(old)));
  });
  // This open has moved the log into a table of level 0.
  await withLevelDb(directory, async (database) => {
    const snapshot = database.snapshot();
    await (newest === undefined ? database.del(key) : database.put(key, seal(key, Buffer.from(newest))));
    await database.compactRange(filler, filler);
    if (movesDown) await moveDown(database);
    await snapshot.close();
  });
}

/** Moves the first of those two tables down a level, as any later compaction may. */
export function compactFirstTable(directory: string): Promise<void> {
  return withLevelDb(directory, moveDown);
}

async function moveDown(database: Database): Promise<void> {
  // A compaction goes down as far as its range has tables. A new table that overlaps nothing lands in level 2.
  await database.put('a', new Uint8Array(1));
  await database.compactRange('a', 'a');
  await database.compactRange('a', filler);
}
