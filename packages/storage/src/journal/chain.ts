import { Damage } from '../files/damage.js';
import { decodeEntry, isSame, type Entry, type JournalPosition } from './entry.js';
import type { FileContent } from './journal-file.js';

export interface NamedContent extends FileContent {
  readonly name: string;
}

export interface Chain {
  readonly entries: readonly Entry[];
  /** The position of the last entry, or that of the checkpoint if there are no entries. */
  readonly last: JournalPosition;
}

/**
 * The entries after the checkpoint at `covered`. They are in one file, or in two if another checkpoint was in progress.
 * A file whose header names an entry before `covered` is ignored: the journal switches files at each checkpoint, so
 * the checkpoint covers all entries of that file.
 *
 * Throws `Damage` if some entries do not continue the chain, because those in between are lost.
 */
export function chainAfter(covered: JournalPosition, files: readonly NamedContent[]): Chain {
  const entries: Entry[] = [];
  const open = new Set(files.filter(({ after }) => after.number >= covered.number));
  let last = covered;
  for (let next = nextOf(open, last); next; next = nextOf(open, last)) {
    open.delete(next);
    for (const { content, checksum } of next.frames) {
      const entry = decodeEntry(content);
      if (entry.number !== last.number + 1 || entry.previous !== last.checksum) {
        throw new Damage(`${next.name}: entry ${entry.number} does not continue entry ${last.number}`);
      }
      entries.push(entry);
      last = { number: entry.number, checksum };
    }
  }
  for (const { name, after, frames } of open) {
    if (after.number <= last.number && frames.length === 0) continue;
    const which = after.number === last.number ? 'is a different entry with that number' : `is entry ${last.number}`;
    throw new Damage(`${name}: continues entry ${after.number}, but the last before it ${which}`);
  }
  return { entries, last };
}

/** Finds the file that has frames, and whose header says that they continue from the entry `last`. */
function nextOf(files: Iterable<NamedContent>, last: JournalPosition): NamedContent | undefined {
  for (const file of files) if (file.frames.length > 0 && isSame(file.after, last)) return file;
  return undefined;
}
