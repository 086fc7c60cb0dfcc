import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { tablesInUse } from '@synod/storage';

/**
 * Damages the store of a stopped server in a way that startup must detect. It avoids the last write, which a crash may
 * legitimately tear. Returns a description of the damage.
 */
export async function damage(store: string, how: 'bit-flip' | 'truncation'): Promise<string> {
  return how === 'bit-flip' ? flipBit(store) : truncate(store);
}

/** Flips a bit in the header of the most recently written journal file. */
async function flipBit(store: string): Promise<string> {
  const files = (await readdir(store)).filter((file) => file.startsWith('journal-'));
  const times = await Promise.all(files.map(async (file) => (await stat(join(store, file))).mtimeMs));
  const last = files[times.indexOf(Math.max(...times))]!;
  return change(store, last, (content) => flip(content, 0));
}

/** Cuts a table file in half. If there is none, empties `CURRENT`, which names the manifest. */
async function truncate(store: string): Promise<string> {
  const [table] = await tablesInUse(store);
  if (table === undefined) return change(store, 'CURRENT', () => Buffer.alloc(0));
  return change(store, table, (bytes) => bytes.subarray(0, bytes.length / 2));
}

async function change(store: string, file: string, to: (bytes: Buffer) => Buffer): Promise<string> {
  const before = await readFile(join(store, file));
  const after = to(before);
  await writeFile(join(store, file), after);
  return after.length === before.length
    ? `a bit in ${file} was flipped`
    : `${file} was truncated to ${after.length} bytes`;
}

function flip(bytes: Buffer, at: number): Buffer {
  const flipped = Buffer.from(bytes);
  flipped[at]! ^= 1;
  return flipped;
}
