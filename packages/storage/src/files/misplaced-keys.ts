import { inFile } from './damage.js';
import type { Manifest } from './manifest.js';
import { list, logsInUse, manifestOf, read, tableName } from './store-files.js';
import { versionOf, versionsInTable, writesInLog, type Version } from './versions.js';

/**
 * A key whose versions, one for each write, are spread over the table files so that LevelDB 1.20 serves an old one, or
 * may do so after a compaction. `../table.ts` explains how that happens.
 */
export interface MisplacedKey {
  readonly key: string;
  /** The key's newest value, or undefined if its last write was a removal. */
  readonly value: Uint8Array | undefined;
  /** Whether LevelDB already serves something other than the newest value. If false, the key is only at risk. */
  readonly isStale: boolean;
}

/** A version, and the file number of its table. */
interface Placed extends Version {
  readonly table: number;
}

/**
 * Finds the misplaced keys in the tables of a LevelDB that is not open, and whose files `checkFiles` has passed. It
 * holds all tables of level 0 in memory, and one at a time of each other level.
 *
 * A lookup takes the first version that it meets on its way down the levels. The sequence numbers prove which version
 * is really the newest, for as long as no compaction has dropped that one.
 */
export async function findMisplacedKeys(directory: string): Promise<MisplacedKey[]> {
  const manifest = await manifestOf(directory);
  if (manifest.tables.size < 2) return [];
  const runs = runsOf(manifest).map((tables) => new Run(directory, tables));
  for (const run of runs) await run.advance();
  const misplaced = new Map<string, MisplacedKey>();
  for (let key = lowestKey(runs); key !== undefined; key = lowestKey(runs)) {
    const versionsByRun: Placed[][] = [];
    for (const run of runs) if (run.current?.key === key) versionsByRun.push(await run.take(key));
    const misplacedKey = misplacementOf(versionsByRun);
    if (misplacedKey) misplaced.set(key, misplacedKey);
  }
  // A key that is also in a log needs no repair, because that version is newer than all in the tables, and is found
  // first.
  for (const log of logsInUse(await list(directory), manifest)) {
    const bytes = await read(directory, log);
    for (const { key } of inFile(log, () => [...writesInLog(bytes)])) misplaced.delete(key);
  }
  return [...misplaced.values()];
}

/**
 * Returns the key if a lookup misses its newest version, or could after a compaction. `versionsByRun` has all versions
 * of one key, in the order in which a lookup meets them.
 */
function misplacementOf(versionsByRun: readonly Placed[][]): MisplacedKey | undefined {
  const topmost = versionsByRun[0]!;
  const served = topmost[0]!;
  let newest = served;
  for (const [version] of versionsByRun) if (version!.sequence > newest.sequence) newest = version!;
  // If the key's versions span two tables of one level, a compaction may move only the first table down. The older
  // version would then be above the newer one, and hide it.
  const isSplit = topmost.some(({ table }) => table !== served.table);
  if (newest === served && !isSplit) return undefined;
  const key = Buffer.from(newest.key, 'latin1').toString();
  // A copy, because the value is a view that may keep its whole table in memory.
  const value = newest.value && Uint8Array.from(newest.value);
  return { key, value, isStale: !isSameValue(served.value, newest.value) };
}

function isSameValue(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return Buffer.compare(a, b) === 0;
}

/**
 * The file numbers of each sorted run, in the order of a lookup. The tables of level 0 may overlap, so each is a run, and
 * the newest comes first. Every other level is one run.
 */
function runsOf({ tables }: Manifest): number[][] {
  const firsts = Array.from(tables, ([number, { level, smallest }]) => ({ number, level, ...versionOf(smallest) }));
  const levels = [...new Set(firsts.map(({ level }) => level))].sort((a, b) => a - b);
  return levels.flatMap((level) => {
    const ofLevel = firsts.filter((table) => table.level === level);
    if (level === 0) return ofLevel.sort((a, b) => b.number - a.number).map(({ number }) => [number]);
    return [ofLevel.sort(compareVersions).map(({ number }) => number)];
  });
}

function compareVersions(a: Version, b: Version): number {
  if (a.key === b.key) return b.sequence - a.sequence;
  return a.key < b.key ? -1 : 1;
}

function lowestKey(runs: readonly Run[]): string | undefined {
  let lowest: string | undefined;
  for (const { current } of runs) {
    if (current && (lowest === undefined || current.key < lowest)) lowest = current.key;
  }
  return lowest;
}

/** Walks through the versions of tables that follow each other in key order. */
class Run {
  /** The version at the current position. Undefined before the first `advance`, and after the last version. */
  current: Placed | undefined;
  readonly #directory: string;
  readonly #unread: number[];
  #table = 0;
  #versions: Iterator<Version, undefined> = [][Symbol.iterator]();

  constructor(directory: string, tables: readonly number[]) {
    this.#directory = directory;
    this.#unread = [...tables];
  }

  /** Advances past all versions of a key, and returns them with the newest first. */
  async take(key: string): Promise<Placed[]> {
    const versions: Placed[] = [];
    while (this.current?.key === key) {
      versions.push(this.current);
      if (!this.#advanceWithinTable()) await this.advance();
    }
    return versions;
  }

  /** Moves to the next version, which may be in a later table. */
  async advance(): Promise<void> {
    while (!this.#advanceWithinTable()) {
      const table = this.#unread.shift();
      if (table === undefined) return;
      this.#table = table;
      this.#versions = versionsInTable(await read(this.#directory, tableName(table)));
    }
  }

  #advanceWithinTable(): boolean {
    const { value: version } = this.#versions.next();
    this.current = version && {
      key: version.key,
      sequence: version.sequence,
      value: version.value,
      table: this.#table,
    };
    return version !== undefined;
  }
}
