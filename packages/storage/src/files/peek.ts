// Reads one key directly from the files of a LevelDB. This avoids `openDatabase`, which checks all tables in use.
import { inFile } from './damage.js';
import { list, logsInUse, manifestOf, read, tableName } from './store-files.js';
import { checkTable } from './table-file.js';
import { versionOf, versionsInTable, writesInLog } from './versions.js';

/**
 * Returns some value that the key has had, not necessarily its newest, or undefined if none is found. It reads tables
 * from their start, so it is fast only for a key that sorts before most others. Changes no file. Throws `Damage` or
 * `SynodError`.
 */
export async function peek(directory: string, key: string): Promise<Uint8Array | undefined> {
  const manifest = await manifestOf(directory);
  for (const [number, { smallest }] of manifest.tables) {
    if (versionOf(smallest).key > key) continue;
    const file = tableName(number);
    const bytes = await read(directory, file);
    const value = inFile(file, () => valueInTable(bytes, key));
    if (value) return value;
  }
  for (const file of logsInUse(await list(directory), manifest)) {
    const bytes = await read(directory, file);
    const writes = inFile(file, () => [...writesInLog(bytes)]);
    const value = writes.find((write) => write.key === key)?.value;
    if (value) return value;
  }
  return undefined;
}

function valueInTable(bytes: Uint8Array, key: string): Uint8Array | undefined {
  checkTable(bytes);
  for (const version of versionsInTable(bytes)) {
    if (version.key === key) return version.value;
    if (version.key > key) break;
  }
  return undefined;
}
