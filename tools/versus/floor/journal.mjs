// The disk of a floor: one write and one sync, in blocks, over and over, as a journal that has its size.
import { fdatasyncSync, mkdirSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';

const block = 4096;
const fileBytes = 8 << 20;

/** Returns the function that makes bytes durable. */
export function openJournal(folder) {
  mkdirSync(folder, { recursive: true });
  const file = openSync(join(folder, 'journal'), 'w');
  writeSync(file, Buffer.alloc(fileBytes));
  fdatasyncSync(file);
  let end = 0;
  return (entry) => {
    if (end + entry.length > fileBytes) end = 0;
    writeSync(file, entry, 0, entry.length, end);
    fdatasyncSync(file);
    end += Math.ceil(entry.length / block) * block;
  };
}
